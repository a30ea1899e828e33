/** The tests that look for unforeseen mistakes: random faults, and model checking. */
import type { NodeId } from '../../../../kernel/address.ts';
import type { SearchOptions } from '../../cluster.ts';
import { kv } from '../../key-value.ts';
import type { LabTest } from '../../lab.ts';
import { randomFaults } from '../../random-faults.ts';
import { appendWithLateMessages } from './recovery.ts';
import {
  CLIENTS,
  FIVE,
  nodesWith,
  perform,
  ROUND_TRIP_MS,
  readThroughEach,
  recover,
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

/** Lets a search deliver messages and fire timers only among these nodes, so that it gets deeper. */
function among(...nodes: readonly NodeId[]): Pick<SearchOptions, 'delivers' | 'timersAt'> {
  return { timersAt: nodes, delivers: (from, to) => nodes.includes(from) && nodes.includes(to) };
}

export const explorationTests: readonly LabTest[] = [
  {
    name: 'all-faults-three',
    description: 'Three servers crash, pause and are partitioned at random, on a network with all faults.',
    points: 6,
    seeds: 10,
    nodes: nodesWith(THREE),
    run: underRandomFaults(THREE),
  },
  {
    name: 'all-faults-five',
    description: 'The same with five servers.',
    points: 6,
    seeds: 6,
    nodes: nodesWith(FIVE),
    run: underRandomFaults(FIVE),
  },
  {
    name: 'search-two-writers',
    description: 'Model checks two clients that append and read, with up to 3 timeouts, 1 duplicate and 1 crash.',
    points: 4,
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
    points: 4,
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
    points: 4,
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
];
