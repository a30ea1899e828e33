/**
 * Raft with the extensions of Ongaro's dissertation, "Consensus: Bridging Theory and Practice" (2014): pre-vote, followers
 * that ignore candidates while they have a leader, check-quorum and pipelining. Each hides some mistakes from simple tests.
 */
import { type Handlers, type Node, serve } from './coterie.ts';
import { Raft, type RaftMessage, type RaftRecord, type RaftState, startRaft } from './raft.ts';
import { type Call, type Config, client, machine, type Store } from './store.ts';

type State = RaftState<Store, Call> & {
  /** Null unless this server holds a pre-vote. */
  preVotes: string[] | null;
  /** Whether a leader has been heard within the shortest election timeout. */
  hasLeader: boolean;
  /** The followers that have answered since the last check for a quorum. */
  heard: string[];
};
type PreVote = { type: 'pre-vote'; term: number; lastIndex: number; lastTerm: number };
type Message = Call | RaftMessage<Store, Call> | PreVote | { type: 'pre-voted'; term: number };

const TIMEOUT_MS = 300;

const raftOf = (node: Node<Config>, state: State) => new Raft(node, node.config.servers, machine, state);
const isMajority = (node: Node<Config>, others: string[]) => 2 * (others.length + 1) > node.config.servers.length;
const lastEntry = ({ base, log }: State) => ({
  lastIndex: base.index + log.length,
  lastTerm: (log.at(-1) ?? base).term,
});

function startPreVote(node: Node<Config>, state: State) {
  Object.assign(state, { preVotes: [], votes: null, hasLeader: false });
  for (const peer of node.config.servers.filter((server) => server !== node.id))
    node.send(peer, { type: 'pre-vote', term: state.term + 1, ...lastEntry(state) });
  node.setTimer('raft-election', TIMEOUT_MS, 2 * TIMEOUT_MS);
}

function onPreVote(node: Node<Config>, state: State, src: string, { term, lastIndex, lastTerm }: PreVote) {
  const own = lastEntry(state);
  if (lastTerm < own.lastTerm || (lastTerm === own.lastTerm && lastIndex < own.lastIndex)) return;
  // A rejection tells a candidate that is behind of the current term.
  if (term > state.term) node.send(src, { type: 'pre-voted', term });
  else node.send(src, { type: 'raft-appended', term: state.term, ok: false, index: 0 });
}

function onPreVoted(node: Node<Config>, state: State, src: string, term: number) {
  if (state.preVotes === null || term !== state.term + 1 || state.preVotes.includes(src)) return;
  state.preVotes.push(src);
  if (!isMajority(node, state.preVotes)) return;
  state.preVotes = null;
  raftOf(node, state).onTimer('raft-election');
}

function onRaftMessage(node: Node<Config>, state: State, src: string, message: RaftMessage<Store, Call>) {
  const raft = raftOf(node, state);
  const wasLeader = raft.isLeader;
  if (message.term > state.term) state.preVotes = null;
  raft.onMessage(src, message);
  if (raft.isLeader && !wasLeader) awaitQuorum(node, state);
  if (message.term !== state.term) return;
  if (message.type === 'raft-appended' && !state.heard.includes(src)) state.heard.push(src);
  if (message.type !== 'raft-append' && message.type !== 'raft-snapshot') return;
  Object.assign(state, { preVotes: null, hasLeader: true });
  node.setTimer('leader-lost', TIMEOUT_MS);
}

function awaitQuorum(node: Node<Config>, state: State) {
  state.heard = [];
  node.setTimer('check-quorum', TIMEOUT_MS);
}

function checkQuorum(node: Node<Config>, state: State) {
  if (state.followers === null) return;
  if (isMajority(node, state.heard)) return awaitQuorum(node, state);
  state.followers = null;
  node.cancelTimer('raft-heartbeat');
  node.setTimer('raft-election', TIMEOUT_MS, 2 * TIMEOUT_MS);
}

/** Assumes that the entries and snapshots which this event has sent will arrive. */
function pipeline(node: Node<Config>, { followers }: State) {
  if (followers === null) return;
  for (const { dest, body } of node.effects.send) {
    if (body.type === 'raft-append') followers[dest].next = body.after + body.entries.length + 1;
    if (body.type === 'raft-snapshot') followers[dest].next = body.snapshot.index + 1;
  }
}

const server: Handlers<Config, State, Message, RaftRecord<Store, Call>> = {
  onStart: (node, records) => ({ ...startRaft(node, machine, records), preVotes: null, hasLeader: false, heard: [] }),

  onMessage(node, state, src, body) {
    const isFromCandidate = body.type === 'pre-vote' || body.type === 'raft-request-vote';
    if (isFromCandidate && (state.hasLeader || state.followers !== null)) return;
    if (body.type === 'call') raftOf(node, state).propose(body);
    else if (body.type === 'pre-vote') onPreVote(node, state, src, body);
    else if (body.type === 'pre-voted') onPreVoted(node, state, src, body.term);
    else onRaftMessage(node, state, src, body);
    pipeline(node, state);
  },

  onTimer(node, state, name) {
    if (name === 'raft-election') startPreVote(node, state);
    else if (name === 'leader-lost') state.hasLeader = false;
    else if (name === 'check-quorum') checkQuorum(node, state);
    else raftOf(node, state).onTimer(name);
    pipeline(node, state);
  },
};

serve({ client, server });
