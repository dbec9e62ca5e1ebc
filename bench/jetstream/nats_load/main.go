// Loads for NATS JetStream, with its own Go client.
//
//	nats_load LOAD --servers=URL,… --messages=N [--reader=durable|ordered]
//
// A load makes a stream with three replicas, and then runs in steps, as bench/native_load.py
// describes. bench/methods.md has the settings and their reasons.
package main

import (
	"bufio"
	"flag"
	"fmt"
	"os"
	"time"
)

var (
	servers  = flag.String("servers", "", "the addresses of all servers, separated by commas")
	messages = flag.Uint64("messages", 0, "the number of messages")
	kind     = flag.String("reader", "durable", "the kind of consumer")
	input    = bufio.NewScanner(os.Stdin)
)

var loads = map[string]func(*stream){"flood": flood, "bus": bus}

// flood times the messages from their publisher to a consumer that reads meanwhile.
func flood(s *stream) {
	newReader, isKnown := readers[*kind]
	require(isKnown, "unknown reader: %s", *kind)
	read := newReader(s)
	step(func() {
		published := make(chan struct{})
		go func() {
			s.publish(*messages)
			close(published)
		}()
		read(*messages)
		<-published
	})
}

// bus has the four steps of bench/bus_native.py.
func bus(s *stream) {
	step(func() { s.publish(*messages) })
	step(func() { ordered(s)(*messages) })
	step(func() { durable(s)(*messages) })
	step(func() { worker(s)(*messages) })
}

// step waits for its turn, does the work, and prints the seconds that it took.
func step(work func()) {
	fmt.Println("ready")
	require(input.Scan(), "the input has ended")
	began := time.Now()
	work()
	fmt.Println(time.Since(began).Seconds())
}

func require(isTrue bool, format string, values ...any) {
	if !isTrue {
		fmt.Fprintln(os.Stderr, "nats_load:", fmt.Sprintf(format, values...))
		os.Exit(1)
	}
}

func check(err error) {
	if err != nil {
		require(false, "%v", err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func main() {
	require(len(os.Args) > 1 && loads[os.Args[1]] != nil, "expected a load, such as flood")
	check(flag.CommandLine.Parse(os.Args[2:]))
	require(*servers != "" && *messages > 0, "expected --servers and --messages")
	loads[os.Args[1]](newStream(*servers))
}
