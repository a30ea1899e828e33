/** Scripted crashes and partitions, each of which forces a classic mistake of Raft or Paxos to show. */
import type { NodeId } from '../../../../kernel/address.ts';
import { reboot, replay, sentBy } from '../../adversary.ts';
import type { Cluster } from '../../cluster.ts';
import { kv } from '../../key-value.ts';
import type { LabTest } from '../../lab.ts';
import {
  ELECTION_MS,
  isBetweenServers,
  mute,
  nodesWith,
  perform,
  proposerOf,
  REPLY_WITHIN_MS,
  ROUND_TRIP_MS,
  readThroughEach,
  recover,
  restartBehind,
  rotated,
  runUntilProposed,
  runUntilSent,
  THREE,
  type Trio,
  trioFrom,
  warmUp,
} from './steps.ts';

/** Longer than the writes that overtake the late messages take. */
const LATE_MS = 3_000;

/** Has c1 append a value. The messages that first carry it between servers take `latencyMs`, and retries overtake them. */
export function appendWithLateMessages(cluster: Cluster, latencyMs: number): void {
  cluster.begin('c1', kv.append('x', 'late;'));
  runUntilSent(cluster, ({ from }) => from === 'c1');
  cluster.setNetwork({ latency: { minMs: latencyMs, meanMs: latencyMs, maxMs: latencyMs } });
  runUntilSent(cluster, (message) => isBetweenServers(message) && message.json.includes('late;'), ROUND_TRIP_MS);
  cluster.setNetwork({});
  cluster.finish(REPLY_WITHIN_MS);
}

/** Crashes a voter after one of its first messages, and lets a third server ask for its vote before it times out. */
function restartDuringElection(cluster: Cluster): void {
  const [third, ...pair] = rotated(THREE, cluster.seed) as readonly NodeId[] as Trio;
  cluster.crash(third);
  cluster.begin('c1', kv.append('x', 'first;'));
  const candidate = runUntilSent(cluster, isBetweenServers)?.from ?? pair[0];
  const voter = candidate === pair[0] ? pair[1] : pair[0];
  // The vote may follow a forwarded request or a pre-vote.
  for (let count = Math.ceil(cluster.seed / THREE.length); count > 0; count -= 1)
    runUntilSent(cluster, ({ from, to }) => from === voter && to === candidate);
  cluster.crash(voter);
  cluster.runFor(ROUND_TRIP_MS);

  cluster.isolate(candidate, 'c1');
  cluster.begin('c2', kv.append('x', 'second;'));
  restartBehind(cluster, third, voter);
  cluster.finish(REPLY_WITHIN_MS, ['c2']);

  cluster.heal();
  cluster.crash(third);
  reboot(cluster, voter);
  cluster.finish(REPLY_WITHIN_MS);
  recover(cluster, THREE);
}

/** Figure 8 of the Raft paper with three servers. In Paxos, one slot gets two values under three ballots. */
function competingWrites(cluster: Cluster): void {
  const [first, ...others] = trioFrom(cluster, warmUp(cluster, THREE));
  cluster.isolate(first, 'c1');
  cluster.begin('c1', kv.append('x', 'first;'));
  cluster.runFor(ELECTION_MS);

  cluster.partition([others[0]], [others[1]]);
  cluster.begin('c2', kv.append('x', 'second;'));
  runUntilProposed(cluster, 'second;');
  cluster.runFor(ROUND_TRIP_MS);
  const second = proposerOf(cluster, 'second;', others);
  const third = second === others[0] ? others[1] : others[0];

  // The first write reaches a majority. No client can add an entry of the current term after it.
  cluster.crash(second);
  cluster.heal();
  cluster.isolate('c2');
  mute(cluster, 'c1');
  cluster.runUntil(() => !cluster.isBusy('c1'), 2 * ELECTION_MS);
  // Some solutions reply only to a retry.
  cluster.heal();
  cluster.isolate(first, 'c1');
  cluster.isolate('c2');
  cluster.runUntil(() => !cluster.isBusy('c1'), ELECTION_MS / 2);

  cluster.crash(first, third);
  cluster.begin('c3', kv.get('x'));
  restartBehind(cluster, second, third);
  cluster.finish(REPLY_WITHIN_MS, ['c3']);
  recover(cluster, THREE);
  readThroughEach(cluster, THREE);
}

