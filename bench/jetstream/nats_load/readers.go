package main

import (
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// A named subscriber of Paxledger stores its place as often.
const ackInterval = 100 * time.Millisecond

// With the default of 500, a flood is up to a third slower.
const messagesPulled = 10_000

const messagesPerBatch = 1000

// A reader returns when it has the messages 1 to count.
type reader func(count uint64)

var readers = map[string]func(*stream) reader{"durable": durable, "ordered": ordered}

// durable keeps its place on all servers, as a named subscriber does.
func durable(s *stream) reader {
	config := jetstream.ConsumerConfig{
		Durable:       name,
		AckPolicy:     jetstream.AckAllPolicy,
		AckWait:       patience,
		MaxAckPending: -1,
	}
	leader := must(s.publisher.CreateConsumer(forever, name, config)).CachedInfo().Cluster.Leader
	acknowledged := time.Now()
	return readerOf(must(s.connect(leader).Consumer(forever, name, name)), func(m jetstream.Msg) {
		if time.Since(acknowledged) >= ackInterval {
			check(m.Ack())
			acknowledged = time.Now()
		}
	})
}

// ordered stores no place, and is the fastest consumer that NATS has.
func ordered(s *stream) reader {
	config := jetstream.OrderedConsumerConfig{}
	consumer := must(s.connect(s.leader).OrderedConsumer(forever, name, config))
	return readerOf(consumer, func(jetstream.Msg) {})
}

// worker acknowledges each message of a batch, as a member of a group does. It waits only for the
// last acknowledgement of each batch.
func worker(s *stream) reader {
	const group = "workers"
	config := jetstream.ConsumerConfig{
		Durable:       group,
		AckPolicy:     jetstream.AckExplicitPolicy,
		AckWait:       patience,
		MaxAckPending: -1,
	}
	leader := must(s.publisher.CreateConsumer(forever, name, config)).CachedInfo().Cluster.Leader
	consumer := must(s.connect(leader).Consumer(forever, name, group))
	return func(count uint64) {
		for arrived := (sequence{}); arrived.last < count; {
			end := min(arrived.last+messagesPerBatch, count)
			batch := must(consumer.Fetch(int(end-arrived.last), jetstream.FetchMaxWait(patience)))
			for message := range batch.Messages() {
				arrived.add(message.Data())
				if arrived.last < end {
					check(message.Ack())
				} else {
					check(message.DoubleAck(forever))
				}
			}
			check(batch.Error())
			require(arrived.last == end, "no message came after %d", arrived.last)
		}
	}
}

// readerOf begins to pull at once. It checks each message, and then passes it to settle.
func readerOf(consumer jetstream.Consumer, settle func(jetstream.Msg)) reader {
	pulled := must(consumer.Messages(jetstream.PullMaxMessages(messagesPulled)))
	return func(count uint64) {
		for arrived := (sequence{}); arrived.last < count; {
			message := must(pulled.Next())
			arrived.add(message.Data())
			settle(message)
		}
		pulled.Stop()
	}
}
