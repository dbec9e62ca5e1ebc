// Loads an etcd cluster, with the options and the output of `paxledger bench` that bench/clusters.py
// uses.
//
// A fixed number of requests is pending at any time, spread evenly over the connections. A request
// that fails is repeated until --timeout, as Paxledger's client does, and counts as one request. Gets
// are linearizable, which is etcd's default.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

var (
	endpoints   = flag.String("endpoints", "127.0.0.1:2379", "addresses, separated by commas")
	user        = flag.String("user", "", "to log in as, with the password \"secret\"")
	workload    = flag.String("workload", "put", "put, get, mixed (half of each), txn, update or range; fill only writes each key once; idle only holds leases and watches; list reads all keys with --prefix, and prints their number")
	connections = flag.Int("connections", 16, "number of connections")
	outstanding = flag.Int("outstanding", 64, "requests that are pending at any time")
	rate        = flag.Int("rate", 0, "requests per second of all workers together; 0 means as many as possible")
	valueBytes  = flag.Int("value-bytes", 256, "size of a value")
	keys        = flag.Int("keys", 10000, "number of keys, drawn uniformly")
	warmUp      = flag.Duration("warm-up", time.Second, "time before the measurement")
	duration    = flag.Duration("duration", 10*time.Second, "time of the measurement")
	timeout     = flag.Duration("timeout", 30*time.Second, "time for a request and its repetitions")
	attempt     = flag.Duration("attempt", time.Minute, "time until a request is repeated")
	progress    = flag.Bool("progress", false, "report the completed requests every second")
	freshValues = flag.Bool("fresh-values", false, "give each put new random bytes")
	prefix      = flag.String("prefix", "bench/", "of the keys that the workload list reads")
	tlsFolder   = flag.String("tls", "", "folder with ca.crt, client.crt and client.key")
)

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "etcd_load:", err)
		os.Exit(1)
	}
}

func connect() *clientv3.Client {
	password := ""
	if *user != "" {
		password = "secret"
	}
	client, err := clientv3.New(clientv3.Config{
		Username:    *user,
		Password:    password,
		Endpoints:   strings.Split(*endpoints, ","),
		DialTimeout: 5 * time.Second,
		TLS:         tlsConfig(),
		Logger:      zap.NewNop(),
	})
	check(err)
	return client
}

func key(number int) string { return fmt.Sprintf("bench/%08d", number) }

// request gets a key, or puts it if there is a value.
func request(client *clientv3.Client, key string, value *string) error {
	all, cancel := context.WithTimeout(context.Background(), *timeout)
	defer cancel()
	for {
		one, cancel := context.WithTimeout(all, *attempt)
		var err error
		if value == nil {
			_, err = client.Get(one, key)
		} else {
			_, err = client.Put(one, key, *value)
		}
		cancel()
		if err == nil || all.Err() != nil {
			return err
		}
		time.Sleep(5 * time.Millisecond) // without a leader, requests fail at once
	}
}

// many runs a transaction of one condition and two puts, or reads a range of 1,000 keys.
func many(client *clientv3.Client, number int, value string) error {
	all, cancel := context.WithTimeout(context.Background(), *timeout)
	defer cancel()
	if *workload == "range" {
		first := number % (*keys - 999)
		_, err := client.Get(all, key(first), clientv3.WithRange(key(first+1000)))
		return err
	}
	_, err := client.Txn(all).
		If(clientv3.Compare(clientv3.Version(key(number)), "<", 1<<32-1)).
		Then(clientv3.OpPut(key(number), value), clientv3.OpPut(key((number+*keys/2)%*keys), value)).
		Commit()
	return err
}

// modRevisions returns the revision of each key, by its number.
func modRevisions(client *clientv3.Client) (revisions []int64) {
	found, err := client.Get(context.Background(), key(0), clientv3.WithRange(key(*keys)), clientv3.WithKeysOnly())
	check(err)
	for _, entry := range found.Kvs {
		revisions = append(revisions, entry.ModRevision)
	}
	return revisions
}

// update writes a key as Kubernetes does: if it still has this revision, and otherwise reads it.
func update(client *clientv3.Client, key, value string, revision *int64) error {
	all, cancel := context.WithTimeout(context.Background(), *timeout)
	defer cancel()
	response, err := client.Txn(all).
		If(clientv3.Compare(clientv3.ModRevision(key), "=", *revision)).
		Then(clientv3.OpPut(key, value)).
		Else(clientv3.OpGet(key)).
		Commit()
	if err != nil {
		return err
	}
	if !response.Succeeded {
		return fmt.Errorf("%s is no longer at revision %d, although it has one writer", key, *revision)
	}
	*revision = response.Header.Revision
	return nil
}

