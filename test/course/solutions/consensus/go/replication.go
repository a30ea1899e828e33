package main

import "slices"

func (r *Raft[R]) appendCommand(command any) {
	r.writeAfter(r.log.last().Index, Entry{Term: r.ballot.Term, Command: command})
	r.broadcast()
}

func (r *Raft[R]) broadcast() {
	for peer := range r.followers {
		r.replicate(peer)
	}
	r.node.SetTimer(heartbeatTimer, heartbeatInterval)
}

// replicate sends what the peer has not been sent yet. If that is lost, the peer rejects the next heartbeat.
func (r *Raft[R]) replicate(peer string) {
	p := r.followers[peer]
	if p.sent < r.log.base.Index {
		r.node.Send(peer, InstallSnapshot{Term: r.ballot.Term, Snapshot: r.snapshot()})
		p.sent = r.commit
		return
	}
	r.node.Send(peer, AppendEntries{
		Term:    r.ballot.Term,
		Prev:    r.log.position(p.sent),
		Entries: r.log.after(p.sent),
		Commit:  r.commit,
	})
	p.sent = r.log.last().Index
}

func (r *Raft[R]) onAppendEntries(src string, m AppendEntries) {
	r.becomeFollower()
	r.resetElectionTimer()
	if !r.log.matches(m.Prev) {
		r.node.Send(src, Rejected{Term: m.Term, Commit: r.commit})
		return
	}
	// Only a conflict may truncate the log: a late message must not undo later entries.
	for i, entry := range m.Entries {
		if index := m.Prev.Index + 1 + i; !r.log.matches(Position{Index: index, Term: entry.Term}) {
			r.writeAfter(index-1, m.Entries[i:]...)
			break
		}
	}
	match := m.Prev.Index + len(m.Entries)
	r.commitTo(min(m.Commit, match))
	r.node.Send(src, Accepted{Term: m.Term, Match: match})
}

func (r *Raft[R]) onInstallSnapshot(src string, m InstallSnapshot) {
	r.becomeFollower()
	r.resetElectionTimer()
	if m.Snapshot.Last.Index > r.commit {
		r.restore(m.Snapshot)
		r.checkpoint()
	}
	r.node.Send(src, Accepted{Term: m.Term, Match: m.Snapshot.Last.Index})
}

func (r *Raft[R]) onAccepted(src string, m Accepted) []R {
	if r.role != leader {
		return nil
	}
	p := r.followers[src]
	p.match = max(p.match, m.Match)
	// An entry of an earlier term may be overwritten even if a majority has it (section 5.4.2 of the paper).
	if index := r.majorityMatch(); index > r.commit && r.log.entry(index).Term == r.ballot.Term {
		return r.commitTo(index)
	}
	return nil
}

func (r *Raft[R]) onRejected(src string, m Rejected) {
	if r.role != leader {
		return
	}
	p := r.followers[src]
	p.sent = max(p.match, m.Commit)
	r.replicate(src)
}

// majorityMatch returns the highest index that a majority has.
func (r *Raft[R]) majorityMatch() int {
	matches := []int{r.log.last().Index}
	for _, p := range r.followers {
		matches = append(matches, p.match)
	}
	slices.Sort(matches)
	return matches[len(matches)-r.majority()]
}