export const recoveryTests: readonly LabTest[] = [
  {
    name: 'restart-all',
    description: 'All servers crash just after a reply, three times. Each time, a different two restart first.',
    points: 4,
    seeds: 2,
    nodes: nodesWith(THREE),
    run(cluster) {
      for (const absent of rotated(THREE, cluster.seed)) {
        perform(cluster, 'c1', kv.append('x', `before-${absent};`));
        cluster.crash(...THREE);
        cluster.runFor(ROUND_TRIP_MS);
        cluster.restart(...THREE.filter((server) => server !== absent));
        perform(cluster, 'c2', kv.get('x'));
        cluster.restart(absent);
      }
      recover(cluster, THREE);
    },
  },
  {
    name: 'restart-during-election',
    description: 'A server restarts after one of its first messages, and then hears from two competing servers.',
    points: 4,
    seeds: 9,
    nodes: nodesWith(THREE),
    run: restartDuringElection,
  },
  {
    name: 'restart-after-takeover',
    description: 'Two servers write without the third. One of them restarts, and hears only from that third server.',
    points: 4,
    seeds: 2,
    nodes: nodesWith(THREE),
    run(cluster) {
      const [deposed, restarted, absent] = trioFrom(cluster, warmUp(cluster, THREE));
      cluster.isolate(deposed, 'c1');
      cluster.begin('c1', kv.append('x', 'old;'));
      runUntilProposed(cluster, 'old;');
      // A leader that checks for a quorum would step down.
      cluster.holdTimers(deposed);
      perform(cluster, 'c2', kv.append('x', 'new;'));
      cluster.crash(restarted, absent);
      cluster.runFor(ROUND_TRIP_MS);
      cluster.heal();
      cluster.releaseTimers(deposed);
      restartBehind(cluster, deposed, restarted);
      // A leader that pipelines sends its entries only once.
      if (cluster.seed === 2) replay(cluster, sentBy([deposed], [restarted]));
      cluster.finish(REPLY_WITHIN_MS);
      recover(cluster, THREE);
    },
  },
  {
    name: 'stale-server',
    description: 'A server misses a write while it collects three that cannot finish. It is the first to restart.',
    points: 4,
    seeds: 4,
    nodes: nodesWith(THREE),
    run(cluster) {
      const leader = warmUp(cluster, THREE);
      const [stale, current] = trioFrom(cluster, cluster.seed <= 2 ? leader : trioFrom(cluster, leader)[1]);
      const stranded = ['c1', 'c2', 'c3'];
      cluster.isolate(stale, ...stranded);
      for (const client of stranded) cluster.submit(client, [kv.append('x', `${client};`)]);
      perform(cluster, 'c4', kv.append('x', 'missed;'));
      cluster.crash(...THREE);
      cluster.heal();
      // Alone, the stale server raises its term or ballot above the others'.
      cluster.restart(stale);
      cluster.runFor(ELECTION_MS);
      restartBehind(cluster, stale, current);
      cluster.finish(REPLY_WITHIN_MS);
      recover(cluster, THREE);
      readThroughEach(cluster, THREE);
    },
  },
  {
    name: 'competing-writes',
    description: 'Two writes each reach one server. The older one spreads, and then the server with the other returns.',
    points: 4,
    seeds: 3,
    nodes: nodesWith(THREE),
    run: competingWrites,
  },
  {
    name: 'lost-proposal',
    description: 'The messages for one write are lost, those for the next arrive, and their sender crashes.',
    points: 3,
    seeds: 2,
    nodes: nodesWith(THREE),
    run(cluster) {
      perform(cluster, 'c2', kv.get('x'));
      const leader = warmUp(cluster, THREE);
      cluster.isolate(leader, 'c1');
      cluster.begin('c1', kv.append('x', 'lost;'));
      runUntilProposed(cluster, 'lost;');
      cluster.heal();
      cluster.isolate('c1');
      cluster.begin('c2', kv.append('x', 'next;'));
      runUntilProposed(cluster, 'next;');
      cluster.runFor(ROUND_TRIP_MS);
      cluster.crash(leader);
      cluster.finish(REPLY_WITHIN_MS, ['c2']);
      perform(cluster, 'c3', kv.get('x'));
      recover(cluster, THREE);
    },
  },
  {
    name: 'late-messages',
    description: 'Messages between servers arrive after several later writes, just before their receiver restarts.',
    points: 3,
    seeds: 2,
    nodes: nodesWith(THREE),
    run(cluster) {
      const [leader, follower, absent] = trioFrom(cluster, warmUp(cluster, THREE));
      cluster.crash(absent);
      perform(cluster, 'c1', kv.get('x'));
      const arrivalMs = cluster.nowMs + LATE_MS;
      appendWithLateMessages(cluster, LATE_MS);
      for (const value of ['a;', 'b;']) perform(cluster, 'c1', kv.append('x', value));
      // The leader must not get the chance to repair what the late message does.
      cluster.runFor(Math.max(0, arrivalMs - ROUND_TRIP_MS - cluster.nowMs));
      cluster.crash(leader);
      cluster.runFor(4 * ROUND_TRIP_MS);
      reboot(cluster, follower, absent);
      perform(cluster, 'c2', kv.get('x'));
      recover(cluster, THREE);
    },
  },
];
