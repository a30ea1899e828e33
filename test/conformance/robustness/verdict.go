package robustness

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
	"go.etcd.io/etcd/tests/v3/robustness/validate"
	"go.uber.org/zap/zaptest"

	"coterie/conformance/cluster"
)

// searchTimeout bounds the search for a linearization. Reaching it fails the test.
const searchTimeout = 5 * time.Minute

// verdict has the result of each validator. One that did not run has an empty status.
type verdict struct {
	Assumptions, Linearization, Watch, Serializable validate.Result
}

// requirePassed also rejects a validator that was skipped, which etcd's own check of a result would accept.
func (v verdict) requirePassed(t *testing.T) {
	passed := validate.Result{Status: validate.Success}
	require.NoError(t, v.Assumptions.Error())
	require.Equal(t, passed, v.Linearization, "linearizability")
	require.Equal(t, passed, v.Watch, "watches")
	require.Equal(t, passed, v.Serializable, "reads of old revisions")
}

// validate saves the history and its verdict beside the members' logs. It validates what it has saved, so that a later
// validation has the same input.
func (h history) validate(t *testing.T, c *cluster.Cluster, kind traffic.Traffic) verdict {
	writeJSON(t, filepath.Join(c.Directory, historyFile), savedRun{
		IsSharded: c.Sharding != nil,
		Config:    validate.Config{ExpectRevisionUnique: kind.ExpectUniqueRevision()},
		Clients:   saveClients(h.reports),
		Changes:   h.changes,
	})
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("validate it again: npm run conformance -- --validate '%s'", c.Directory)
		}
	})
	result := validateSaved(t, c.Directory)
	writeJSON(t, filepath.Join(c.Directory, verdictFile), result)
	require.NoError(t, result.Assumptions.Error())
	return result
}

// validateSaved runs etcd's validators on a saved run, and adds a picture of a history that is not linearizable.
func validateSaved(t *testing.T, directory string) verdict {
	run := loadRun(t, directory)
	h := run.history()
	if run.IsSharded {
		h.renumber()
	}
	persisted, err := h.persisted()
	if err != nil {
		return verdict{Assumptions: validate.ResultFromError(err)}
	}
	var requests []model.EtcdRequest
	for _, op := range persisted {
		requests = append(requests, op.request())
	}
	reports := h.withoutLostRequests(persisted)
	result := validate.ValidateAndReturnVisualize(zaptest.NewLogger(t), run.Config, reports, requests, searchTimeout)
	if order := result.Linearization; order.Status == validate.Failure {
		require.NoError(t, porcupine.VisualizePath(order.Model, order.Info, filepath.Join(directory, pictureFile)))
	}
	return verdict{result.Assumptions, result.Linearization.Result, result.Watch, result.Serializable}
}
