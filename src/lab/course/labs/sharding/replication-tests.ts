import type { Cluster } from '../../cluster.ts';
import type { LabTest } from '../../lab.ts';
import { type RandomFaultKind, randomFaults } from '../../random-faults.ts';
import { inTurn } from '../cases.ts';
import { admin } from './configuration.ts';
import { CUT_OFF_REPLICAS } from './cut-off-replicas.ts';
import { REPLICATED_POINTS } from './fault-scenarios.ts';
import {
  appends,
  appendToAll,
  CLIENTS,
  CONTROLLER,
  GROUPS,
  gets,
  nodesWith,
  OPERATOR,
  randomChanges,
  randomTransactions,
  readAll,
  recoveryDeadline,
  SINGLE_SERVERS,
  serversOf,
  UNRELIABLE,
} from './scenario.ts';

const USED_SHARDS = [0, 4, 5, 9];
const FAULTS: readonly RandomFaultKind[] = ['crash', 'crash', 'partition', 'one-way', 'hold', 'pause'];
const REPLICATED_STEPS_MAX = 400_000;

function underAllFaults(replicas: 1 | 3): LabTest['run'] {
  return (cluster) => {
    const nodes = [CONTROLLER, ...GROUPS].flatMap((group) => serversOf(group, replicas));
    const durationMs = 2_000 + 500 * cluster.seed;
    const changes = [admin.join('g3'), ...randomChanges(cluster, 2 + cluster.seed, USED_SHARDS)];
    cluster.setNetwork(UNRELIABLE);
    cluster.inject(randomFaults(cluster, { nodes, kinds: FAULTS, durationMs, meanGapMs: 400, meanLengthMs: 400 }));
    cluster.submit(OPERATOR, changes, 400);
    for (const client of CLIENTS) cluster.submit(client, randomTransactions(cluster, client, 20, USED_SHARDS), 50);
    cluster.runFor(durationMs);
    cluster.setNetwork({});
    cluster.stopSubmitting();
    cluster.finish(recoveryDeadline(changes.length));
    for (const request of [readAll(USED_SHARDS), admin.query()])
      cluster.perform('c1', request, recoveryDeadline(changes.length));
  };
}

function crashEachServer(cluster: Cluster): void {
  const servers = [CONTROLLER, 'g1', 'g2'].flatMap((group) => serversOf(group, 3));
  const work = (shard: number): void => {
    const withinMs = recoveryDeadline(shard + 1);
    cluster.perform(OPERATOR, admin.move(shard, 'g2'), withinMs);
    for (const request of [...appends([shard, 4, 5], `${shard}`), appendToAll([0, 4, 5], `${shard}`)])
      cluster.perform('c1', request, withinMs);
  };
  work(0);
  for (const [index, letter] of ['a', 'b', 'c'].entries()) {
    const down = servers.filter((server) => server.endsWith(letter));
    cluster.crash(...down);
    work(index + 1);
    cluster.restart(...down);
  }
  cluster.crash(...servers);
  cluster.restart(...servers);
  for (const request of [admin.query(), readAll([0, 4, 5]), ...gets([0, 1, 2, 3, 4, 5])])
    cluster.perform('c2', request, recoveryDeadline(4));
}

export const replicationTests: readonly LabTest[] = [
  {
    name: 'all-faults',
    description: 'Transactions and changes, with random crashes, pauses, partitions and an unreliable network.',
    points: 4,
    seeds: 6,
    nodes: SINGLE_SERVERS,
    run: underAllFaults(1),
  },
  {
    name: 'replicated-groups',
    description:
      'The controller and the groups have three servers. Each is down in turn, all restart at once, and clients use one that is cut off. Has fault points.',
    points: 4,
    stepsMax: REPLICATED_STEPS_MAX,
    nodes: nodesWith(3, ['g1', 'g2']),
    faultPoints: REPLICATED_POINTS,
    ...inTurn([crashEachServer, ...CUT_OFF_REPLICAS]),
  },
  {
    name: 'replicated-all-faults',
    description: 'Like `all-faults`, with three servers in the controller and in each group.',
    points: 3,
    seeds: 2,
    stepsMax: REPLICATED_STEPS_MAX,
    nodes: nodesWith(3),
    run: underAllFaults(3),
  },
];
