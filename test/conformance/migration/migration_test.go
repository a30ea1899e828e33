// Package migration moves a store from etcd to Coterie and back, as docs/operations/migration.md describes.
package migration

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"coterie/conformance/cluster"
)

const leaseTTLSeconds = 3600

func TestSnapshots(t *testing.T) {
	t.Run("one-member", func(t *testing.T) { roundTrip(t, 1, nil) })
	if !testing.Short() {
		t.Run("three-members", func(t *testing.T) { roundTrip(t, 3, nil) })
		t.Run("sharded", func(t *testing.T) { roundTrip(t, 3, []string{"--partitions", "3"}) })
	}
}

func roundTrip(t *testing.T, size int, sharding []string) {
	etcd := cluster.Config{Store: cluster.Etcd, Size: size, ClientTLS: true}
	coterie := cluster.Config{Store: cluster.Coterie, Size: size, ClientTLS: true, Sharding: sharding}
	c := cluster.Start(t, etcd)
	c.EnableAuth()
	// The last step reads a database that Coterie wrote and etcd upgraded.
	for step, target := range []cluster.Config{coterie, etcd, coterie} {
		deletion := fill(t, c, fmt.Sprintf("%s%d/", cluster.Prefix, step))
		before := contents(t, c.Members[0])
		target.Snapshot = saveAndStop(t, c)
		c = cluster.Start(t, target)
		for _, m := range c.Members {
			require.Equal(t, before, contents(t, m))
		}
		checkAccess(t, c, deletion)
		checkResumedWatch(t, c, deletion)
	}
	t.Attr("result", "etcd to Coterie, back, and to Coterie again")
}

func TestCopy(t *testing.T) {
	source := cluster.Start(t, cluster.Config{Store: cluster.Etcd, Size: 1})
	fill(t, source, cluster.Prefix)
	expected := contents(t, source.Members[0])
	for _, store := range []cluster.Store{cluster.Coterie, cluster.Etcd} {
		target := cluster.Start(t, cluster.Config{Store: store, Size: 1})
		arguments := []string{"copy", source.Members[0].Address, target.Members[0].Address}
		if store == cluster.Etcd {
			arguments = append(arguments, "--accept-lower-tokens")
		}
		_, err := cluster.Coterie.Tool(arguments...)
		require.NoError(t, err)
		require.Equal(t, expected.values, contents(t, target.Members[0]).values)
		source = target
	}
	t.Attr("result", "etcd to Coterie, and back")
}

// fill writes keys of many kinds, compacts, deletes some of them, and returns the revision of that deletion.
func fill(t *testing.T, c *cluster.Cluster, prefix string) int64 {
	client := c.Members[0].Client
	commit := func(ops ...clientv3.Op) int64 {
		response, err := client.Txn(t.Context()).Then(ops...).Commit()
		require.NoError(t, err)
		return response.Header.Revision
	}
	lease, err := client.Grant(t.Context(), leaseTTLSeconds)
	require.NoError(t, err)
	puts := []clientv3.Op{
		clientv3.OpPut(prefix+"empty", ""),
		clientv3.OpPut(prefix+"\x00\xff", "\xff\x00"),
		clientv3.OpPut(prefix+"large", strings.Repeat("x", 100_000)),
		clientv3.OpPut(prefix+"leased", "x", clientv3.WithLease(lease.ID)),
	}
	for i := range 100 {
		puts = append(puts, clientv3.OpPut(fmt.Sprint(prefix, i), fmt.Sprint(i)))
	}
	commit(puts...)
	_, err = client.Compact(t.Context(), commit(puts[:50]...))
	require.NoError(t, err)
	return commit(clientv3.OpDelete(prefix+"1", clientv3.WithPrefix()))
}

// dump describes each key. A copy into a running store keeps only the values, which include the leases.
type dump struct{ values, revisions []string }

func contents(t *testing.T, m *cluster.Member) (d dump) {
	all, err := m.Client.Get(t.Context(), "", clientv3.WithPrefix())
	require.NoError(t, err)
	for _, kv := range all.Kvs {
		d.values = append(d.values, fmt.Sprintf("%q=%q, lease %x", kv.Key, kv.Value, kv.Lease))
		d.revisions = append(d.revisions, fmt.Sprint(kv.CreateRevision, kv.ModRevision, kv.Version))
		if kv.Lease != 0 {
			lease, err := m.Client.TimeToLive(t.Context(), clientv3.LeaseID(kv.Lease), clientv3.WithAttachedKeys())
			require.NoError(t, err)
			require.EqualValues(t, leaseTTLSeconds, lease.GrantedTTL)
			require.Equal(t, [][]byte{kv.Key}, lease.Keys)
		}
	}
	return d
}

func saveAndStop(t *testing.T, c *cluster.Cluster) string {
	source := c.Members[0]
	if c.Store == cluster.Etcd {
		cluster.Until(t, "etcd has stored its version", func(ctx context.Context) error {
			status, err := source.Client.Status(ctx, source.URL())
			if err == nil && status.StorageVersion != "3.7.0" {
				return fmt.Errorf("it is %q", status.StorageVersion)
			}
			return err
		})
	}
	response, err := source.Client.SnapshotWithVersion(t.Context())
	require.NoError(t, err)
	defer response.Snapshot.Close()
	snapshot, err := io.ReadAll(response.Snapshot)
	require.NoError(t, err)
	path := filepath.Join(c.Directory, "snapshot.db")
	require.NoError(t, os.WriteFile(path, snapshot, 0o600))
	for _, m := range c.Members {
		m.Kill()
	}
	ours, err := cluster.Coterie.Tool("snapshot", "status", path, "--write-out", "json")
	require.NoError(t, err)
	theirs, err := cluster.Etcd.Tool("snapshot", "status", path, "--write-out", "json")
	require.NoError(t, err)
	require.JSONEq(t, string(theirs), string(ours))
	return path
}

func checkAccess(t *testing.T, c *cluster.Cluster, lastRevision int64) {
	_, err := c.Login("wrong", c.URLs()...)
	require.ErrorIs(t, err, rpctypes.ErrAuthFailed)
	client, err := c.Login(cluster.Password, c.URLs()...)
	require.NoError(t, err)
	_, err = client.Put(t.Context(), "forbidden", "")
	require.ErrorIs(t, err, rpctypes.ErrPermissionDenied)
	written, err := client.Put(t.Context(), cluster.Prefix+"moved", "")
	require.NoError(t, err)
	require.Greater(t, written.Header.Revision, lastRevision)
}

// checkResumedWatch checks that no event is missed silently: etcd gets the history, and Coterie says that it is gone.
func checkResumedWatch(t *testing.T, c *cluster.Cluster, deletion int64) {
	ctx, cancel := context.WithTimeout(t.Context(), cluster.Patience)
	defer cancel()
	first := <-c.Members[0].Client.Watch(ctx, cluster.Prefix, clientv3.WithPrefix(), clientv3.WithRev(deletion))
	if c.Store == cluster.Coterie {
		require.ErrorIs(t, first.Err(), rpctypes.ErrCompacted)
		return
	}
	require.NoError(t, first.Err())
	require.NotEmpty(t, first.Events)
	require.Equal(t, deletion, first.Events[0].Kv.ModRevision)
}
