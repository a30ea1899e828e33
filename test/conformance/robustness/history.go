package robustness

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/anishathalye/porcupine"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
)

// history is what etcd's clients and the observer saw in one run.
type history struct {
	reports []report.ClientReport
	changes []change
}

// operation points into a history's reports.
type operation struct{ *porcupine.Operation }

func (op operation) request() model.EtcdRequest { return op.Input.(model.EtcdRequest) }

func (op operation) response() model.MaybeEtcdResponse { return op.Output.(model.MaybeEtcdResponse) }

func (op operation) failed() bool { return op.response().Error != "" }

// operations lists the operations of all clients, in the order in which they began.
func (h history) operations() (all []operation) {
	for _, report := range h.reports {
		for i := range report.KeyValue {
			all = append(all, operation{&report.KeyValue[i]})
		}
	}
	slices.SortFunc(all, func(a, b operation) int { return cmp.Compare(a.Call, b.Call) })
	return all
}

func (h history) emptyState() model.EtcdState {
	var all []porcupine.Operation
	for _, report := range h.reports {
		all = append(all, report.KeyValue...)
	}
	return model.DeterministicModel(model.ModelKeys(all)).Init().(model.EtcdState)
}

// withoutLostRequests leaves out the failed requests that had no effect. Each could double the validator's search,
// and without them it has fewer ways to explain a reply.
func (h history) withoutLostRequests(persisted []operation) []report.ClientReport {
	reports := slices.Clone(h.reports)
	for i, report := range h.reports {
		reports[i].KeyValue = nil
		for j := range report.KeyValue {
			if op := (operation{&report.KeyValue[j]}); !op.failed() || slices.Contains(persisted, op) {
				reports[i].KeyValue = append(reports[i].KeyValue, *op.Operation)
			}
		}
	}
	return reports
}

// coverage counts what the validators had to check.
type coverage struct{ replies, oldReads, compactions, events int }

func (h history) coverage() (c coverage) {
	for _, op := range slices.DeleteFunc(h.operations(), operation.failed) {
		c.replies++
		if read := op.request().Range; read != nil && read.Revision != 0 {
			c.oldReads++
		}
		if op.response().Compact != nil {
			c.compactions++
		}
	}
	for _, report := range h.reports {
		c.events += report.WatchEventCount()
	}
	return c
}

func (c coverage) String() string {
	return fmt.Sprintf("%d replies, %d reads at a revision, %d compactions, %d watch events",
		c.replies, c.oldReads, c.compactions, c.events)
}
