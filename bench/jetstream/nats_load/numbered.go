package main

import (
	"bytes"
	"encoding/binary"
)

const messageBytes = 256

var filler = bytes.Repeat([]byte{'v'}, messageBytes)

// numbered returns the same message as its namesake in bench/native_load.hpp.
func numbered(number uint64) []byte {
	message := bytes.Clone(filler)
	binary.BigEndian.PutUint64(message, number)
	return message
}

// A sequence checks that the messages 1, 2, 3, … arrive once each, and in their order.
type sequence struct{ last uint64 }

func (s *sequence) add(message []byte) {
	s.last++
	if len(message) != messageBytes || binary.BigEndian.Uint64(message) != s.last {
		require(false, "message %d is missing or out of order", s.last)
	}
}
