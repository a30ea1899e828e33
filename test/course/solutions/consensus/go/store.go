package main

import (
	"fmt"
	"maps"
)

// The operations from "app", and their results.
type (
	Get    struct{ Key string }
	Put    struct{ Key, Value string }
	Append struct{ Key, Value string }

	// GetOk has the value nil if the key was never written.
	GetOk    struct{ Value *string }
	PutOk    struct{}
	AppendOk struct{ Value string }
)

// Request is an operation with an identity. Each client numbers its requests from 1.
type Request struct {
	Client string
	Seq    int
	Op     any
}

// Response has the result of the request with the same Client and Seq.
type Response struct {
	Client string
	Seq    int
	Result any
}

// Store is a key-value StateMachine that executes each Request at most once.
type Store struct {
	values map[string]string
	latest map[string]Response // by client
}

// NewStore returns an empty store.
func NewStore() *Store {
	return &Store{values: map[string]string{}, latest: map[string]Response{}}
}

// Apply executes a Request if it is new, and returns the latest response for its client.
func (s *Store) Apply(command any) Response {
	request := command.(Request)
	if request.Seq > s.latest[request.Client].Seq {
		s.latest[request.Client] = Response{Client: request.Client, Seq: request.Seq, Result: s.execute(request.Op)}
	}
	return s.latest[request.Client]
}

// Snapshot returns a copy of the store.
func (s *Store) Snapshot() any {
	return &Store{values: maps.Clone(s.values), latest: maps.Clone(s.latest)}
}

// Restore takes over the contents of a snapshot.
func (s *Store) Restore(snapshot any) {
	*s = *snapshot.(*Store)
}

func (s *Store) execute(op any) any {
	switch op := op.(type) {
	case Get:
		if value, ok := s.values[op.Key]; ok {
			return GetOk{Value: &value}
		}
		return GetOk{}
	case Put:
		s.values[op.Key] = op.Value
		return PutOk{}
	case Append:
		s.values[op.Key] += op.Value
		return AppendOk{Value: s.values[op.Key]}
	default:
		panic(fmt.Sprintf("unknown operation %T", op))
	}
}
