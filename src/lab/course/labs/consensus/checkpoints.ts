/** The tests that restart a server at the rare moments at which it rewrites its disk. */
import { runUntilPersisted, sentBy } from '../../adversary.ts';
import type { Cluster } from '../../cluster.ts';
import { kv } from '../../key-value.ts';
import type { LabTest } from '../../lab.ts';
import { caseOf } from '../cases.ts';
import { catchUpBySnapshot, handOver, READER, restartTwice, strand, writeUntilCheckpoint } from './handover.ts';
import {
  busiestOf,
  CLIENTS,
  ELECTION_MS,
  HEARTBEAT_MS,
  MANY_WRITES_STEPS_MAX,
  nodesWith,
  perform,
  proposerOf,
  REPLY_WITHIN_MS,
  ROUND_TRIP_MS,
  readThroughEach,
  recover,
  restartBehind,
  runUntilSent,
  THREE,
  trioFrom,
  WRITERS,
  warmUp,
  warmUpAll,
} from './steps.ts';

/** Two servers write without a deposed leader. One of them restarts after a checkpoint, and hears only from that leader. */
function restartAfterCheckpoint(
  cluster: Cluster,
  role: 'leader' | 'follower',
  when: 'at once' | 'when idle',
  writers = WRITERS,
): void {
  const [deposed, ...pair] = trioFrom(cluster, warmUp(cluster, THREE));
  strand(cluster, [deposed], 'c1');
  for (const client of WRITERS) perform(cluster, client, kv.append('y', `${client};`));
  const leader = proposerOf(cluster, 'c4;', pair);
  const [pivot, other] = (pair[0] === leader) === (role === 'leader') ? pair : [pair[1], pair[0]];
  writeUntilCheckpoint(cluster, pivot, writers);
  if (when === 'at once') cluster.crash(pivot);
  else cluster.finish(REPLY_WITHIN_MS, WRITERS);
  cluster.runFor(ROUND_TRIP_MS);
  handOver(cluster, { pivot, leaving: [other], returning: [deposed], stranded: 'c3', faults: ['restart'] });
}

function restartAfterInstalling(cluster: Cluster): void {
  handOver(cluster, { ...catchUpBySnapshot(cluster), stranded: 'c3', faults: ['restart'] });
}

/** A deposed leader's last entries are replaced by fewer, of which one is acknowledged. Then it restarts. */
function restartAfterOverwriting(cluster: Cluster): void {
  const [pivot, ...pair] = trioFrom(cluster, warmUpAll(cluster, THREE));
  cluster.isolate(pivot, ...CLIENTS);
  for (const client of CLIENTS) cluster.begin(client, kv.append('x', `${client};`));
  cluster.runFor(ELECTION_MS);
  const leader = busiestOf(cluster, pair);
  const other = leader === pair[0] ? pair[1] : pair[0];
  cluster.crash(other);
  cluster.heal();
  cluster.isolate(pivot, leader, 'c3');
  cluster.finish(REPLY_WITHIN_MS, ['c3']);
  handOver(cluster, { pivot, leaving: [leader], returning: [other], stranded: 'c3', faults: ['restart'] });
}

const RESTARTS: readonly LabTest['run'][] = [
  (cluster) => restartAfterCheckpoint(cluster, 'follower', 'at once'),
  (cluster) => restartAfterCheckpoint(cluster, 'leader', 'when idle'),
  restartAfterInstalling,
  restartAfterOverwriting,
  (cluster) => restartAfterCheckpoint(cluster, 'follower', 'when idle'),
  // With one writer, no entry follows the snapshot.
  (cluster) => restartAfterCheckpoint(cluster, 'leader', 'at once', [READER]),
];

interface VoteCase {
  /** What the voter lacks: the entries of a snapshot, or only the news that its own last entry is committed. */
  readonly lacks: 'entries' | 'commit';
  /** Number of messages that the voter sends to the first candidate. With a pre-vote, its vote is the second. */
  readonly messages: number;
  /** Whether the voter then goes on until it writes to its disk. */
  readonly persists: boolean;
  readonly restarts: boolean;
}

const VOTE_CASES: readonly VoteCase[] = [
  { lacks: 'entries', messages: 2, persists: false, restarts: false },
  { lacks: 'entries', messages: 2, persists: true, restarts: true },
  { lacks: 'entries', messages: 2, persists: true, restarts: false },
  { lacks: 'entries', messages: 3, persists: false, restarts: false },
  { lacks: 'entries', messages: 2, persists: false, restarts: true },
  { lacks: 'commit', messages: 2, persists: false, restarts: true },
];

/**
 * A voter that is behind elects one candidate, and hears from it as the leader, or even installs its snapshot. It
 * has no entry of that term yet, so only the memory of its vote keeps it from electing a second candidate too.
 */
function twoCandidates(cluster: Cluster): void {
  const { lacks, messages, persists, restarts } = caseOf(cluster, VOTE_CASES).chosen;
  const [first, second, voter] = trioFrom(cluster, warmUp(cluster, THREE));
  if (lacks === 'entries') cluster.crash(voter);
  writeUntilCheckpoint(cluster, first, lacks === 'entries' ? WRITERS : [READER]);
  cluster.crash(voter);
  cluster.finish(REPLY_WITHIN_MS);
  cluster.runFor(HEARTBEAT_MS);
  cluster.crash(first, second);
  restartBehind(cluster, first, voter);
  for (let count = 0; count < messages; count += 1) runUntilSent(cluster, sentBy([voter], [first]));
  if (persists) runUntilPersisted(cluster, voter, REPLY_WITHIN_MS / 2);

  cluster.cut([[voter, first]]);
  cluster.partition([first, 'c1'], [second, READER]);
  cluster.begin('c1', kv.append('x', 'first;'));
  if (restarts) {
    cluster.isolate(first, 'c1');
    restartTwice(cluster, voter);
    cluster.crash(voter);
    restartBehind(cluster, second, voter);
  } else {
    // The first leader's heartbeats keep the voter from starting an election of its own.
    cluster.restart(second);
    runUntilSent(cluster, sentBy([second], [voter]));
    cluster.isolate(first, 'c1');
  }
  perform(cluster, READER, kv.append('x', 'second;'));

  cluster.heal();
  cluster.crash(second);
  cluster.finish(REPLY_WITHIN_MS);
  recover(cluster, THREE);
}

export const checkpointTests: readonly LabTest[] = [
  {
    name: 'restart-after-checkpoint',
    description:
      'A server restarts after it has taken or installed a snapshot, or replaced entries. Its disk is then the only copy.',
    points: 3,
    seeds: 2 * RESTARTS.length,
    stepsMax: MANY_WRITES_STEPS_MAX,
    nodes: nodesWith(THREE),
    run(cluster) {
      caseOf(cluster, RESTARTS).chosen(cluster);
      recover(cluster, THREE);
      // Later rounds save the time.
      if (cluster.seed <= RESTARTS.length) readThroughEach(cluster, THREE);
    },
  },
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
