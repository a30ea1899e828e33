import { linksBetween, oneWay } from '../../../../runtimes/sim/faults.ts';
import type { Cluster } from '../../cluster.ts';
import { kv } from '../../key-value.ts';
import type { LabTest } from '../../lab.ts';
import { caseOf, inTurn, repeated } from '../cases.ts';
import { admin, SHARDS } from './configuration.ts';
import { MIGRATION_POINTS, TRANSACTION_POINTS } from './fault-scenarios.ts';
import { HELD_VOTES } from './former-roles.ts';
import { INTERRUPTED_COMMITS } from './interrupted-commits.ts';
import {
  appends,
  appendToAll,
  bypassesController,
  CLIENTS,
  change,
  changeAndSettle,
  GROUPS,
  gets,
  INTERRUPTIONS,
  interrupt,
  OPERATOR,
  PAIR,
  perform,
  REPLY_WITHIN_MS,
  randomTransactions,
  readAll,
  recoveryDeadline,
  repair,
  runUntilSent,
  SETTLE_MS,
  SINGLE_SERVERS,
} from './scenario.ts';
import { transaction, transactionalKey } from './service.ts';

const { join, leave, move } = admin;
const [LEFT, RIGHT] = [transactionalKey(0), transactionalKey(5)];
/** The slowest network without faults, on which a client that never pauses takes the fewest steps. */
const SLOWEST = { minMs: 5, meanMs: 5, maxMs: 5 };
/** As many requests as a client can complete before the deadlines of two replies and a change. */
const ENDLESS = (2 * REPLY_WITHIN_MS + SETTLE_MS) / (2 * SLOWEST.minMs);

/** Cuts off the client of one transaction, and crashes a group of the next. The seed selects their phases. */
function blockTransactions(cluster: Cluster): void {
  const { chosen: down, round } = caseOf(cluster, ['g1', 'g2']);
  perform(cluster, 'c1', kv.get(LEFT), kv.get(RIGHT));
  cluster.begin('c1', appendToAll(PAIR, 'a'));
  runUntilSent(cluster, cluster.seed, bypassesController);
  cluster.isolate('c1');
  cluster.runFor(50);
  perform(cluster, 'c2', appendToAll(PAIR, 'b'));
  cluster.runFor(SETTLE_MS);
  cluster.begin('c2', appendToAll(PAIR, 'c'));
  runUntilSent(cluster, round, bypassesController);
  cluster.crash(down);
  cluster.runFor(200);
  const others = down === 'g1' ? [6, 7] : [1, 2];
  perform(cluster, 'c3', ...appends(others, 'd'), appendToAll(others, 'e'));
  cluster.restart(down);
  cluster.heal();
  cluster.finish(recoveryDeadline(0));
  perform(cluster, 'c3', readAll(PAIR));
}

function holdMessages(cluster: Cluster): void {
  const heldMs = 4_000;
  perform(cluster, 'c1', readAll(PAIR));
  const share = cluster.seed === 1 ? 1 : 0.5;
  cluster.inject([{ type: 'hold', links: linksBetween(['g1'], ['g2']), share, atMs: 0, forMs: heldMs }]);
  for (const client of CLIENTS.slice(0, cluster.seed)) {
    const requests = [1, 2, 3].map((count) => appendToAll(cluster.random.shuffle([...PAIR]), `${client}.${count};`));
    cluster.submit(client, requests);
  }
  cluster.runFor(heldMs + 100);
  cluster.finish(recoveryDeadline(0));
  perform(cluster, OPERATOR, appendToAll(PAIR, 'a'), readAll(PAIR));
}

