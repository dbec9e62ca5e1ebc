// Runs the traffic and the validators of etcd's robustness tests against empty servers.
//
//	robustness [-plant] -traffic etcd|kubernetes ENDPOINT...
//
// It prints "running" when the traffic has begun, and ends the traffic when its standard input is
// closed. The last line of its output is the verdict, as JSON.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand"
	"os"
	"sync"
	"time"

	"go.etcd.io/etcd/tests/v3/robustness/client"
	"go.etcd.io/etcd/tests/v3/robustness/identity"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
	"go.etcd.io/etcd/tests/v3/robustness/validate"
	"go.uber.org/zap"
	"golang.org/x/time/rate"
)

const (
	requestsPerSecond = 400
	compactionPeriod  = 400 * time.Millisecond
	recoveryTimeout   = 30 * time.Second
	validationTimeout = 2 * time.Minute
)

var (
	kindName = flag.String("traffic", "etcd", "etcd or kubernetes")
	plant    = flag.Bool("plant", false, "lose one event of a watch before the validation")
	kinds    = map[string]traffic.Traffic{"etcd": traffic.EtcdPutDeleteLease, "kubernetes": traffic.Kubernetes}
)

// A validator that did not run has an empty result.
type verdict struct {
	Operations   int            `json:"operations"`
	Revisions    int64          `json:"revisions"`
	Events       int            `json:"events"`
	Errors       map[string]int `json:"errors"`
	Assumptions  string         `json:"assumptions"`
	Linearizable string         `json:"linearizable"`
	Watches      string         `json:"watches"`
	OldReads     string         `json:"old_reads"`
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "robustness:", err)
		os.Exit(1)
	}
}

func connect(clients *client.ClientSet, endpoints []string) *client.RecordingClient {
	connection, err := clients.NewClient(endpoints)
	check(err)
	return connection
}

// compact compacts at random revisions. Unlike etcd's own loop, it never passes the witness.
func compact(connection *client.RecordingClient, seen *witness, finish <-chan struct{}) {
	for {
		select {
		case <-finish:
			return
		case <-time.After(compactionPeriod):
		}
		ctx, cancel := context.WithTimeout(context.Background(), traffic.RequestTimeout)
		_, _ = connection.Compact(ctx, max(1, seen.revision()-rand.Int63n(50))) // the client records the outcome
		cancel()
	}
}

// lastWrite puts a key until that succeeds, and returns the revision.
func lastWrite(connection *client.RecordingClient) int64 {
	deadline := time.Now().Add(recoveryTimeout)
	for attempt := 0; ; attempt++ {
		ctx, cancel := context.WithTimeout(context.Background(), traffic.RequestTimeout)
		response, err := connection.Put(ctx, "last", fmt.Sprint(attempt))
		cancel()
		if err == nil {
			return response.Header.Revision
		}
		if time.Now().After(deadline) {
			check(fmt.Errorf("no write succeeds after the traffic: %w", err))
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// run sends traffic until the standard input ends, and returns what all clients saw.
func run(kind traffic.Traffic, endpoints []string) ([]report.ClientReport, *witness) {
	ctx, log, ids := context.Background(), zap.NewNop(), identity.NewIDProvider()
	clients := client.NewSet(ids, time.Now())
	check(traffic.CheckEmptyDatabaseAtStart(ctx, log, endpoints, clients))
	seen := startWitness(connect(clients, endpoints), clients.BaseTime())

	var group sync.WaitGroup
	finish := make(chan struct{})
	limiter := rate.NewLimiter(requestsPerSecond, requestsPerSecond/10)
	keys, storage := traffic.NewKeyStore(10, "key"), traffic.NewKubernetesStorage()
	profile := &traffic.KeyValueHigh
	check(traffic.SimulateKeyValueTraffic(ctx, &group, profile, endpoints, clients, kind, traffic.RunTrafficLoopParam{
		QPSLimiter: limiter, IDs: ids, LeaseIDStorage: identity.NewLeaseIDStorage(), KeyStore: keys, Storage: storage,
		NonUniqueRequestConcurrencyLimiter: traffic.NewConcurrencyLimiter(profile.MaxNonUniqueRequestConcurrency),
		Finish:                             finish,
	}))
	check(traffic.SimulateWatchTraffic(ctx, &group, &traffic.WatchDefault, endpoints, clients, kind, traffic.RunWatchLoopParam{
		Config: traffic.WatchDefault, QPSLimiter: limiter, KeyStore: keys, Storage: storage, Finish: finish, Logger: log,
	}))
	compactor := connect(clients, endpoints)
	group.Go(func() { compact(compactor, seen, finish) })

	fmt.Println("running")
	_, err := io.Copy(io.Discard, os.Stdin)
	check(err)
	close(finish)
	group.Wait()
	check(seen.stopAt(lastWrite(connect(clients, endpoints)), recoveryTimeout))
	return clients.Reports(), seen
}

// loseEvent removes a response from the middle of a watch that is not the witness's.
func loseEvent(reports []report.ClientReport, witnessID int) error {
	for _, one := range reports {
		for _, watch := range one.Watch {
			var withEvents []int
			for index, response := range watch.Responses {
				if len(response.Events) > 0 {
					withEvents = append(withEvents, index)
				}
			}
			if one.ClientID != witnessID && len(withEvents) >= 3 {
				watch.Responses[withEvents[1]].Events = nil
				return nil
			}
		}
	}
	return fmt.Errorf("no watch has three responses with events")
}

func count(reports []report.ClientReport) verdict {
	found := verdict{Errors: map[string]int{}}
	for _, one := range reports {
		for _, operation := range one.KeyValue {
			found.Operations++
			if text := operation.Output.(model.MaybeEtcdResponse).Error; text != "" {
				found.Errors[text]++
			}
		}
		for _, watch := range one.Watch {
			for _, response := range watch.Responses {
				found.Events += len(response.Events)
			}
		}
	}
	return found
}

func main() {
	flag.Parse()
	kind, known := kinds[*kindName]
	if !known || flag.NArg() == 0 {
		check(fmt.Errorf("usage: robustness [-plant] -traffic etcd|kubernetes ENDPOINT..."))
	}
	// Longer than an election, so that writes which outlive a leader are checked with their answers.
	traffic.RequestTimeout = 2 * time.Second
	reports, seen := run(kind, flag.Args())
	found := count(reports)
	found.Revisions = seen.revision()
	writes, err := orderOfWrites(reports, seen)
	check(err)
	dropLostPuts(reports, writes)
	if *plant {
		check(loseEvent(reports, seen.clientID))
	}
	log, err := zap.NewDevelopment(zap.IncreaseLevel(zap.ErrorLevel), zap.AddStacktrace(zap.FatalLevel))
	check(err)
	config := validate.Config{ExpectRevisionUnique: kind.ExpectUniqueRevision()}
	result := validate.ValidateAndReturnVisualize(log, config, reports, writes, validationTimeout)
	found.Assumptions, found.Linearizable = result.Assumptions.String(), result.Linearization.String()
	found.Watches, found.OldReads = result.Watch.String(), result.Serializable.String()
	fmt.Println()
	check(json.NewEncoder(os.Stdout).Encode(found))
}
