package robustness

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/validate"
)

// The files of a run, beside the members' logs.
const (
	historyFile = "history.json"
	verdictFile = "verdict.json"
	pictureFile = "history.html"
)

// savedRun is the whole input of a validation, with the store's own revisions.
type savedRun struct {
	IsSharded bool
	Config    validate.Config
	Clients   []savedClient
	Changes   []change
}

type savedClient struct {
	ClientID int
	KeyValue []savedOperation
	Watch    []model.WatchOperation
}

// savedOperation is a porcupine.Operation with the types that decoding needs.
type savedOperation struct {
	ClientID     int
	Input        model.EtcdRequest
	Output       model.MaybeEtcdResponse
	Call, Return int64
}

func saveClients(reports []report.ClientReport) (clients []savedClient) {
	for _, report := range reports {
		client := savedClient{ClientID: report.ClientID, Watch: report.Watch}
		for i := range report.KeyValue {
			op := operation{&report.KeyValue[i]}
			client.KeyValue = append(client.KeyValue,
				savedOperation{op.ClientId, op.request(), op.response(), op.Call, op.Return})
		}
		clients = append(clients, client)
	}
	return clients
}

func (run savedRun) history() history {
	h := history{changes: run.Changes}
	for _, client := range run.Clients {
		loaded := report.ClientReport{ClientID: client.ClientID, Watch: client.Watch}
		for _, op := range client.KeyValue {
			loaded.KeyValue = append(loaded.KeyValue, porcupine.Operation{
				ClientId: op.ClientID, Input: op.Input, Output: op.Output, Metadata: op.Output,
				Call: op.Call, Return: op.Return,
			})
		}
		h.reports = append(h.reports, loaded)
	}
	return h
}

func loadRun(t *testing.T, directory string) (run savedRun) {
	path := filepath.Join(directory, historyFile)
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &run), "%s must be the history of a robustness run", path)
	require.NotEmpty(t, run.Clients, "%s must be the history of a robustness run", path)
	return run
}

func writeJSON(t *testing.T, path string, value any) {
	text, err := json.Marshal(value)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, append(text, '\n'), 0o600))
}
