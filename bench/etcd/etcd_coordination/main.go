// Measures watches, leases and locks of an etcd cluster, as bench/coordination.cpp does for Paxledger.
//
//	etcd_coordination WHAT NODES WATCHED SECONDS
package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
)

const (
	connections = 16
	outstanding = 64
	valueBytes  = 256
	leases      = 10000
	warmUp      = 500 * time.Millisecond
)

var (
	nodes, watched string
	length         time.Duration
	count          atomic.Int64
	forever        = context.Background()
)

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "etcd_coordination:", err)
		os.Exit(1)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func connect(addresses string, number int) (clients []*clientv3.Client) {
	for range number {
		config := clientv3.Config{Endpoints: strings.Split(addresses, ","), Logger: zap.NewNop()}
		clients = append(clients, must(clientv3.New(config)))
	}
	return clients
}

func repeat(step func()) {
	go func() {
		for {
			step()
		}
	}()
}

func perSecond() float64 {
	time.Sleep(warmUp)
	before, began := count.Load(), time.Now()
	time.Sleep(length)
	return float64(count.Load()-before) / time.Since(began).Seconds()
}

func follow(client *clientv3.Client, take func(value []byte)) {
	responses := client.Watch(forever, "bench/", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	<-responses
	repeat(func() {
		response := <-responses
		check(response.Err())
		for _, event := range response.Events {
			take(event.Kv.Value)
		}
	})
}

func events(writers int) float64 {
	clients, writer := connect(watched, connections), connect(nodes, 1)[0]
	for i := range 100 {
		follow(clients[i%connections], func([]byte) { count.Add(1) })
	}
	value := strings.Repeat("v", valueBytes)
	for i := range writers {
		repeat(func() { must(writer.Put(forever, "bench/"+strconv.Itoa(i), value)) })
	}
	return perSecond()
}

func delay(interval time.Duration) float64 {
	var delays []time.Duration
	var mutex sync.Mutex
	zero := time.Now()
	follow(connect(watched, 1)[0], func(value []byte) {
		sent := time.Duration(must(strconv.ParseInt(strings.TrimSpace(string(value)), 10, 64)))
		mutex.Lock()
		defer mutex.Unlock()
		if sent >= warmUp {
			delays = append(delays, time.Since(zero)-sent)
		}
	})
	writer := connect(nodes, 1)[0]
	for at := time.Since(zero); at < warmUp+length; at += interval {
		time.Sleep(at - time.Since(zero))
		go func() {
			must(writer.Put(forever, "bench/delay", fmt.Sprintf("%-*d", valueBytes, time.Since(zero))))
		}()
	}
	time.Sleep(200 * time.Millisecond)
	mutex.Lock()
	slices.Sort(delays)
	return float64(delays[(len(delays)-1)*99/100]) / float64(time.Millisecond)
}

// Each sender has a stream, as etcd's client does, and `atOnce` renewals under way in it.
func renewals(senders, atOnce int) float64 {
	clients := connect(nodes, connections)
	ids := make([]int64, leases)
	var group sync.WaitGroup
	for first := range 200 {
		group.Go(func() {
			for i := first; i < leases; i += 200 {
				ids[i] = int64(must(clients[0].Grant(forever, 60)).ID)
			}
		})
	}
	group.Wait()
	for i := range senders {
		share, at := ids[i*leases/senders:(i+1)*leases/senders], 0
		stream := must(pb.NewLeaseClient(clients[i%connections].ActiveConnection()).LeaseKeepAlive(forever))
		repeat(func() {
			for range atOnce {
				check(stream.Send(&pb.LeaseKeepAliveRequest{ID: share[at%len(share)]}))
				at++
			}
			for range atOnce {
				if must(stream.Recv()).TTL <= 0 {
					check(fmt.Errorf("a lease has ended"))
				}
				count.Add(1)
			}
		})
	}
	return perSecond()
}

func handOvers() float64 {
	for _, client := range connect(nodes, connections) {
		mutex := concurrency.NewMutex(must(concurrency.NewSession(client, concurrency.WithTTL(2))), "bench")
		repeat(func() {
			check(mutex.Lock(forever))
			check(mutex.Unlock(forever))
			count.Add(1)
		})
	}
	return perSecond()
}

func main() {
	measures := map[string]func() float64{
		"events":          func() float64 { return events(outstanding) },
		"many-events":     func() float64 { return events(1000) },
		"delay":           func() float64 { return delay(time.Millisecond) },
		"lone-delay":      func() float64 { return delay(20 * time.Millisecond) },
		"renewals":        func() float64 { return renewals(connections, leases/connections) },
		"single-renewals": func() float64 { return renewals(outstanding, 1) },
		"hand-overs":      handOvers,
	}
	if len(os.Args) != 5 || measures[os.Args[1]] == nil {
		check(fmt.Errorf("expected WHAT NODES WATCHED SECONDS"))
	}
	nodes, watched, length = os.Args[2], os.Args[3], must(time.ParseDuration(os.Args[4]+"s"))
	fmt.Printf("%f\n", measures[os.Args[1]]())
}