export const transactionTests: readonly LabTest[] = [
  {
    name: 'transactions',
    description:
      'One client runs transactions over one, two and three groups. They need only the groups of their keys.',
    points: 4,
    nodes: SINGLE_SERVERS,
    run(cluster) {
      const { get, put, append } = kv;
      perform(cluster, 'c1', transaction(get(LEFT)), appendToAll([0, 1], 'a'), readAll(PAIR));
      perform(cluster, 'c1', transaction(put(RIGHT, 'b'), get(LEFT), append(RIGHT, 'c'), put(LEFT, ''), get(RIGHT)));
      perform(
        cluster,
        'c1',
        get(LEFT),
        append(RIGHT, 'd'),
        transaction(put('ta0', 'e'), append('tb0', 'f'), get('ta0')),
      );
      cluster.runFor(SETTLE_MS);
      const { owners } = changeAndSettle(cluster, join('g3'));
      perform(cluster, 'c1', ...gets(SHARDS));
      for (const unrelated of GROUPS) {
        cluster.isolate('c1', ...GROUPS.filter((group) => group !== unrelated));
        const shards = SHARDS.filter((shard) => owners[shard] !== unrelated);
        perform(cluster, 'c1', appendToAll(shards, unrelated), readAll(shards));
        cluster.runFor(SETTLE_MS);
        cluster.heal();
      }
      perform(cluster, 'c2', readAll(SHARDS));
    },
  },
  {
    name: 'contention',
    description: 'Three clients run random transactions on the same four keys.',
    points: 4,
    seeds: 5,
    nodes: SINGLE_SERVERS,
    run(cluster) {
      const shards = [0, 1, 5, 6];
      cluster.submit('c1', [appendToAll(PAIR, 'a')]);
      cluster.submit('c2', [appendToAll(PAIR.toReversed(), 'b')]);
      for (const client of CLIENTS)
        cluster.submit(client, randomTransactions(cluster, client, 3 * cluster.seed, shards));
      cluster.finish(REPLY_WITHIN_MS);
      perform(cluster, 'c1', readAll(shards));
    },
  },
  {
    name: 'no-starvation',
    description:
      'Three clients write without a pause. A transaction over all their keys, and a leave, still finish in time.',
    points: 3,
    nodes: SINGLE_SERVERS,
    run(cluster) {
      perform(cluster, OPERATOR, readAll(SHARDS));
      cluster.setNetwork({ latency: SLOWEST });
      const keysOfClients = { c1: [0, 5], c2: [6, 1], c3: [5, 1] };
      for (const [client, shards] of Object.entries(keysOfClients)) {
        for (let count = 0; count < ENDLESS; count += 1)
          cluster.begin(client, transaction(...shards.map((shard) => kv.put(transactionalKey(shard), `${count}`))));
      }
      cluster.runFor(50);
      perform(cluster, OPERATOR, readAll([0, 1, 5, 6]), readAll([6, 5, 1, 0]));
      change(cluster, leave('g1'));
      cluster.runFor(SETTLE_MS);
      cluster.crash('g1');
      cluster.stopSubmitting();
      cluster.finish(REPLY_WITHIN_MS);
      perform(cluster, OPERATOR, readAll([0, 1, 5, 6]));
    },
  },
  {
    name: 'interrupted-commit',
    description:
      'After each message of a transaction in turn, the groups are cut apart, and one may crash. Others use its keys. Has fault points.',
    points: 4,
    seeds: 7 * INTERRUPTIONS.length,
    faultPoints: TRANSACTION_POINTS,
    nodes: SINGLE_SERVERS,
    run(cluster) {
      const { chosen: crashing, round } = caseOf(cluster, INTERRUPTIONS);
      for (const client of CLIENTS) perform(cluster, client, kv.get(LEFT), kv.get(RIGHT));
      cluster.begin('c1', appendToAll(PAIR, 'a'));
      runUntilSent(cluster, round, bypassesController);
      interrupt(cluster, crashing);
      cluster.submit('c2', [kv.append(LEFT, 'b'), kv.get(RIGHT)]);
      cluster.submit('c3', [kv.append(RIGHT, 'c'), kv.get(LEFT)]);
      cluster.runFor(200);
      repair(cluster);
      cluster.finish(recoveryDeadline(0));
      perform(cluster, 'c2', readAll(PAIR));
    },
  },
  {
    name: 'blocked-transaction',
    description:
      'A transaction whose client is cut off blocks nobody. One that waits for a group blocks no other shards, and ends whatever clients do meanwhile.',
    points: 4,
    nodes: SINGLE_SERVERS,
    ...inTurn([...Array.from({ length: 8 }, () => blockTransactions), ...INTERRUPTED_COMMITS]),
  },
  {
    name: 'late-votes',
    description:
      'Messages between the groups are held for seconds, and arrive after their transactions have ended or their shards have moved.',
    points: 3,
    nodes: SINGLE_SERVERS,
    ...inTurn([...repeated(4, holdMessages), ...HELD_VOTES]),
  },
  {
    name: 'moving-transaction',
    description:
      'A transaction is stuck in each phase in turn, or its reply is lost, while its groups are replaced by another. Has fault points.',
    points: 4,
    seeds: 7,
    faultPoints: MIGRATION_POINTS,
    nodes: SINGLE_SERVERS,
    run(cluster) {
      perform(cluster, 'c1', kv.append(LEFT, 'a'), kv.append(RIGHT, 'a'));
      const isReplyLost = cluster.seed === 1;
      if (isReplyLost) cluster.cut(oneWay({ from: GROUPS, to: ['c1'] }));
      cluster.begin('c1', appendToAll(PAIR, 'b'));
      if (isReplyLost) {
        cluster.runFor(SETTLE_MS);
        for (const request of [join('g3'), leave('g1'), leave('g2')]) changeAndSettle(cluster, request);
        cluster.crash('g1', 'g2');
      } else {
        runUntilSent(cluster, cluster.seed - 1, bypassesController);
        interrupt(cluster, []);
        for (const request of [join('g3'), move(5, 'g3'), move(0, 'g3')]) change(cluster, request);
        cluster.runFor(1_000);
      }
      cluster.submit('c2', [kv.append(LEFT, 'c'), kv.get(RIGHT)]);
      cluster.submit('c3', [kv.append(RIGHT, 'd'), kv.get(LEFT)]);
      cluster.runFor(1_000);
      cluster.heal();
      cluster.finish(recoveryDeadline(3));
      cluster.perform('c2', readAll(PAIR), recoveryDeadline(3));
    },
  },
  {
    name: 'search-transactions',
    description:
      'Model checks conflicting transactions with timeouts and a duplicate, then with a crash, then during a move.',
    points: 3,
    seeds: 3,
    nodes: SINGLE_SERVERS,
    run(cluster) {
      for (const client of ['c1', 'c2']) perform(cluster, client, kv.get(LEFT), kv.get(RIGHT));
      if (cluster.seed === 3) change(cluster, move(5, 'g1'));
      cluster.begin('c1', appendToAll(PAIR, 'a'));
      runUntilSent(cluster, cluster.seed, bypassesController);
      cluster.search({
        requests: { c1: [kv.get(RIGHT)], c2: [appendToAll(PAIR.toReversed(), 'b'), readAll(PAIR)] },
        timers: 2 * cluster.seed,
        timersAt: ['c1', 'c2', 'g1', 'g2'],
        duplicates: 1,
        crashes: cluster.seed === 2 ? 1 : 0,
        crashing: ['g1', 'g2'],
        delivers: (from, to) => from !== 'g3' && to !== 'g3',
        states: 1_500,
        walks: 100,
      });
      cluster.perform('c2', readAll(PAIR), recoveryDeadline(1));
    },
  },
];
