package main

func (r *Raft[R]) resetElectionTimer() {
	r.node.SetRandomTimer(electionTimer, minElectionTimeout, maxElectionTimeout)
}

func (r *Raft[R]) becomeFollower() {
	if r.role == leader {
		r.node.CancelTimer(heartbeatTimer)
		r.resetElectionTimer()
	}
	r.role, r.votes, r.followers = follower, nil, nil
}

func (r *Raft[R]) campaign() {
	r.setBallot(Ballot{Term: r.ballot.Term + 1, VotedFor: r.node.ID})
	r.role, r.votes = candidate, map[string]bool{r.node.ID: true}
	for _, peer := range r.peers {
		r.node.Send(peer, RequestVote{Term: r.ballot.Term, Last: r.log.last()})
	}
	r.resetElectionTimer()
}

func (r *Raft[R]) onRequestVote(src string, m RequestVote) {
	if r.ballot.VotedFor == "" && m.Last.atLeast(r.log.last()) {
		r.setBallot(Ballot{Term: m.Term, VotedFor: src})
		r.node.Send(src, VoteGranted{Term: m.Term})
		r.resetElectionTimer()
	}
}

func (r *Raft[R]) onVoteGranted(src string) {
	if r.role != candidate {
		return
	}
	r.votes[src] = true
	if len(r.votes) >= r.majority() {
		r.becomeLeader()
	}
}

func (r *Raft[R]) becomeLeader() {
	r.role, r.votes, r.followers = leader, nil, map[string]*progress{}
	for _, peer := range r.peers {
		r.followers[peer] = &progress{sent: r.log.last().Index}
	}
	r.node.CancelTimer(electionTimer)
	// Inherited entries commit only together with one of this term.
	r.appendCommand(nil)
}
