/** The tests that look for unforeseen mistakes: random faults, and model checking. */
import type { NodeId } from '../../../../kernel/address.ts';
import { reboot, replay, sampleMessages, sentBy } from '../../adversary.ts';
import type { Cluster, SearchOptions } from '../../cluster.ts';
import { kv, randomRequests } from '../../key-value.ts';
import type { LabTest } from '../../lab.ts';
import { randomFaults } from '../../random-faults.ts';
import { FIVE_SERVER_POINTS, THREE_SERVER_POINTS } from './fault-scenarios.ts';
import { catchUpBySnapshot, handOver, type PivotFault, replayVotes, strand, writeUntilCheckpoint } from './handover.ts';
import { appendWithLateMessages } from './recovery.ts';
import {
  CLIENTS,
  FIVE,
  KEYS,
  MANY_WRITES_STEPS_MAX,
  nodesWith,
  perform,
  REPLY_WITHIN_MS,
  ROUND_TRIP_MS,
  readThroughEach,
  recover,
  runUntilSent,
  submitRandom,
  THREE,
  trioFrom,
  warmUp,
} from './steps.ts';

const FAULTY = { loss: 0.1, duplication: 0.1, latency: { minMs: 1, meanMs: 15, maxMs: 300 } };
const AN_HOUR_MS = 3_600_000;
const SEARCH_BUDGET = { states: 2_000, walks: 60, depth: 50 };

function underRandomFaults(servers: readonly NodeId[]): LabTest['run'] {
  return (cluster) => {
    const durationMs = 3_000 + 500 * cluster.seed;
    warmUp(cluster, servers);
    cluster.setNetwork(FAULTY);
    const everyone = [...servers, ...CLIENTS];
    // Clients still reach both sides of a partition between servers, so the logs diverge.
    cluster.inject([
      ...randomFaults(cluster, { nodes: servers, kinds: ['partition'], durationMs, meanGapMs: 700 }),
      ...randomFaults(cluster, { nodes: servers, kinds: ['crash', 'crash', 'pause'], durationMs, meanGapMs: 400 }),
      ...randomFaults(cluster, {
        nodes: everyone,
        kinds: ['partition', 'one-way', 'hold'],
        durationMs,
        meanGapMs: 800,
      }),
    ]);
    submitRandom(cluster, 4 + 2 * cluster.seed, 100);
    cluster.runFor(durationMs);
    cluster.stopSubmitting();
    recover(cluster, servers);
    readThroughEach(cluster, servers);
  };
}

const PIVOT_FAULTS: readonly (readonly PivotFault[])[] = [
  [],
  ['restart'],
  ['replay'],
  ['replay'],
  ['restart', 'replay'],
  ['replay', 'restart'],
];
const HANDOVERS = 6;

/** Hands the store from one bare majority to the next, with a random choice of the faults of the scripted tests. */
function changeMajorities(cluster: Cluster, servers: readonly NodeId[]): void {
  const { random } = cluster;
  let majority = random.shuffle([...servers]);
  let returning = majority.splice(0, Math.floor(servers.length / 2));
  let stranded = 'c1';
  warmUp(cluster, servers);
  strand(cluster, returning, stranded);
  for (let round = 0; round < HANDOVERS; round += 1) {
    const cutAtMs = cluster.nowMs;
    const [pivot, ...leaving] = random.shuffle(majority) as [NodeId, ...NodeId[]];
    const writers = CLIENTS.filter((client) => client !== stranded);
    if (random.chance(0.3)) {
      const candidate = random.pick(returning);
      reboot(cluster, candidate);
      runUntilSent(cluster, sentBy([candidate], servers));
      replayVotes(cluster, candidate, cutAtMs);
    }
    for (const client of writers) cluster.submit(client, randomRequests(cluster, client, 2, KEYS));
    cluster.runFor(random.between(0, 2 * ROUND_TRIP_MS));
    replay(cluster, ({ from, to }) => writers.includes(to) || (writers.includes(from) && majority.includes(to)));
    if (random.chance(0.4)) writeUntilCheckpoint(cluster, pivot, writers);
    if (random.chance(0.7)) cluster.finish(REPLY_WITHIN_MS, writers);
    cluster.stopSubmitting();

    stranded = stranded === 'c1' ? 'c3' : 'c1';
    handOver(cluster, { pivot, leaving, returning, stranded, faults: random.pick(PIVOT_FAULTS) });
    majority = [pivot, ...returning];
    returning = leaving;
  }
  recover(cluster, servers);
  readThroughEach(cluster, servers);
}

