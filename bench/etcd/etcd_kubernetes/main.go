// Loads etcd, or a front of Paxledger, as kube-apiserver does. bench/kubernetes.py runs it.
//
// It writes the objects, prints "ready", and waits for a line on its standard input. Then it runs the
// load and prints its figures as JSON. It fails if a watcher misses an event, or a list an object.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

var (
	endpoint = flag.String("endpoint", "127.0.0.1:2379", "addresses, separated by commas")
	objects  = flag.Int("objects", 20000, "number of leases, and of pods")
	writers  = flag.Int("writers", 64, "writes that are pending at any time")
	duration = flag.Duration("duration", 30*time.Second, "time of the load")
)

const (
	watchersPerKind = 3
	namespaceSize   = 5000 // objects; a list reads the pods of one namespace
	pageSize        = 500
	writesPerList   = 10000
	eventsPerLease  = 1000
	compactEvery    = 5 * time.Second
)

var background = context.Background()

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "etcd_kubernetes:", err)
		os.Exit(1)
	}
}

// kube-apiserver has one connection for each kind.
func connect() *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(*endpoint, ","), Logger: zap.NewNop()})
	check(err)
	return client
}

func inParallel(count int, work func(number int)) {
	var group sync.WaitGroup
	for number := range count {
		group.Go(func() { work(number) })
	}
	group.Wait()
}

type load struct {
	leases, pods, events *kind
	writes, payload      atomic.Int64
	lists                chan int // namespaces
}

func (l *load) kinds() []*kind { return []*kind{l.leases, l.pods, l.events} }

// write runs until the end, and returns the time of each write. Of ten writes, six update a lease,
// three update a pod, and one creates an event. Each object has one writer.
func (l *load) write(writer int, end time.Time) (latencies []time.Duration) {
	random := rand.New(rand.NewSource(int64(writer)))
	var lease clientv3.LeaseID
	events := 0
	for start := time.Now(); start.Before(end); start = time.Now() {
		own := random.Intn(*objects / *writers)**writers + writer
		var bytes int
		switch choice := random.Intn(10); {
		case choice < 6:
			bytes = l.leases.update(own, random)
		case choice < 9:
			bytes = l.pods.update(own, random)
		default:
			if events%eventsPerLease == 0 {
				granted, err := l.events.client.Grant(background, 3600)
				check(err)
				lease = granted.ID
			}
			bytes, _ = l.events.put(events**writers+writer, 0, random, clientv3.WithLease(lease))
			events++
		}
		latencies = append(latencies, time.Since(start))
		l.payload.Add(int64(bytes))
		if l.writes.Add(1)%writesPerList == 0 {
			l.lists <- own / namespaceSize
		}
	}
	return latencies
}

// compact keeps the history of one interval, until stop is closed.
func compact(client *clientv3.Client, stop chan struct{}) {
	previous := revision(client)
	for {
		select {
		case <-stop:
			return
		case <-time.After(compactEvery):
		}
		now := revision(client)
		_, err := client.Compact(background, previous)
		check(err)
		previous = now
	}
}

func revision(client *clientv3.Client) int64 {
	response, err := client.Get(background, "/registry/health")
	check(err)
	return response.Header.Revision
}

func (l *load) run() map[string]any {
	var watchers []*watcher
	for _, each := range l.kinds() {
		for range watchersPerKind {
			watchers = append(watchers, each.watch())
		}
	}
	stop := make(chan struct{})
	var others sync.WaitGroup
	others.Go(func() { compact(connect(), stop) })
	others.Go(func() {
		for namespace := range l.lists {
			l.pods.list(namespace)
		}
	})

	begin := time.Now()
	latencies := make([][]time.Duration, *writers)
	inParallel(*writers, func(writer int) { latencies[writer] = l.write(writer, begin.Add(*duration)) })
	close(stop)
	close(l.lists)
	others.Wait()
	for _, each := range watchers {
		each.awaitAll()
	}
	seconds := time.Since(begin).Seconds() // until the last event and the last page have arrived

	all := slices.Concat(latencies...)
	slices.Sort(all)
	return map[string]any{
		"writes":        len(all),
		"payload_bytes": l.payload.Load(),
		"per_second":    float64(len(all)) / seconds,
		"p99_ms":        all[len(all)*99/100].Seconds() * 1000,
	}
}

func main() {
	flag.Parse()
	if *writers < 1 || *objects < *writers || *duration <= 0 {
		check(fmt.Errorf("it needs a time, a writer, and an object for each writer"))
	}
	l := load{
		leases: newKind("leases", 500),
		pods:   newKind("pods", 4096),
		events: newKind("events", 700),
		lists:  make(chan int, 1),
	}
	l.leases.fill()
	l.pods.fill()
	fmt.Println("ready")
	_, err := bufio.NewReader(os.Stdin).ReadString('\n')
	check(err)
	check(json.NewEncoder(os.Stdout).Encode(l.run()))
}
