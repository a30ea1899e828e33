/** The migrations and transactions whose messages are the fault points of lab 4. The faults are in point-faults.ts. */
import type { Cluster } from '../../cluster.ts';
import type { FaultPoints, FaultScenario } from '../../fault-points/definition.ts';
import { kv } from '../../key-value.ts';
import type { Body } from '../../lab.ts';
import { admin } from './configuration.ts';
import { type Activity, FAULTS_OF_REPLICATED_GROUPS, FAULTS_OF_SINGLE_SERVERS } from './point-faults.ts';
import {
  appendToAll,
  CONTROLLER,
  GROUPS,
  joinThirdGroup,
  MIGRATION_MS,
  OPERATOR,
  readAll,
  recoveryDeadline,
  type Shards,
  serversOf,
} from './scenario.ts';
import { transactionalKey } from './service.ts';

const { leave, move } = admin;
/** Enough to be unfinished when the groups learn of a change. */
const BUSY_REQUESTS = 30;
/** The join, and the four moves of `makeHistory`. */
const CHANGES_IN_HISTORY = 5;

interface Plan {
  readonly event: string;
  readonly changes?: (shards: Shards) => readonly Body[];
  /** The clients' requests from the event on. */
  readonly requests?: (shards: Shards) => Readonly<Record<string, readonly Body[]>>;
}

const MOVE: Plan = { event: 'a move', changes: ([first]) => [move(first, 'g2')] };

const TRANSACTION: Plan = {
  event: 'the start of a transaction',
  requests: (shards) => ({ c3: [appendToAll(shards, 'one;')] }),
};

const MIGRATIONS: readonly Plan[] = [
  MOVE,
  {
    ...MOVE,
    event: 'a move of a shard that is in use',
    requests: ([first, second]) => ({
      c3: Array.from({ length: BUSY_REQUESTS }, (_, count) =>
        count % 2 === 0 ? appendToAll([first, second], `${count};`) : kv.append(transactionalKey(first), `${count};`),
      ),
    }),
  },
  { event: 'a swap of two shards', changes: ([first, second]) => [move(first, 'g2'), move(second, 'g1')] },
  { event: 'a leave', changes: () => [leave('g1')] },
];

const TRANSACTIONS: readonly Plan[] = [
  TRANSACTION,
  { event: 'the start of a transaction that only reads', requests: (shards) => ({ c3: [readAll(shards)] }) },
  {
    event: 'the start of two conflicting transactions',
    requests: ([first, second]) => ({
      c3: [appendToAll([first, second], 'one;'), appendToAll([first, second], 'two;')],
      [OPERATOR]: [appendToAll([second, first], 'other;')],
    }),
  },
];

/** Lets g3 join, and g1 and g2 swap two shards and swap them back, between transactions. Their messages can arrive again. */
function makeHistory(cluster: Cluster): Shards {
  const perform = (client: string, request: Body): Body =>
    cluster.perform(client, request, recoveryDeadline(CHANGES_IN_HISTORY));
  const shards = joinThirdGroup(cluster);
  perform(OPERATOR, appendToAll(shards, 'first;'));
  for (const [first, second] of [
    ['g2', 'g1'],
    ['g1', 'g2'],
  ] as const) {
    perform(OPERATOR, move(shards[0], first));
    perform(OPERATOR, move(shards[1], second));
    cluster.runFor(MIGRATION_MS);
    perform('c3', appendToAll(shards, `${first};`));
  }
  perform('c1', readAll(shards));
  return shards;
}

function startPlan(cluster: Cluster, plan: Plan, shards: Shards, changesBefore: number): number {
  const changes = plan.changes?.(shards) ?? [];
  for (const request of changes) cluster.perform(OPERATOR, request, recoveryDeadline(changesBefore + changes.length));
  for (const [client, requests] of Object.entries(plan.requests?.(shards) ?? {})) cluster.submit(client, requests);
  return changesBefore + changes.length;
}

function withSingleServers(plan: Plan): FaultScenario<Activity> {
  return {
    event: plan.event,
    start(cluster) {
      const shards = makeHistory(cluster);
      const changes = startPlan(cluster, plan, shards, CHANGES_IN_HISTORY);
      const groups = [CONTROLLER, ...GROUPS].map((group) => serversOf(group, 1));
      return { groups, shards, changes, nextMoves: [move(shards[0], 'g3'), move(shards[1], 'g3')] };
    },
  };
}

/** These runs have no history and no further move, because their steps cost several times as much. */
function withReplicatedGroups(plan: Plan): FaultScenario<Activity> {
  return {
    event: plan.event,
    start(cluster) {
      const shards: Shards = [0, 5, 9];
      cluster.perform('c1', appendToAll(shards, 'first;'), recoveryDeadline(0));
      const changes = startPlan(cluster, plan, shards, 0);
      const groups = [CONTROLLER, 'g1', 'g2'].map((group) => serversOf(group, 3));
      return { groups, shards, changes, nextMoves: [] };
    },
  };
}

/** These runs use transactions, so they do not belong to a test of migration alone. */
export const MIGRATION_POINTS: FaultPoints<Activity> = {
  scenarios: MIGRATIONS.map(withSingleServers),
  faults: FAULTS_OF_SINGLE_SERVERS,
  withinMs: 2 * MIGRATION_MS,
  runsMax: 56,
};

export const TRANSACTION_POINTS: FaultPoints<Activity> = {
  scenarios: TRANSACTIONS.map(withSingleServers),
  faults: FAULTS_OF_SINGLE_SERVERS,
  withinMs: MIGRATION_MS,
  runsMax: 42,
};

export const REPLICATED_POINTS: FaultPoints<Activity> = {
  scenarios: [MOVE, TRANSACTION].map(withReplicatedGroups),
  faults: FAULTS_OF_REPLICATED_GROUPS,
  withinMs: 2 * MIGRATION_MS,
  // Lab 3 has tested the messages within a group, and most that reach a group are ignored by its followers.
  isPoint: ({ sender, receiver, hasEffects }) =>
    hasEffects && receiver.role === 'server' && sender['group'] !== receiver['group'],
  runsMax: 12,
};
