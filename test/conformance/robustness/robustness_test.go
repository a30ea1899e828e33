package robustness

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"

	"coterie/conformance/cluster"
)

var (
	oneGroup   = cluster.Config{Store: cluster.Coterie, Size: 3}
	leaseReads = cluster.Config{Store: cluster.Coterie, Size: 3, Env: []string{"COTERIE_READS=lease"}}
	control    = cluster.Config{Store: cluster.Etcd, Size: 3}
	partitions = sharded("--partitions", "3")
)

func sharded(flags ...string) cluster.Config {
	return cluster.Config{Store: cluster.Coterie, Size: 3, Sharding: flags}
}

func TestRobustness(t *testing.T) {
	const pods = "/registry/pods/default/"
	for _, run := range []struct {
		name    string
		config  cluster.Config
		traffic traffic.Traffic
		isShort bool
	}{
		{"one-group,etcd-traffic", oneGroup, traffic.EtcdPutDeleteLease, false},
		{"one-group,kubernetes-traffic", oneGroup, traffic.Kubernetes, true},
		{"lease-reads,etcd-traffic", leaseReads, traffic.EtcdPutDeleteLease, false},
		{"hash-shards,etcd-traffic", partitions, traffic.EtcdPutDeleteLease, true},
		{"range-shards,kubernetes-traffic", sharded("--at", pods+"K,"+pods+"f"), traffic.Kubernetes, false},
		{"control,etcd-traffic", control, traffic.EtcdPutDeleteLease, false},
		{"control,kubernetes-traffic", control, traffic.Kubernetes, false},
	} {
		if testing.Short() && !run.isShort {
			continue
		}
		t.Run(run.name, func(t *testing.T) {
			faults := slices.Clone(leaderFaults)
			if !testing.Short() {
				faults = append(faults, otherFaults...)
			}
			rand.Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
			c := cluster.Start(t, run.config)
			history := record(t, c, c.URLs(), run.traffic, faults...)
			covered := history.coverage()
			history.validate(t, c, run.traffic).requirePassed(t)
			require.Positive(t, min(covered.oldReads, covered.compactions, covered.events), covered.String())
			t.Attr("result", fmt.Sprintf("%d faults, %s", len(faults), covered))
		})
	}
}

// TestSavedRun serves `npm run conformance -- --validate DIRECTORY`.
func TestSavedRun(t *testing.T) {
	directory := os.Getenv("CONFORMANCE_SAVED_RUN")
	if directory == "" {
		t.Skip("no saved run is named")
	}
	validateSaved(t, directory).requirePassed(t)
	t.Attr("result", "all three validators pass")
}
