package robustness

import (
	"slices"
	"sort"

	"go.etcd.io/etcd/tests/v3/robustness/model"
)

// unreachableRevision lies in the future of every run, and matches no state of the model.
const unreachableRevision = 1 << 50

// numbering maps a sharded store's revisions, which have gaps, to 2, 3, 4 and so on. It holds the revisions of all
// writes, in ascending order.
type numbering []int64

// state maps a revision to that of the last write at or before it.
func (n numbering) state(revision int64) int64 {
	if revision <= 0 {
		return revision
	}
	return 1 + int64(sort.Search(len(n), func(i int) bool { return n[i] > revision }))
}

// write maps a revision that must be that of a write. Any other fails the validation.
func (n numbering) write(revision int64) int64 {
	if revision > 0 && n.state(revision) == n.state(revision-1) {
		return unreachableRevision
	}
	return n.state(revision)
}

// renumber closes the gaps between the revisions of a history, in place.
func (h history) renumber() {
	var n numbering
	for i, change := range h.changes {
		n = append(n, change.Revision)
		h.changes[i].Revision = n.write(change.Revision)
	}
	for _, op := range h.operations() {
		n.request(op.request())
		op.Output = n.response(op)
	}
	for _, report := range h.reports {
		for i := range report.Watch {
			n.watch(&report.Watch[i])
		}
	}
}

func (n numbering) request(request model.EtcdRequest) {
	switch request.Type {
	case model.Range:
		request.Range.Revision = n.state(request.Range.Revision)
	case model.Compact:
		request.Compact.Revision = n.write(request.Compact.Revision)
	case model.Txn:
		for i, condition := range request.Txn.Conditions {
			request.Txn.Conditions[i].ExpectedRevision = n.write(condition.ExpectedRevision)
		}
	}
}

func (n numbering) response(op operation) model.MaybeEtcdResponse {
	response := op.response()
	if hasWritten(op) {
		response.Revision = n.write(response.Revision)
	} else {
		response.Revision = n.state(response.Revision)
	}
	if response.Range != nil {
		n.keys(response.Range.KVs)
	}
	if response.Txn != nil {
		for _, result := range response.Txn.Results {
			n.keys(result.KVs)
		}
	}
	return response
}

func (n numbering) keys(kvs []model.KeyValue) {
	for i := range kvs {
		kvs[i].ModRevision = n.write(kvs[i].ModRevision)
	}
}

func (n numbering) watch(watch *model.WatchOperation) {
	// A watch starts at the first write at or after its revision.
	watch.Request.Revision = n.state(watch.Request.Revision-1) + 1
	for i, response := range watch.Responses {
		watch.Responses[i].Revision = n.state(response.Revision)
		for j, event := range response.Events {
			response.Events[j].Revision = n.write(event.Revision)
			if event.PrevValue != nil {
				event.PrevValue.ModRevision = n.write(event.PrevValue.ModRevision)
			}
		}
	}
}

// hasWritten reports whether a reply says that a key was put or deleted. Its revision must then be that write's own.
func hasWritten(op operation) bool {
	reply := op.response().Txn
	if reply == nil {
		return false
	}
	branch := op.request().Txn.OperationsOnSuccess
	if reply.Failure {
		branch = op.request().Txn.OperationsOnFailure
	}
	return slices.ContainsFunc(branch, func(each model.EtcdOperation) bool { return each.Type == model.PutOperation }) ||
		slices.ContainsFunc(reply.Results, func(each model.EtcdOperationResult) bool { return each.Deleted > 0 })
}
