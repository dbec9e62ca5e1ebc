// What bench/clients.py needs beyond a plain load: reports of the progress, and idle clients.

package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const leaseSeconds = 60

// report prints a line as `paxledger bench` does, with the count since the previous line.
func report(began time.Time, done int64) {
	fmt.Fprintf(os.Stderr, "%6.1f s  %8d done\n", time.Since(began).Seconds(), done)
}

func reportEverySecond(done *atomic.Int64) {
	began := time.Now()
	for range time.Tick(time.Second) {
		report(began, done.Swap(0))
	}
}

// openIdle connects a client that has a lease, a key with that lease, and a watch of that key.
// The function that it returns ends the program unless the lease and the watch still work.
func openIdle(key string) func() {
	client := connect()
	limited, cancel := context.WithTimeout(context.Background(), *timeout)
	defer cancel()
	lease, err := client.Grant(limited, leaseSeconds)
	check(err)
	// The client keeps renewing although nobody reads the answers.
	_, err = client.KeepAlive(context.Background(), lease.ID)
	check(err)
	first, err := client.Put(limited, key, "first", clientv3.WithLease(lease.ID))
	check(err)
	// The watch may reach a member that has not applied that put yet.
	afterFirst := clientv3.WithRev(first.Header.Revision + 1)
	watch := client.Watch(context.Background(), key, afterFirst, clientv3.WithCreatedNotify())
	created := <-watch
	check(created.Err())

	return func() {
		limited, cancel := context.WithTimeout(context.Background(), *timeout)
		defer cancel()
		_, err := client.Put(limited, key, "last", clientv3.WithLease(lease.ID))
		check(err)
		var response clientv3.WatchResponse
		select {
		case response = <-watch:
		case <-limited.Done():
		}
		if len(response.Events) == 0 || string(response.Events[0].Kv.Value) != "last" {
			check(fmt.Errorf("the watch of %s missed its change", key))
		}
	}
}

// idle opens the clients and reports. When the standard input ends, it checks them and reports again.
func idle() {
	began := time.Now()
	checks := make([]func(), *connections)
	for number := range checks {
		checks[number] = openIdle(fmt.Sprintf("idle/%d/%d", os.Getpid(), number))
	}
	report(began, int64(len(checks)))
	_, err := io.Copy(io.Discard, os.Stdin)
	check(err)
	for _, checkClient := range checks {
		checkClient()
	}
	report(began, int64(len(checks)))
	time.Sleep(*duration) // The benchmark ends this process once the others have reported too.
}
