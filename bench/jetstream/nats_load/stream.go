package main

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	name     = "bench"
	replicas = 3
	patience = time.Minute
)

var forever = context.Background()

// A stream keeps all its messages in files.
type stream struct {
	servers   []string // the addresses; the server "n1" has the first
	leader    string   // the name of the server that leads the stream
	publisher jetstream.JetStream
}

func newStream(servers string) *stream {
	s := &stream{servers: strings.Split(servers, ",")}
	config := jetstream.StreamConfig{Name: name, Replicas: replicas, Storage: jetstream.FileStorage}
	first := s.connect("n1")
	// Servers that have just started may not know each other yet.
	made, err := first.CreateStream(forever, config)
	for began := time.Now(); err != nil && time.Since(began) < patience; {
		time.Sleep(100 * time.Millisecond)
		made, err = first.CreateStream(forever, config)
	}
	check(err)
	s.leader = made.CachedInfo().Cluster.Leader
	s.publisher = s.connect(s.leader)
	return s
}

// connect returns a new connection to the server with this name.
func (s *stream) connect(server string) jetstream.JetStream {
	address := s.servers[must(strconv.Atoi(strings.TrimPrefix(server, "n")))-1]
	onFailure := func(_ jetstream.JetStream, _ *nats.Msg, err error) { check(err) }
	return must(jetstream.New(must(nats.Connect(address)),
		jetstream.WithPublishAsyncTimeout(patience),
		jetstream.WithPublishAsyncErrHandler(onFailure)))
}

// publish sends the messages 1 to count, and returns when the stream has confirmed them all.
func (s *stream) publish(count uint64) {
	for number := uint64(1); number <= count; number++ {
		must(s.publisher.PublishAsync(name, numbered(number), jetstream.WithStallWait(patience)))
	}
	<-s.publisher.PublishAsyncComplete()
}
