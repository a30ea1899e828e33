package robustness

import (
	"fmt"
	"maps"
	"slices"

	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/tests/v3/robustness/model"
)

// persisted lists the operations that changed the store, in an order that etcd's model can replay. Without this list,
// the validator skips its checks of watches and old revisions.
//
// Each observed revision gets the acknowledged request that has its effect, or else an unanswered one, which is marked
// as executed. A wrong list cannot hide a fault, because every reply and watch is then checked against the model.
func (h history) persisted() ([]operation, error) {
	var executed, unanswered, revocations, compactions []operation
	acknowledged := map[int64][]operation{}
	for _, op := range h.operations() {
		switch request := op.request(); {
		case request.IsRead():
		case request.Type == model.Compact:
			compactions = append(compactions, op)
		case request.Type == model.LeaseGrant:
			if !op.failed() {
				executed = append(executed, op)
			}
		case !op.failed():
			acknowledged[op.response().Revision] = append(acknowledged[op.response().Revision], op)
		case request.Type == model.LeaseRevoke:
			revocations = append(revocations, op)
		default:
			unanswered = append(unanswered, op)
		}
	}
	state := h.emptyState()
	for _, grant := range executed {
		state, _ = state.Step(grant.request())
	}
	used := map[operation]bool{}
	for _, change := range h.changes {
		candidates := slices.Concat(acknowledged[change.Revision], unanswered, revocations)
		found := slices.IndexFunc(candidates, func(op operation) bool { return !used[op] && explains(op, state, change) })
		if found < 0 {
			return nil, fmt.Errorf("no request leads from revision %d to %+v", state.Revision, change)
		}
		op := candidates[found]
		used[op] = true
		if op.failed() {
			// etcd narrows its search like this too, but only for a request with a unique value.
			op.Output = model.MaybeEtcdResponse{Persisted: true, PersistedRevision: change.Revision}
			op.Return = change.SeenAt.Nanoseconds()
		}
		executed = append(executed, op)
		state, _ = state.Step(op.request())
	}
	return append(executed, noticedCompactions(compactions)...), nil
}

// explains reports whether an operation, executed in a state, has exactly the effect of a change.
func explains(op operation, before model.EtcdState, change change) bool {
	if op.Call >= change.SeenAt.Nanoseconds() {
		return false
	}
	after, response := before.Step(op.request())
	if after.Revision != change.Revision || (!op.failed() && !model.Match(response, op.response())) {
		return false
	}
	expected := values(before)
	for _, event := range change.Events {
		if event.Type == model.DeleteOperation {
			delete(expected, event.Key)
		} else {
			expected[event.Key] = event.Value
		}
	}
	return maps.Equal(expected, values(after))
}

func values(state model.EtcdState) map[string]model.ValueOrHash {
	byKey := map[string]model.ValueOrHash{}
	keys, stored, _ := state.KeysValueLeases()
	for i, key := range keys {
		byKey[key] = stored[i].Value
	}
	return byKey
}

// noticedCompactions returns the unanswered compactions that could explain why a later one was refused.
func noticedCompactions(compactions []operation) (noticed []operation) {
	var compacted int64
	var unanswered []operation
	for _, op := range compactions {
		switch revision := op.request().Compact.Revision; {
		case revision == unreachableRevision:
		case op.failed():
			unanswered = append(unanswered, op)
		case op.response().ClientError == "":
			compacted = revision
		case op.response().ClientError == mvcc.ErrCompacted.Error() && revision > compacted:
			for _, earlier := range unanswered {
				if earlier.request().Compact.Revision >= revision {
					noticed = append(noticed, earlier)
				}
			}
		}
	}
	return noticed
}
