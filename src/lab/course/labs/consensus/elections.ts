/**
 * The tests that run an election step by step. All links are cut and all timers held, so that a server acts only when the
 * test lets it. Pre-vote, check-quorum and leader stickiness then no longer hide a lost vote.
 */
import type { NodeId } from '../../../../kernel/address.ts';
import { deliver, reboot, runUntilPersisted, sentBy } from '../../adversary.ts';
import type { Cluster, ObservedMessage } from '../../cluster.ts';
import { kv } from '../../key-value.ts';
import type { LabTest } from '../../lab.ts';
import { caseOf } from '../cases.ts';
import { READER, restartTwice, writeUntilCheckpoint } from './handover.ts';
import {
  CLIENTS,
  ELECTION_MS,
  HEARTBEAT_MS,
  MANY_WRITES_STEPS_MAX,
  nodesWith,
  REPLY_WITHIN_MS,
  ROUND_TRIP_MS,
  recover,
  runUntilSent,
  THREE,
  trioFrom,
  WRITERS,
  warmUp,
} from './steps.ts';

/** Cuts all links except those within `group`. */
function connectOnly(cluster: Cluster, ...group: readonly NodeId[]): void {
  cluster.heal();
  cluster.partition(group, ...[...THREE, ...CLIENTS].filter((node) => !group.includes(node)).map((node) => [node]));
}

/** Lets a server's timers run until it sends to `peer`. Returns what it has sent to that peer. */
function timeOut(cluster: Cluster, server: NodeId, peer: NodeId): ObservedMessage[] {
  const before = cluster.messages.length;
  cluster.releaseTimers(server);
  runUntilSent(cluster, sentBy([server], [peer]));
  cluster.holdTimers(server);
  cluster.runFor(ROUND_TRIP_MS);
  return cluster.messages.slice(before).filter(sentBy([server], [peer]));
}

/**
 * Lets a server time out, and returns its request for a vote, undelivered. A server that asks without writing to its
 * disk is taken to hold a pre-vote, which the voter answers first.
 */
function campaign(
  cluster: Cluster,
  candidate: NodeId,
  voter: NodeId,
): { request: ObservedMessage[]; hasPreVote: boolean } {
  const bytes = cluster.diskBytes(candidate);
  const first = timeOut(cluster, candidate, voter);
  if (cluster.diskBytes(candidate) !== bytes) return { request: first, hasPreVote: false };
  const answers = deliver(cluster, first).filter(sentBy([voter], [candidate]));
  return { request: deliver(cluster, answers).filter(sentBy([candidate], [voter])), hasPreVote: true };
}

/** Gives a client's write time to finish with two servers, of which only the first may time out. */
function tryWrite(cluster: Cluster, client: NodeId, value: string, leader: NodeId, follower: NodeId): void {
  connectOnly(cluster, client, leader, follower);
  cluster.releaseTimers(leader);
  cluster.begin(client, kv.append('x', value));
  cluster.runUntil(() => !cluster.isBusy(client), ELECTION_MS);
  cluster.holdTimers(leader);
  connectOnly(cluster);
}

interface VoteCase {
  /** What the voter lacks: the entries of a snapshot, only the news that its own last entry is committed, or nothing. */
  readonly lacks: 'entries' | 'commit' | 'nothing';
  /** After its vote, the voter sends the new leader this many answers, or goes on until it writes to its disk. */
  readonly answers: number | 'until it persists';
  readonly restarts: boolean;
}

const VOTE_CASES: readonly VoteCase[] = [
  { lacks: 'nothing', answers: 0, restarts: true },
  { lacks: 'entries', answers: 1, restarts: false },
  { lacks: 'entries', answers: 'until it persists', restarts: true },
  { lacks: 'entries', answers: 'until it persists', restarts: false },
  { lacks: 'entries', answers: 1, restarts: true },
  { lacks: 'commit', answers: 1, restarts: true },
];

/**
 * Two servers campaign for the same term. The voter elects the first, and hears from it as the leader, or even installs
 * its snapshot. It has no entry of that term yet, so only the memory of its vote keeps it from electing the second too.
 */
function twoCandidates(cluster: Cluster): void {
  const { lacks, answers, restarts } = caseOf(cluster, VOTE_CASES).chosen;
  const [first, second, voter] = trioFrom(cluster, warmUp(cluster, THREE));
  if (lacks === 'entries') cluster.crash(voter);
  if (lacks !== 'nothing') writeUntilCheckpoint(cluster, first, lacks === 'entries' ? WRITERS : [READER]);
  cluster.crash(voter);
  cluster.finish(REPLY_WITHIN_MS);
  cluster.runFor(HEARTBEAT_MS);
  cluster.crash(first, second);
  cluster.runFor(ROUND_TRIP_MS);
  connectOnly(cluster);
  cluster.holdTimers(...THREE);
  cluster.restart(...THREE);

  const rival = campaign(cluster, second, voter);
  // After a timeout, a voter no longer ignores candidates for its leader's sake. With a pre-vote, it keeps its term.
  const forgetLeader = (): void => {
    if (rival.hasPreVote) timeOut(cluster, voter, first);
  };
  const vote = deliver(cluster, campaign(cluster, first, voter).request).filter(sentBy([voter], [first]));
  forgetLeader();
  if (answers !== 0) connectOnly(cluster, first, voter);
  deliver(cluster, vote);
  cluster.releaseTimers(first);
  if (answers === 'until it persists') runUntilPersisted(cluster, voter, ELECTION_MS);
  else if (answers > 0) runUntilSent(cluster, sentBy([voter], [first]));
  cluster.holdTimers(first);
  connectOnly(cluster);
  cluster.runFor(ROUND_TRIP_MS);

  if (restarts) restartTwice(cluster, voter);
  forgetLeader();
  connectOnly(cluster, second, voter);
  deliver(cluster, rival.request);
  tryWrite(cluster, READER, 'second;', second, voter);
  tryWrite(cluster, 'c1', 'first;', first, voter);
  recover(cluster, THREE);
}

export const electionTests: readonly LabTest[] = [
  {
    name: 'two-candidates',
    description: 'A server that is behind votes, starts to catch up, may restart, and hears from another candidate.',
    points: 3,
    seeds: 2 * VOTE_CASES.length,
    stepsMax: MANY_WRITES_STEPS_MAX,
    nodes: nodesWith(THREE),
    run: twoCandidates,
  },
];
