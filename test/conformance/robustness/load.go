// Package robustness runs the traffic and the validators of etcd's robustness tests, with faults of our own.
//
//  1. etcd's clients record their requests and watches (load.go), while members fail (faults.go).
//  2. A sharded store's revisions are made consecutive, as etcd's model requires (renumber.go).
//  3. The list of executed requests, which etcd reads from its log, is derived from the history (persisted.go).
//  4. etcd's validators check linearizability, watches, and reads of old revisions (history.go).
package robustness

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/tests/v3/robustness/client"
	"go.etcd.io/etcd/tests/v3/robustness/identity"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
	"go.uber.org/zap"
	"golang.org/x/time/rate"

	"coterie/conformance/cluster"
)

const (
	// The number of writes that must succeed during and after each fault. A count does not depend on speed.
	writesPerPhase = 40
	// Written after the traffic has stopped, so that watchers know where to end.
	finalKey = "final"
)

func init() {
	// With etcd's 200 ms, most requests would time out on a busy machine.
	traffic.RequestTimeout = 2 * time.Second
}

// load is etcd's traffic, running against a cluster.
type load struct {
	t         *testing.T
	cluster   *cluster.Cluster
	endpoints []string
	traffic   traffic.Traffic
	clients   *client.ClientSet
	observer  observer
	running   sync.WaitGroup
	finish    chan struct{}
}

// record runs the traffic against the endpoints during all faults, and returns what the clients saw.
func record(t *testing.T, c *cluster.Cluster, endpoints []string, kind traffic.Traffic, faults ...fault) history {
	clients := client.NewSet(identity.NewIDProvider(), time.Now())
	l := &load{t: t, cluster: c, endpoints: endpoints, traffic: kind, clients: clients, finish: make(chan struct{})}
	for _, m := range c.Members {
		go l.observer.watch(t.Context(), m.Client, clients.BaseTime())
	}
	l.read(endpoints...) // The validator needs to see the empty store.

	finalRevision, watched := make(chan int64, 1), make(chan error, 1)
	defer close(finalRevision)
	go func() {
		watched <- client.CollectClusterWatchEvents(t.Context(), client.CollectClusterWatchEventsParam{
			Lg: zap.NewNop(), Endpoints: endpoints, MaxRevisionChan: finalRevision, ClientSet: clients,
		})
	}()
	l.start()
	l.awaitWrites()
	for _, fault := range faults {
		t.Logf("at %s: %s", time.Since(clients.BaseTime()).Round(time.Millisecond), fault.name)
		fault.inject(l)
		c.AwaitReady()
		l.awaitWrites()
	}
	close(l.finish)
	l.running.Wait()

	finalRevision <- l.writeFinalKey()
	select {
	case err := <-watched:
		require.NoError(t, err)
	case <-time.After(cluster.Patience):
		t.Fatal("a member's watch did not deliver the last write")
	}
	// An unanswered request may have been executed, and watched, after that write. The observer must see it too.
	last := l.writeFinalKey()
	cluster.Until(t, "the observer has seen every write", func(context.Context) error {
		if seen := lastRevision(l.observer.changes()); seen < last {
			return fmt.Errorf("it is at revision %d of %d", seen, last)
		}
		return nil
	})
	return history{reports: clients.Reports(), changes: l.observer.changes()}
}

func (l *load) start() {
	ctx, profile, watches := l.t.Context(), traffic.KeyValueMedium, traffic.WatchDefault
	// Each watcher also reads, and the search for a linearization is exponential in the number of concurrent reads.
	watches.MemberClientCount, watches.ClusterClientCount = len(l.endpoints), 1
	limiter := rate.NewLimiter(rate.Limit(profile.MaximalQPS), int(profile.MaximalQPS))
	keys, storage := traffic.NewKeyStore(10, "key"), traffic.NewKubernetesStorage()
	require.NoError(l.t, traffic.SimulateKeyValueTraffic(ctx, &l.running, &profile, l.endpoints, l.clients, l.traffic,
		traffic.RunTrafficLoopParam{
			QPSLimiter:                         limiter,
			IDs:                                l.clients.IdentityProvider(),
			LeaseIDStorage:                     identity.NewLeaseIDStorage(),
			NonUniqueRequestConcurrencyLimiter: traffic.NewConcurrencyLimiter(profile.MaxNonUniqueRequestConcurrency),
			KeyStore:                           keys,
			Storage:                            storage,
			Finish:                             l.finish,
		}))
	require.NoError(l.t, traffic.SimulateWatchTraffic(ctx, &l.running, &watches, l.endpoints, l.clients, l.traffic,
		traffic.RunWatchLoopParam{
			Config: watches, QPSLimiter: limiter, KeyStore: keys, Storage: storage, Finish: l.finish, Logger: zap.NewNop(),
		}))
	compactor := l.connect(l.endpoints...)
	l.running.Go(func() { l.compact(compactor) })
}

// compact takes the place of etcd's compaction traffic, which could erase a write before anyone has seen it.
// Like that traffic, it also asks for revisions that are compacted already, or lie in the future.
func (l *load) compact(compactor *client.RecordingClient) {
	const recentChanges, futureEvery = 30, 10
	for round := 1; l.t.Context().Err() == nil; round++ {
		select {
		case <-l.finish:
			return
		case <-time.After(traffic.CompactionDefault.Period):
		}
		changes := l.observer.changes()
		if len(changes) < recentChanges {
			continue
		}
		revision := changes[len(changes)-1-rand.IntN(recentChanges)].Revision
		if round%futureEvery == 0 {
			revision = unreachableRevision
		}
		ctx, cancel := context.WithTimeout(l.t.Context(), traffic.RequestTimeout)
		compactor.Compact(ctx, revision) // The validator judges the reply.
		cancel()
	}
}

func (l *load) awaitWrites() {
	goal := len(l.observer.changes()) + writesPerPhase
	cluster.Until(l.t, "writes succeed", func(context.Context) error {
		if missing := goal - len(l.observer.changes()); missing > 0 {
			return fmt.Errorf("%d of %d are missing", missing, writesPerPhase)
		}
		return nil
	})
}

func (l *load) read(endpoints ...string) {
	reader := l.connect(endpoints...)
	cluster.Until(l.t, "a read succeeds", func(ctx context.Context) error {
		_, err := reader.Get(ctx, finalKey)
		return err
	})
}

func (l *load) writeFinalKey() (revision int64) {
	writer := l.connect(l.endpoints...)
	cluster.Until(l.t, "the last write succeeds", func(ctx context.Context) error {
		response, err := writer.Put(ctx, finalKey, strconv.Itoa(l.clients.IdentityProvider().NewRequestID()))
		if err == nil {
			revision = response.Header.Revision
		}
		return err
	})
	return revision
}

func (l *load) connect(endpoints ...string) *client.RecordingClient {
	connected, err := l.clients.NewClient(endpoints)
	require.NoError(l.t, err)
	return connected
}