// fill gives each key a random value of its own.
func fill() {
	client := connect()
	var writers sync.WaitGroup
	for first := range *outstanding {
		writers.Go(func() {
			source, bytes := rand.New(rand.NewSource(int64(first))), make([]byte, *valueBytes)
			for number := first; number < *keys; number += *outstanding {
				source.Read(bytes)
				value := string(bytes)
				check(request(client, key(number), &value))
			}
		})
	}
	writers.Wait()
}

// list reads the keys with the prefix and their values in pages, and returns their number.
func list() (count int) {
	const pageKeys = 2000
	client := connect()
	toEnd := clientv3.WithRange(clientv3.GetPrefixRangeEnd(*prefix))
	for from := *prefix; ; {
		limited, cancel := context.WithTimeout(context.Background(), *timeout)
		page, err := client.Get(limited, from, toEnd, clientv3.WithLimit(pageKeys))
		cancel()
		check(err)
		count += len(page.Kvs)
		if !page.More {
			return count
		}
		from = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
	}
}

func processorSeconds() float64 {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

// inParallel calls work(0) to work(count-1) at the same time.
func inParallel(count int, work func(number int)) {
	var group sync.WaitGroup
	for number := range count {
		group.Add(1)
		go func() {
			defer group.Done()
			work(number)
		}()
	}
	group.Wait()
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

func main() {
	flag.Parse()
	if *workload == "fill" {
		fill()
		return
	}
	if *workload == "list" {
		fmt.Println(list())
		return
	}
	if *workload == "idle" {
		idle()
		return
	}
	clients := make([]*clientv3.Client, *connections)
	for i := range clients {
		clients[i] = connect()
		check(request(clients[i], "bench/probe", nil))
	}
	if *workload != "put" { // write every key, so that gets find something
		const writers = 256
		inParallel(writers, func(number int) {
			nextValue := valueSource()
			for ; number < *keys; number += writers {
				value := nextValue()
				check(request(clients[number%len(clients)], key(number), &value))
			}
		})
	}

	var revisions []int64
	if *workload == "update" {
		if *keys < *outstanding {
			check(fmt.Errorf("update needs a key for each of the %d outstanding requests", *outstanding))
		}
		revisions = modRevisions(clients[0])
	}

	fmt.Fprintf(os.Stderr, "%6.1f s  the load begins\n", 0.0)
	var unreported, turns atomic.Int64
	if *progress {
		go reportEverySecond(&unreported)
	}
	begin := time.Now().Add(*warmUp)
	end := begin.Add(*duration)
	processorAtBegin := make(chan float64, 1)
	time.AfterFunc(*warmUp, func() { processorAtBegin <- processorSeconds() })
	latencies := make([][]time.Duration, *outstanding) // of each worker, without the warm-up
	warmUps := make([]int, *outstanding)
	inParallel(*outstanding, func(number int) {
		random := rand.New(rand.NewSource(int64(number)))
		client := clients[number%len(clients)]
		nextValue := valueSource()
		for start := time.Now(); start.Before(end); {
			if *rate > 0 {
				due := time.Duration(turns.Add(1)) * time.Second / time.Duration(*rate)
				time.Sleep(time.Until(begin.Add(due - *warmUp)))
				start = time.Now()
			}
			value := nextValue()
			what := &value
			if *workload == "get" || *workload == "mixed" && random.Intn(2) == 0 {
				what = nil
			}
			if *workload == "update" {
				own := random.Intn(*keys / *outstanding)**outstanding + number
				check(update(client, key(own), value, &revisions[own]))
			} else if *workload == "txn" || *workload == "range" {
				check(many(client, random.Intn(*keys), value))
			} else {
				check(request(client, key(random.Intn(*keys)), what))
			}
			if *progress {
				unreported.Add(1)
			}
			now := time.Now()
			if now.Before(begin) {
				warmUps[number]++
			} else {
				latencies[number] = append(latencies[number], now.Sub(start))
			}
			start = now
		}
	})

	seconds := time.Since(begin).Seconds() // until the last request of each worker has ended
	share := (processorSeconds() - <-processorAtBegin) / seconds / float64(runtime.NumCPU())
	all := slices.Concat(latencies...)
	slices.Sort(all)
	at := func(fraction float64) float64 {
		return milliseconds(all[int(fraction*float64(len(all)-1))])
	}
	before := 0
	for _, count := range warmUps {
		before += count
	}
	check(json.NewEncoder(os.Stdout).Encode(map[string]any{
		"completed":       len(all),
		"generator_share": share, // of all processors
		"per_second":      float64(len(all)) / seconds,
		"latency_ms":      map[string]float64{"p50": at(0.5), "p99": at(0.99), "max": at(1)},
		"warm_up":         map[string]int{"completed": before},
	}))
}