/** Lets a search deliver messages and fire timers only among these nodes, so that it gets deeper. */
function among(...nodes: readonly NodeId[]): Pick<SearchOptions, 'delivers' | 'timersAt'> {
  return { timersAt: nodes, delivers: (from, to) => nodes.includes(from) && nodes.includes(to) };
}

export const explorationTests: readonly LabTest[] = [
  {
    name: 'all-faults-three',
    description: 'Three servers crash, pause and are partitioned at random, on a network with all faults.',
    points: 4,
    seeds: 10,
    nodes: nodesWith(THREE),
    run: underRandomFaults(THREE),
  },
  {
    name: 'all-faults-five',
    description: 'The same with five servers. Has fault points.',
    points: 4,
    seeds: 6,
    nodes: nodesWith(FIVE),
    run: underRandomFaults(FIVE),
    faultPoints: FIVE_SERVER_POINTS,
  },
  {
    name: 'changing-majorities',
    description:
      'Bare majorities take turns. The one server that two of them share restarts, or gets old messages, at random. Has fault points.',
    points: 3,
    seeds: 4,
    stepsMax: MANY_WRITES_STEPS_MAX,
    nodes: nodesWith(THREE),
    run: (cluster) => changeMajorities(cluster, THREE),
    faultPoints: THREE_SERVER_POINTS,
  },
  {
    name: 'search-two-writers',
    description: 'Model checks two clients that append and read, with up to 3 timeouts, 1 duplicate and 1 crash.',
    points: 3,
    nodes: nodesWith(THREE),
    run(cluster) {
      perform(cluster, 'c2', kv.get('x'));
      warmUp(cluster, THREE);
      const requests = { c1: [kv.append('x', 'a;'), kv.get('x')], c2: [kv.append('x', 'b;'), kv.get('x')] };
      cluster.search({ requests, timers: 3, duplicates: 1, crashes: 1, crashing: THREE, ...SEARCH_BUDGET });
    },
  },
  {
    name: 'search-takeover',
    description: 'Model checks reads and writes after two servers have written without the third.',
    points: 3,
    nodes: nodesWith(THREE),
    run(cluster) {
      const [deposed, other] = trioFrom(cluster, warmUp(cluster, THREE));
      cluster.isolate(deposed);
      perform(cluster, 'c2', kv.append('x', 'new;'));
      const requests = { c1: [kv.get('x'), kv.append('x', 'a;')] };
      const faults = { timers: 3, crashes: 1, crashing: [other] };
      cluster.search({ requests, ...faults, ...among(deposed, other, 'c1'), ...SEARCH_BUDGET });
      recover(cluster, THREE);
    },
  },
  {
    name: 'search-restart',
    description: 'Model checks a server that missed writes and one that restarted, with old messages in flight.',
    points: 3,
    nodes: nodesWith(THREE),
    run(cluster) {
      const [, current, stale] = trioFrom(cluster, warmUp(cluster, THREE));
      cluster.crash(stale);
      appendWithLateMessages(cluster, AN_HOUR_MS);
      perform(cluster, 'c1', kv.append('x', 'a;'));
      cluster.crash(...THREE);
      cluster.runFor(ROUND_TRIP_MS);
      cluster.restart(current, stale);
      const requests = { c2: [kv.get('x'), kv.append('x', 'b;')] };
      cluster.search({ requests, timers: 4, restarts: false, ...among(...THREE, 'c2'), ...SEARCH_BUDGET });
      recover(cluster, THREE);
    },
  },
  {
    name: 'search-old-messages',
    description:
      'Model checks a server that has caught up by a snapshot and a deposed leader, with their old messages.',
    points: 3,
    stepsMax: MANY_WRITES_STEPS_MAX,
    nodes: nodesWith(THREE),
    run(cluster) {
      const { pivot, leaving } = catchUpBySnapshot(cluster);
      cluster.crash(...leaving);
      cluster.runFor(ROUND_TRIP_MS);
      const old = cluster.messages.filter(sentBy(leaving, [pivot]));
      cluster.redeliver(sampleMessages(old), AN_HOUR_MS);
      cluster.search({
        requests: { c2: [kv.get('x')] },
        timers: 3,
        timersAt: [pivot, 'c2'],
        crashes: 1,
        crashing: [pivot],
        delivers: (from, to) => to !== 'c1' && from !== 'c1' && !leaving.includes(to),
        ...SEARCH_BUDGET,
        states: 1_000,
        walks: 150,
      });
      recover(cluster, THREE);
    },
  },
];
