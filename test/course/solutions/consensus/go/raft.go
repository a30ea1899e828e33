package main

import (
	"slices"
	"time"

	"lab/coterie"
)

const (
	electionTimer  = "election"
	heartbeatTimer = "heartbeat"

	heartbeatInterval  = 100 * time.Millisecond
	minElectionTimeout = 300 * time.Millisecond
	maxElectionTimeout = 600 * time.Millisecond

	entriesPerSnapshot = 20
)

// StateMachine is a deterministic service whose commands have results of type R.
type StateMachine[R any] interface {
	Apply(command any) R
	Snapshot() any
	Restore(snapshot any)
}

type role string

const (
	follower  role = "follower"
	candidate role = "candidate"
	leader    role = "leader"
)

// progress is what a leader knows of a follower's log: the last index sent, and the last acknowledged.
type progress struct {
	sent, match int
}

// Raft replicates a state machine among three or more servers.
type Raft[R any] struct {
	node    *coterie.Node
	peers   []string
	machine StateMachine[R]

	ballot Ballot
	log    raftLog
	commit int // The machine has applied exactly the entries up to here.

	role      role
	votes     map[string]bool      // of a candidate
	followers map[string]*progress // of a leader
}

// StartRaft recovers from the node's records, and starts as a follower.
func StartRaft[R any](node *coterie.Node, servers []string, machine StateMachine[R], records []any) *Raft[R] {
	peers := slices.DeleteFunc(slices.Clone(servers), func(server string) bool { return server == node.ID })
	r := &Raft[R]{node: node, peers: peers, machine: machine, role: follower}
	for _, record := range records {
		switch record := record.(type) {
		case Ballot:
			r.ballot = record
		case Suffix:
			r.log.replaceAfter(record.After, record.Entries)
		case Snapshot:
			r.restore(record)
		}
	}
	r.resetElectionTimer()
	return r
}

// Propose appends a comparable command, if this server leads and no equal command awaits its commit.
// A command may be lost, so the caller must retry.
func (r *Raft[R]) Propose(command any) {
	isEqual := func(entry Entry) bool { return entry.Command == command }
	if r.role == leader && !slices.ContainsFunc(r.log.after(r.commit), isEqual) {
		r.appendCommand(command)
	}
}

// OnMessage handles a peer's message. On the leader, it returns the results of the commands that this commits.
func (r *Raft[R]) OnMessage(src string, message RaftMessage) []R {
	if message.term() < r.ballot.Term {
		return nil
	}
	if message.term() > r.ballot.Term {
		r.setBallot(Ballot{Term: message.term()})
		r.becomeFollower()
	}
	switch m := message.(type) {
	case RequestVote:
		r.onRequestVote(src, m)
	case VoteGranted:
		r.onVoteGranted(src)
	case AppendEntries:
		r.onAppendEntries(src, m)
	case InstallSnapshot:
		r.onInstallSnapshot(src, m)
	case Accepted:
		return r.onAccepted(src, m)
	case Rejected:
		r.onRejected(src, m)
	}
	return nil
}

// OnTimer handles the timers that Raft sets.
func (r *Raft[R]) OnTimer(name string) {
	switch name {
	case electionTimer:
		r.campaign()
	case heartbeatTimer:
		r.broadcast()
	}
}

func (r *Raft[R]) majority() int {
	return (len(r.peers)+1)/2 + 1
}

func (r *Raft[R]) setBallot(ballot Ballot) {
	r.ballot = ballot
	r.node.Persist(ballot)
}

func (r *Raft[R]) writeAfter(index int, entries ...Entry) {
	r.log.replaceAfter(index, entries)
	r.node.Persist(Suffix{After: index, Entries: entries})
}

func (r *Raft[R]) commitTo(index int) []R {
	var results []R
	for r.commit < index {
		r.commit++
		if command := r.log.entry(r.commit).Command; command != nil {
			results = append(results, r.machine.Apply(command))
		}
	}
	if r.commit-r.log.base.Index >= entriesPerSnapshot {
		r.checkpoint()
	}
	return results
}

func (r *Raft[R]) snapshot() Snapshot {
	return Snapshot{Last: r.log.position(r.commit), State: r.machine.Snapshot()}
}

func (r *Raft[R]) restore(snapshot Snapshot) {
	r.machine.Restore(snapshot.State)
	r.log.compact(snapshot.Last)
	r.commit = snapshot.Last.Index
}

func (r *Raft[R]) checkpoint() {
	snapshot := r.snapshot()
	r.log.compact(snapshot.Last)
	r.node.Checkpoint(r.ballot, snapshot, Suffix{After: r.commit, Entries: r.log.entries})
}
