package robustness

import (
	"context"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/tests/v3/robustness/client"
	"go.etcd.io/etcd/tests/v3/robustness/model"
)

// change is the effect of one revision.
type change struct {
	Revision int64
	Events   []model.Event
	// When it was first seen, on the clock of the recorded operations.
	SeenAt time.Duration
}

// observer collects every change, from whichever member reports it first. Compaction never overtakes it.
type observer struct {
	mutex sync.Mutex
	seen  []change
}

func (o *observer) watch(ctx context.Context, member *clientv3.Client, baseTime time.Time) {
	for ctx.Err() == nil {
		next := lastRevision(o.changes()) + 1
		for response := range member.Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(next)) {
			if len(response.Events) > 0 {
				o.add(client.ToWatchResponse(response, baseTime))
			}
		}
	}
}

func (o *observer) add(response model.WatchResponse) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	known := lastRevision(o.seen)
	for _, event := range response.Events {
		if event.Revision <= known {
			continue
		}
		if event.Revision != lastRevision(o.seen) {
			o.seen = append(o.seen, change{Revision: event.Revision, SeenAt: response.Time})
		}
		last := &o.seen[len(o.seen)-1]
		last.Events = append(last.Events, event.Event)
	}
}

func (o *observer) changes() []change {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	return slices.Clone(o.seen)
}

func lastRevision(changes []change) int64 {
	if len(changes) == 0 {
		return 1
	}
	return changes[len(changes)-1].Revision
}
