package main

import (
	"encoding/hex"
	"fmt"
	"math/rand"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// A kind is the objects under one prefix.
type kind struct {
	client    *clientv3.Client
	prefix    string
	template  []byte
	revisions []int64 // by object
	written   tally   // since fill
}

// A tally of changes. Two are equal if they have seen the same revisions, each with the same one
// before it.
type tally struct{ count, sum atomic.Int64 }

func (t *tally) add(revision, previous int64) {
	t.sum.Add(revision * (2*previous + 1))
	t.count.Add(1)
}

func randomText(text []byte, random *rand.Rand) {
	bytes := make([]byte, len(text)/2)
	random.Read(bytes)
	hex.Encode(text, bytes)
}

func newKind(name string, valueBytes int) *kind {
	template := make([]byte, valueBytes)
	randomText(template, rand.New(rand.NewSource(int64(valueBytes))))
	return &kind{client: connect(), prefix: "/registry/" + name + "/", template: template}
}

func (k *kind) namespace(number int) string { return fmt.Sprintf("%sspace-%03d/", k.prefix, number) }

// put writes an object if it still has this revision, and otherwise reads it. A quarter of the value
// is new; the rest is the same for all objects of the kind.
func (k *kind) put(object int, previous int64, random *rand.Rand, options ...clientv3.OpOption) (bytes int, revision int64) {
	key := fmt.Sprintf("%sobject-%08d", k.namespace(object/namespaceSize), object)
	value := append([]byte(nil), k.template...)
	randomText(value[:len(value)/4], random)
	response, err := k.client.Txn(background).
		If(clientv3.Compare(clientv3.ModRevision(key), "=", previous)).
		Then(clientv3.OpPut(key, string(value), options...)).
		Else(clientv3.OpGet(key)).
		Commit()
	check(err)
	if !response.Succeeded {
		check(fmt.Errorf("%s is no longer at revision %d, although it has one writer", key, previous))
	}
	k.written.add(response.Header.Revision, previous)
	return len(key) + len(value), response.Header.Revision
}

func (k *kind) update(object int, random *rand.Rand) (bytes int) {
	bytes, k.revisions[object] = k.put(object, k.revisions[object], random)
	return bytes
}

func (k *kind) fill() {
	const fillers = 256
	k.revisions = make([]int64, *objects)
	inParallel(fillers, func(first int) {
		random := rand.New(rand.NewSource(int64(-1 - first)))
		for object := first; object < *objects; object += fillers {
			k.update(object, random)
		}
	})
	k.written = tally{}
}

// list reads a namespace in pages, all at the revision of the first.
func (k *kind) list(namespace int) {
	from := k.namespace(namespace)
	end := clientv3.GetPrefixRangeEnd(from)
	count, revision := 0, int64(0)
	for more := true; more; {
		page, err := k.client.Get(background, from, clientv3.WithRange(end), clientv3.WithLimit(pageSize), clientv3.WithRev(revision))
		check(err)
		if revision == 0 {
			revision = page.Header.Revision
		}
		for _, entry := range page.Kvs {
			if entry.ModRevision > revision {
				check(fmt.Errorf("a list at revision %d has %s of %d", revision, entry.Key, entry.ModRevision))
			}
			from = string(entry.Key) + "\x00"
		}
		count += len(page.Kvs)
		more = page.More
	}
	if wanted := min(namespaceSize, *objects-namespace*namespaceSize); count != wanted {
		check(fmt.Errorf("a list has %d objects, expected %d", count, wanted))
	}
}

type watcher struct {
	kind *kind
	seen tally
}

// watch follows the kind from now on, on a connection of its own, as one kube-apiserver does.
func (k *kind) watch() *watcher {
	w := &watcher{kind: k}
	last := revision(k.client)
	responses := connect().Watch(background, k.prefix, clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithRev(last+1))
	go func() {
		for response := range responses {
			check(response.Err())
			for _, event := range response.Events {
				if event.Kv.ModRevision <= last || len(event.Kv.Value) != len(k.template) {
					check(fmt.Errorf("after revision %d comes %s of %d", last, event.Kv.Key, event.Kv.ModRevision))
				}
				last = event.Kv.ModRevision
				w.seen.add(last, event.PrevKv.GetModRevision())
			}
		}
	}()
	return w
}

// awaitAll returns when the watcher has seen exactly what was written.
func (w *watcher) awaitAll() {
	written := &w.kind.written
	for end := time.Now().Add(time.Minute); w.seen.count.Load() < written.count.Load() && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
	}
	if w.seen.count.Load() != written.count.Load() || w.seen.sum.Load() != written.sum.Load() {
		check(fmt.Errorf("a watcher of %s saw %d events for %d writes, or other ones", w.kind.prefix, w.seen.count.Load(), written.count.Load()))
	}
}
