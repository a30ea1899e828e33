package main

import "lab/coterie"

// RaftMessage is a message from one Raft to another.
type RaftMessage interface {
	term() int
}

// RequestVote asks for a vote for a candidate whose log ends at Last.
type RequestVote struct {
	Term int
	Last Position
}

// VoteGranted answers RequestVote. A refusal has no message.
type VoteGranted struct {
	Term int
}

// AppendEntries has the entries that follow Prev in the leader's log. A heartbeat has none.
type AppendEntries struct {
	Term    int
	Prev    Position
	Entries []Entry
	Commit  int
}

// InstallSnapshot stands in for entries that the leader has dropped.
type InstallSnapshot struct {
	Term     int
	Snapshot Snapshot
}

// Accepted says that the follower's log equals the leader's up to Match.
type Accepted struct {
	Term, Match int
}

// Rejected asks the leader for everything after the follower's commit index.
type Rejected struct {
	Term, Commit int
}

func (m RequestVote) term() int     { return m.Term }
func (m VoteGranted) term() int     { return m.Term }
func (m AppendEntries) term() int   { return m.Term }
func (m InstallSnapshot) term() int { return m.Term }
func (m Accepted) term() int        { return m.Term }
func (m Rejected) term() int        { return m.Term }

// Ballot is the record of the current term, and of the vote in it.
type Ballot struct {
	Term     int
	VotedFor string
}

// Suffix is the record of entries that replace everything after an index.
type Suffix struct {
	After   int
	Entries []Entry
}

// Snapshot is the record of the state machine just after the entry at Last.
type Snapshot struct {
	Last  Position
	State any
}

func registerRaft() {
	coterie.Register(RequestVote{}, VoteGranted{}, AppendEntries{}, InstallSnapshot{}, Accepted{}, Rejected{})
	coterie.Register(Ballot{}, Suffix{}, Snapshot{})
}
