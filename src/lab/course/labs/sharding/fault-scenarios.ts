/** The migrations and transactions whose messages are the fault points of lab 4. The faults are in point-faults.ts. */
import type { Cluster } from '../../cluster.ts';
import type { FaultPoints, FaultScenario } from '../../fault-points/definition.ts';
import { kv } from '../../key-value.ts';
import type { Body } from '../../lab.ts';
import { admin } from './configuration.ts';
import { type Activity, POINT_FAULTS } from './point-faults.ts';
import { appendToAll, CONTROLLER, GROUPS, OPERATOR, recoveryDeadline, serversOf } from './scenario.ts';
import { transactionalKey } from './service.ts';

const { join, leave, move } = admin;
/** One shard of g1 and one of g2, in the first configuration. */
const PAIR = [0, 5] as const;
const [LEFT, RIGHT] = [transactionalKey(0), transactionalKey(5)];
/** Enough for groups that poll as the handout recommends to learn of a change, and to act on it. */
const MIGRATION_MS = 700;

interface Plan {
  readonly event: string;
  /** Changes that finish first, each followed by a transaction. Their messages can arrive again later. */
  readonly history?: readonly Body[];
  /** The changes of the event. */
  readonly changes?: readonly Body[];
  /** The clients' requests from the event on. */
  readonly requests?: Readonly<Record<string, readonly Body[]>>;
  /** See `Activity`. */
  readonly nextOwner: string;
}

const THERE_AND_BACK = [move(0, 'g2'), move(0, 'g1')];
/** Enough to be unfinished when the groups learn of a change. */
const BUSY_REQUESTS = 40;
const BUSY = Array.from({ length: BUSY_REQUESTS }, (_, count) =>
  count % 2 === 0 ? appendToAll(PAIR, `${count};`) : kv.append(LEFT, `${count};`),
);

const MOVE: Plan = { event: 'a move', changes: [move(0, 'g2')], nextOwner: 'g1' };
const TRANSACTION: Plan = {
  event: 'the start of a transaction',
  requests: { c3: [appendToAll(PAIR, 'one;')] },
  nextOwner: 'g2',
};

const MIGRATIONS: readonly Plan[] = [
  { ...MOVE, event: 'the second move of a shard to the same group', history: THERE_AND_BACK },
  { event: 'the return of a shard', history: [move(0, 'g2')], changes: [move(0, 'g1')], nextOwner: 'g2' },
  { ...MOVE, event: 'a move of a shard that is in use', requests: { c3: BUSY } },
  { event: 'a swap of two shards', changes: [move(0, 'g2'), move(5, 'g1')], nextOwner: 'g1' },
  { event: 'a join and a leave', changes: [join('g3'), leave('g1')], nextOwner: 'g3' },
];

const TRANSACTIONS: readonly Plan[] = [
  { ...TRANSACTION, history: THERE_AND_BACK },
  {
    event: 'the start of two conflicting transactions',
    requests: {
      c3: [appendToAll(PAIR, 'one;'), appendToAll(PAIR, 'two;')],
      [OPERATOR]: [appendToAll(PAIR.toReversed(), 'other;'), kv.append(RIGHT, 'single;')],
    },
    nextOwner: 'g2',
  },
  {
    event: 'the start of a transaction over three groups',
    history: [join('g3'), move(0, 'g1'), move(5, 'g2'), move(9, 'g3')],
    requests: { c3: [appendToAll([...PAIR, 9], 'one;')] },
    nextOwner: 'g3',
  },
];

function scenarioOf(replicas: 1 | 3, groupNames: readonly string[], plan: Plan): FaultScenario<Activity> {
  const { event, history = [], changes = [], requests = {}, nextOwner } = plan;
  const groups = [CONTROLLER, ...groupNames].map((group) => serversOf(group, replicas));
  const deadline = recoveryDeadline(history.length);
  const transact = (cluster: Cluster, client: string): void =>
    void cluster.perform(client, appendToAll(PAIR, `${client};`), deadline);
  return {
    event,
    start(cluster) {
      transact(cluster, 'c3');
      for (const request of history) {
        cluster.perform(OPERATOR, request, deadline);
        cluster.runFor(MIGRATION_MS / 2);
        transact(cluster, 'c3');
      }
      transact(cluster, 'c1');
      for (const request of changes) cluster.perform(OPERATOR, request, deadline);
      for (const [client, list] of Object.entries(requests)) cluster.submit(client, list);
      return { groups, shards: PAIR, changes: history.length + changes.length, nextOwner };
    },
  };
}

function pointsOf(
  replicas: 1 | 3,
  groups: readonly string[],
  plans: readonly Plan[],
  runsMax: number,
): FaultPoints<Activity> {
  const scenarios = plans.map((plan) => scenarioOf(replicas, groups, plan));
  return { scenarios, faults: POINT_FAULTS, withinMs: MIGRATION_MS, runsMax };
}

export const MIGRATION_POINTS: FaultPoints<Activity> = pointsOf(1, GROUPS, MIGRATIONS, 90);
export const TRANSACTION_POINTS: FaultPoints<Activity> = pointsOf(1, GROUPS, TRANSACTIONS, 60);
export const REPLICATED_POINTS: FaultPoints<Activity> = pointsOf(3, ['g1', 'g2'], [MOVE, TRANSACTION], 14);
