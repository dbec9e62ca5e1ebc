// Package concurrency runs etcd's locks, elections and transactional memory against a server.
package concurrency

import (
	"context"
	"flag"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	recipes "go.etcd.io/etcd/client/v3/concurrency"
)

var endpoints = flag.String("endpoints", "", "addresses of one store, separated by commas")

// connect returns a client of one endpoint; successive numbers take turns.
func connect(t *testing.T, number int) *clientv3.Client {
	all := strings.Split(*endpoints, ",")
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{all[number%len(all)]}, DialTimeout: 10 * time.Second})
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Close() })
	return client
}

func newSession(t *testing.T, number, ttl int) *recipes.Session {
	session, err := recipes.NewSession(connect(t, number), recipes.WithTTL(ttl))
	require.NoError(t, err)
	return session
}

func numberAt(t *testing.T, client *clientv3.Client, key string) int {
	found, err := client.Get(t.Context(), key)
	if !assert.NoError(t, err) || len(found.Kvs) == 0 {
		return 0
	}
	number, err := strconv.Atoi(string(found.Kvs[0].Value))
	assert.NoError(t, err)
	return number
}

func TestAMutexProtectsACounter(t *testing.T) {
	const workers, turns = 6, 20
	var group sync.WaitGroup
	for worker := range workers {
		session := newSession(t, worker, 60)
		mutex := recipes.NewMutex(session, "counter-lock")
		group.Go(func() {
			for range turns {
				assert.NoError(t, mutex.Lock(t.Context()))
				next := numberAt(t, session.Client(), "counter") + 1
				_, err := session.Client().Put(t.Context(), "counter", strconv.Itoa(next))
				assert.NoError(t, err)
				assert.NoError(t, mutex.Unlock(t.Context()))
			}
		})
	}
	group.Wait()
	require.Equal(t, workers*turns, numberAt(t, connect(t, 0), "counter"))
}

func TestALockLastsAsLongAsItsSessionIsRenewed(t *testing.T) {
	holder := newSession(t, 0, 3)
	require.NoError(t, recipes.NewMutex(holder, "held").Lock(t.Context()))
	waiter := recipes.NewMutex(newSession(t, 1, 60), "held")
	require.ErrorIs(t, waiter.TryLock(t.Context()), recipes.ErrLocked)

	longerThanTheLease, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	require.ErrorIs(t, waiter.Lock(longerThanTheLease), context.DeadlineExceeded)
	holder.Orphan()
	require.NoError(t, waiter.Lock(t.Context()))
}

func TestCandidatesLeadInTheOrderOfTheirCampaigns(t *testing.T) {
	ctx, client := t.Context(), connect(t, 0)
	observer := recipes.NewElection(newSession(t, 1, 60), "election")
	_, err := observer.Leader(ctx)
	require.ErrorIs(t, err, recipes.ErrElectionNoLeader)
	observed := observer.Observe(ctx)
	next := func() string { return string((<-observed).Kvs[0].Value) }

	var sessions []*recipes.Session
	var elections []*recipes.Election
	elected := make(chan error)
	for number, name := range []string{"first", "second", "third"} {
		sessions = append(sessions, newSession(t, number, 60))
		election := recipes.NewElection(sessions[number], "election")
		elections = append(elections, election)
		go func() { elected <- election.Campaign(ctx, name) }()
		require.Eventually(t, func() bool {
			found, err := client.Get(ctx, "election/", clientv3.WithPrefix(), clientv3.WithCountOnly())
			return err == nil && found.Count == int64(number+1)
		}, 30*time.Second, 10*time.Millisecond)
	}
	require.NoError(t, <-elected)
	require.Equal(t, "first", next())
	require.NoError(t, elections[0].Proclaim(ctx, "first again"))
	require.Equal(t, "first again", next())

	require.NoError(t, elections[0].Resign(ctx))
	require.NoError(t, <-elected)
	require.Equal(t, "second", next())

	require.NoError(t, sessions[1].Close())
	require.NoError(t, <-elected)
	require.Equal(t, "third", next())
	require.ErrorIs(t, elections[1].Proclaim(ctx, "too late"), recipes.ErrElectionNotLeader)
}

func TestTransactionalMemoryLosesNoTransfer(t *testing.T) {
	const workers, turns = 4, 25
	transfer := func(memory recipes.STM) error {
		for account, amount := range map[string]int{"debit": -1, "credit": 1} {
			balance, _ := strconv.Atoi(memory.Get(account)) // 0 for a missing key
			memory.Put(account, strconv.Itoa(balance+amount))
		}
		return nil
	}
	var group sync.WaitGroup
	for worker := range workers {
		client := connect(t, worker)
		group.Go(func() {
			for range turns {
				_, err := recipes.NewSTM(client, transfer)
				assert.NoError(t, err)
			}
		})
	}
	group.Wait()
	client := connect(t, 0)
	require.Equal(t, workers*turns, numberAt(t, client, "credit"))
	require.Equal(t, -workers*turns, numberAt(t, client, "debit"))
}

// KeepAliveOnce cancels a stream with each call, which HTTP/2 servers may take for an attack.
func TestThousandsOfSingleRenewalsShareAConnection(t *testing.T) {
	client := connect(t, 0)
	lease, err := client.Grant(t.Context(), 600)
	require.NoError(t, err)
	connection := client.ActiveConnection()
	lost := make(chan bool, 1)
	state := connection.GetState()
	go func() { lost <- connection.WaitForStateChange(t.Context(), state) }()
	for range 3000 {
		renewed, err := client.KeepAliveOnce(t.Context(), lease.ID)
		require.NoError(t, err)
		require.EqualValues(t, 600, renewed.TTL)
	}
	require.Empty(t, lost, "the server closed the connection")
}
