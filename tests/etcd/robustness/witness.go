package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/tests/v3/robustness/client"
	"go.etcd.io/etcd/tests/v3/robustness/model"
)

// changes maps each key that a revision changed to its new value; a deleted key has the zero value.
type changes map[string]model.ValueOrHash

// A witness watches all keys from the first revision on, through every fault.
type witness struct {
	clientID int
	newest   atomic.Int64
	stop     context.CancelFunc
	done     chan struct{}

	// These may be read once done is closed.
	changes map[int64]changes
	times   map[int64]time.Duration
	err     error
}

func startWitness(connection *client.RecordingClient, base time.Time) *witness {
	ctx, stop := context.WithCancel(context.Background())
	w := &witness{
		clientID: connection.ID, stop: stop, done: make(chan struct{}),
		changes: map[int64]changes{}, times: map[int64]time.Duration{},
	}
	w.newest.Store(1)
	go func() {
		defer close(w.done)
		for response := range connection.Watch(ctx, "", 2, true, false, true) {
			if w.err = response.Err(); w.err != nil {
				return
			}
			w.note(response, base)
		}
	}()
	return w
}

func (w *witness) note(response clientv3.WatchResponse, base time.Time) {
	recorded := client.ToWatchResponse(response, base)
	for _, event := range recorded.Events {
		if w.changes[event.Revision] == nil {
			w.changes[event.Revision], w.times[event.Revision] = changes{}, recorded.Time
		}
		w.changes[event.Revision][event.Key] = event.Value
		w.newest.Store(event.Revision)
	}
}

func (w *witness) revision() int64 { return w.newest.Load() }

// stopAt ends the watch once it has reached the revision.
func (w *witness) stopAt(revision int64, timeout time.Duration) error {
	for deadline := time.Now().Add(timeout); w.revision() < revision && time.Now().Before(deadline); {
		time.Sleep(10 * time.Millisecond)
	}
	w.stop()
	<-w.done
	if w.revision() < revision {
		return fmt.Errorf("the watch of all keys stopped at revision %d of %d: %v", w.revision(), revision, w.err)
	}
	return nil
}
