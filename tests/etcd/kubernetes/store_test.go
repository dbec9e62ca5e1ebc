// Package kubernetes runs the storage tests of Kubernetes against a server of etcd's API.
package kubernetes

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	etcdkubernetes "go.etcd.io/etcd/client/v3/kubernetes"
	"k8s.io/apimachinery/pkg/api/apitesting"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apiserver/pkg/apis/example"
	examplev1 "k8s.io/apiserver/pkg/apis/example/v1"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/etcd3"
	suite "k8s.io/apiserver/pkg/storage/testing"
	"k8s.io/apiserver/pkg/storage/value"
	"k8s.io/utils/clock"
)

// The suite expects this before each stored value.
const valuePrefix = "test!"

var (
	pods       = schema.GroupResource{Resource: "pods"}
	errPlanted = errors.New("bits flipped")
)

// A replaceable transformer lets a test change how a running store reads and writes values.
type replaceable struct {
	current atomic.Pointer[value.Transformer]
	failing atomic.Bool
}

func (r *replaceable) TransformFromStorage(ctx context.Context, data []byte, about value.Context) ([]byte, bool, error) {
	if r.failing.Load() {
		return nil, false, errPlanted
	}
	return (*r.current.Load()).TransformFromStorage(ctx, data, about)
}

func (r *replaceable) TransformToStorage(ctx context.Context, data []byte, about value.Context) ([]byte, error) {
	return (*r.current.Load()).TransformToStorage(ctx, data, about)
}

func (r *replaceable) replace(next value.Transformer) (restore func()) {
	previous := r.current.Swap(&next)
	return func() { r.current.Store(previous) }
}

// A breakable codec decodes nothing while failing is set.
type breakable struct {
	runtime.Codec
	failing atomic.Bool
}

func (b *breakable) Decode(data []byte, kind *schema.GroupVersionKind, into runtime.Object) (runtime.Object, *schema.GroupVersionKind, error) {
	if b.failing.Load() {
		return nil, nil, errPlanted
	}
	return b.Codec.Decode(data, kind, into)
}

// A store is the storage layer of kube-apiserver, with the hooks that the suite asks for.
type store struct {
	storage.Interface
	client      *clientv3.Client
	codec       *breakable
	prefix      *suite.PrefixTransformer
	transformer *replaceable
	reads       *suite.KVRecorder
	lists       *suite.KubernetesRecorder
}

func newStore(t *testing.T, endpoints []string) *store {
	scheme := runtime.NewScheme()
	metav1.AddToGroupVersion(scheme, metav1.SchemeGroupVersion)
	require.NoError(t, errors.Join(example.AddToScheme(scheme), examplev1.AddToScheme(scheme)))
	client, err := etcdkubernetes.New(clientv3.Config{Endpoints: endpoints, DialTimeout: 10 * time.Second})
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Close() })

	s := &store{
		client:      client.Client,
		codec:       &breakable{Codec: apitesting.TestCodec(serializer.NewCodecFactory(scheme), examplev1.SchemeGroupVersion)},
		prefix:      suite.NewPrefixTransformer([]byte(valuePrefix), false),
		transformer: &replaceable{},
		lists:       suite.NewKubernetesRecorder(client.Kubernetes),
	}
	s.transformer.replace(s.prefix)
	s.reads = suite.NewKVRecorder(client.KV, s.lists)
	client.KV, client.Kubernetes = s.reads, s.lists

	compactor := etcd3.NewCompactor(s.client, 0, clock.RealClock{}, nil)
	t.Cleanup(compactor.Stop)
	leases := etcd3.NewDefaultLeaseManagerConfig()
	leases.ReuseDurationSeconds = 1 // the default of a minute is longer than the suite waits for an expiry
	versioner := storage.APIObjectVersioner{}
	made, err := etcd3.New(client, compactor, s.codec,
		func() runtime.Object { return &example.Pod{} }, func() runtime.Object { return &example.PodList{} },
		"", "/pods/", pods, s.transformer, leases, etcd3.NewDefaultDecoder(s.codec, versioner), versioner)
	require.NoError(t, err)
	t.Cleanup(made.Close)
	s.Interface = made
	return s
}

func (s *store) UpdatePrefixTransformer(modify suite.PrefixTransformerModifier) func() {
	copied := *s.prefix
	return s.transformer.replace(modify(&copied))
}

func (s *store) UpdateTransformer(modify suite.TransformerModifier) func() {
	return s.transformer.replace(modify(*s.transformer.current.Load()))
}

// checkStored reads a key past the store, and checks that it holds a pod without a revision.
func (s *store) checkStored(ctx context.Context, t *testing.T, key string) {
	found, err := s.client.Get(ctx, key)
	require.NoError(t, err)
	require.Len(t, found.Kvs, 1)
	data, hasPrefix := strings.CutPrefix(string(found.Kvs[0].Value), valuePrefix)
	require.True(t, hasPrefix)
	pod, err := runtime.Decode(s.codec, []byte(data))
	require.NoError(t, err)
	require.Empty(t, pod.(*example.Pod).ResourceVersion)
}

// checkReads checks the requests of a list, whose pages double in size until enough objects match.
func (s *store) checkReads(t *testing.T, pageSize, objects uint64) {
	require.Equal(t, objects, s.prefix.GetReadsAndReset(), "objects that were decoded")
	pages := uint64(1)
	for read := uint64(1); pageSize != 0 && read < objects; pages++ {
		pageSize *= 2
		read += pageSize
	}
	require.Equal(t, pages, s.reads.GetReadsAndReset()+s.reads.GetStreamReadsAndReset(), "requests")
}

func (s *store) nextRevision(ctx context.Context, t *testing.T) int64 {
	response, err := s.client.Put(ctx, "unrelated", "")
	require.NoError(t, err)
	return response.Header.Revision
}

// compact compacts as kube-apiserver does, and waits until the store has noticed through its watch.
func (s *store) compact(ctx context.Context, t *testing.T, resourceVersion string) {
	revision, err := strconv.ParseInt(resourceVersion, 10, 64)
	require.NoError(t, err)
	version, _, compacted, err := etcd3.Compact(ctx, s.client, 0, revision)
	if err == nil && compacted != revision { // it is not the first compaction
		_, _, _, err = etcd3.Compact(ctx, s.client, version, revision)
	}
	require.NoError(t, err)
	require.Eventually(t, func() bool { return s.CompactRevision() == revision }, 30*time.Second, 20*time.Millisecond)
}

func (s *store) keys(ctx context.Context) (keys []string, err error) {
	found, err := s.client.Get(ctx, "/pods/", clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return nil, err
	}
	for _, entry := range found.Kvs {
		keys = append(keys, string(entry.Key))
	}
	return keys, nil
}

// corruption returns an error of the private type by which the store knows a corrupt object.
func corruption() error {
	broken := &replaceable{}
	broken.failing.Store(true)
	_, _, err := etcd3.WithCorruptObjErrorHandlingTransformer(broken).TransformFromStorage(context.Background(), nil, nil)
	return err
}
