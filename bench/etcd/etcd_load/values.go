// The values of puts.

package main

import (
	"encoding/binary"
	"math/rand/v2"
	"strings"
	"sync"
)

var sameValue = sync.OnceValue(func() string { return strings.Repeat("v", *valueBytes) })

// valueSource returns a function that gives one goroutine the value of its next put.
func valueSource() func() string {
	if !*freshValues {
		return sameValue
	}
	random := rand.NewPCG(rand.Uint64(), rand.Uint64())
	var bytes []byte
	return func() string {
		bytes = bytes[:0]
		for len(bytes) < *valueBytes {
			bytes = binary.LittleEndian.AppendUint64(bytes, random.Uint64())
		}
		return string(bytes[:*valueBytes])
	}
}
