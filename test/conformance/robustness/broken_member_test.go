package robustness

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
	"go.etcd.io/etcd/tests/v3/robustness/validate"
	"google.golang.org/protobuf/proto"

	"coterie/conformance/cluster"
)

func TestStaleReadsAreCaught(t *testing.T) {
	skipQuorum := func(message proto.Message) bool {
		if read, isRead := message.(*pb.RangeRequest); isRead {
			read.Serializable = true
		}
		return true
	}
	readWhileIsolated := fault{"isolate the broken member", func(l *load) {
		l.cluster.Members[0].Isolate()
		l.awaitWrites()
		l.read(l.endpoints[0])
		l.cluster.Members[0].Rejoin()
	}}
	eachLayout(t, func(t *testing.T, c *cluster.Cluster) {
		result := validateBrokenMember(t, c, skipQuorum, readWhileIsolated)
		require.Equal(t, validate.Result{Status: validate.Failure, Message: "illegal"}, result.Linearization)
		t.Attr("result", "rejected as not linearizable")
	})
}

func TestDroppedEventsAreCaught(t *testing.T) {
	dropSomeEvents := func(message proto.Message) bool {
		response, isWatch := message.(*pb.WatchResponse)
		if !isWatch || len(response.Events) == 0 {
			return true
		}
		response.Events = slices.DeleteFunc(response.Events, func(event *mvccpb.Event) bool {
			return event.Kv.Version%3 == 2 && string(event.Kv.Key) != finalKey
		})
		return len(response.Events) > 0
	}
	eachLayout(t, func(t *testing.T, c *cluster.Cluster) {
		result := validateBrokenMember(t, c, dropSomeEvents, fault{"no fault", (*load).awaitWrites})
		require.Equal(t, validate.Success, result.Linearization.Status)
		require.Regexp(t, "^Failure: broke (Reliable|Resumable)", result.Watch.String())
		t.Attr("result", "rejected by the watch validator")
	})
}

// eachLayout includes a sharded store, to show that renumbering hides neither fault.
func eachLayout(t *testing.T, test func(*testing.T, *cluster.Cluster)) {
	t.Run("one-group", func(t *testing.T) { test(t, cluster.Start(t, oneGroup)) })
	if !testing.Short() {
		t.Run("hash-shards", func(t *testing.T) { test(t, cluster.Start(t, partitions)) })
	}
}

// validateBrokenMember lets the clients reach the first member only through a proxy that has a bug.
func validateBrokenMember(t *testing.T, c *cluster.Cluster, bug rewrite, fault fault) verdict {
	endpoints := c.URLs()
	endpoints[0] = startProxy(t, c.Members[0].Address, bug)
	return record(t, c, endpoints, traffic.EtcdPut, fault).validate(t, c, traffic.EtcdPut)
}
