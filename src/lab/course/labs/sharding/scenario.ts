/** What the lab's tests share: the nodes, the handout's deadlines, and common steps and workloads. */
import type { NodeId } from '../../../../kernel/address.ts';
import { linksBetween } from '../../../../runtimes/sim/faults.ts';
import type { Cluster, Deadline, ObservedMessage } from '../../cluster.ts';
import { kv, randomRequests } from '../../key-value.ts';
import type { Body, LabTest, NodeConfig } from '../../lab.ts';
import { seconds } from '../../measurement.ts';
import { admin, type Configuration, configurationIn, SHARDS } from './configuration.ts';
import { INITIAL, plainKey, transaction, transactionalKey } from './service.ts';

/** The handout's deadline for a reply. */
export const REPLY_WITHIN_MS = 5_000;
/** The handout's time for a change to settle, and for a transaction to end after its reply. */
export const SETTLE_MS = 3_000;
/** The handout's time to recover after faults have ended. */
export const RECOVERY_MS = 5_000;
/** Enough for a message and its answer on a network without faults. */
export const ROUND_TRIP_MS = 10;
/** Enough for a node to learn a configuration and retry, with the usual timers. */
export const RETRIES_MS = 350;
/** Enough for most elections, with the timeouts that lab 3 recommends. */
export const ELECTION_MS = 1_000;
/** Enough for groups that poll as the handout recommends to learn of a change, and to act on it. */
export const MIGRATION_MS = 350;

/** Returns the deadline for a reply after the last fault, if this many changes may not have settled. */
export function recoveryDeadline(changes: number): Deadline {
  const settling = changes === 0 ? '' : `${changes} × ${seconds(SETTLE_MS)} for changes to settle, `;
  return {
    ms: RECOVERY_MS + changes * SETTLE_MS + REPLY_WITHIN_MS,
    because: `requirements 2 to 4: ${seconds(RECOVERY_MS)} to recover, ${settling}and ${seconds(REPLY_WITHIN_MS)} to reply`,
  };
}

export const CLIENTS: readonly NodeId[] = ['c1', 'c2', 'c3'];
/** The client to which most administrative requests go. */
export const OPERATOR = 'c4';
export const ALL_CLIENTS: readonly NodeId[] = [...CLIENTS, OPERATOR];
/** One shard of g1 and one of g2, in the first configuration. */
export const PAIR: readonly number[] = [0, 5];
export const CONTROLLER = 'ctl';
export const GROUPS: readonly string[] = ['g1', 'g2', 'g3'];
export const UNRELIABLE = { loss: 0.1, duplication: 0.1, latency: { minMs: 1, meanMs: 10, maxMs: 200 } };

/** Returns the servers of a group, or of the controller. A single server is named like its group. */
export function serversOf(group: string, replicas: 1 | 3): NodeId[] {
  return replicas === 1 ? [group] : ['a', 'b', 'c'].map((letter) => `${group}${letter}`);
}

export function nodesWith(replicas: 1 | 3, groupNames: readonly string[] = GROUPS): LabTest['nodes'] {
  const controllers = serversOf(CONTROLLER, replicas);
  const groups = Object.fromEntries(groupNames.map((group) => [group, serversOf(group, replicas)]));
  const shared = { controllers, groups, initial: INITIAL };
  const nodes: Record<NodeId, NodeConfig> = {};
  for (const node of controllers) nodes[node] = { role: 'controller', servers: controllers, ...shared };
  for (const [group, servers] of Object.entries(groups)) {
    for (const node of servers) nodes[node] = { role: 'server', group, servers, ...shared };
  }
  for (const node of ALL_CLIENTS) nodes[node] = { role: 'client', ...shared };
  return nodes;
}

/** Three groups and a controller, each of one server. */
export const SINGLE_SERVERS: LabTest['nodes'] = nodesWith(1);

export function perform(cluster: Cluster, client: NodeId, ...requests: readonly Body[]): void {
  for (const request of requests) cluster.perform(client, request, REPLY_WITHIN_MS);
}

/** Performs a change that the controller must accept, and returns the new configuration. */
export function change(cluster: Cluster, request: Body): Configuration {
  const reply = cluster.perform(OPERATOR, request, REPLY_WITHIN_MS);
  if (reply.type === 'refused') cluster.fail('linearizability', `the valid request '${request.type}' was refused`);
  return configurationIn(reply);
}

export function changeAndSettle(cluster: Cluster, request: Body): Configuration {
  const configuration = change(cluster, request);
  cluster.runFor(SETTLE_MS);
  return configuration;
}

/** One shard each of g1, g2 and g3. */
export type Shards = readonly [number, number, number];

/** Lets g3 join. The change need not have settled when this returns. */
export function joinThirdGroup(cluster: Cluster): Shards {
  const { owners } = change(cluster, admin.join('g3'));
  // The test `rebalancing` judges the assignment. Here, a group without shards only makes the run easier.
  const shardOf = (group: string): number => Math.max(0, owners.indexOf(group));
  const shards: Shards = [shardOf('g1'), shardOf('g2'), shardOf('g3')];
  cluster.runFor(MIGRATION_MS);
  return shards;
}

export function appends(shards: readonly number[], value: string): Body[] {
  return shards.map((shard) => kv.append(plainKey(shard), value));
}

export function gets(shards: readonly number[]): Body[] {
  return shards.map((shard) => kv.get(plainKey(shard)));
}

export function appendToAll(shards: readonly number[], value: string): Body {
  return transaction(...shards.map((shard) => kv.append(transactionalKey(shard), value)));
}

export function readAll(shards: readonly number[]): Body {
  return transaction(...shards.map((shard) => kv.get(transactionalKey(shard))));
}

/** Returns `count` random requests, of which about two in three are transactions over two or three of the shards. */
export function randomTransactions(cluster: Cluster, client: NodeId, count: number, shards: readonly number[]): Body[] {
  const operations = randomRequests(cluster, client, 3 * count, shards.map(transactionalKey));
  return Array.from({ length: count }, () => operations.splice(0, 1 + cluster.random.integer(3))).flatMap((chosen) =>
    chosen.length === 1 ? chosen : [transaction(...chosen)],
  );
}

/** Returns random joins, leaves and moves, some of which will be refused. */
export function randomChanges(
  { random }: Cluster,
  count: number,
  shards: readonly number[] = SHARDS,
  groups: readonly string[] = GROUPS,
): Body[] {
  return Array.from({ length: count }, () => {
    const group = random.pick(groups);
    const move = admin.move(random.pick(shards), group);
    return random.pick([admin.join(group), admin.join(group), admin.leave(group), move, move]);
  });
}

export function bypassesController({ from, to }: ObservedMessage): boolean {
  return !from.startsWith(CONTROLLER) && !to.startsWith(CONTROLLER);
}

export function isBetweenGroups({ from, to }: ObservedMessage): boolean {
  return GROUPS.includes(from) && GROUPS.includes(to);
}

/**
 * Runs until `count` more messages that match have been sent, for at most a second. With every count in turn, a test
 * reaches each phase of a protocol without knowing its messages.
 */
export function runUntilSent(cluster: Cluster, count: number, matches: (message: ObservedMessage) => boolean): void {
  const start = cluster.messages.length;
  cluster.runUntil(() => cluster.messages.slice(start).filter(matches).length >= count, 1_000);
}

/** The ways to interrupt a protocol between the single servers g1 and g2: which of them crash. */
export const INTERRUPTIONS: readonly (readonly NodeId[])[] = [[], ['g1'], ['g2']];

/** Cuts g1 from g2, loses the messages in flight between them, and crashes some nodes. `repair` ends this. */
export function interrupt(cluster: Cluster, crashing: readonly NodeId[]): void {
  cluster.inject([{ type: 'disconnect', links: linksBetween(['g1'], ['g2']), atMs: 0 }]);
  cluster.partition(['g1'], ['g2']);
  cluster.crash(...crashing);
}

/** Restarts the single servers. For a second, clients reach g1 and g2 before these hear from each other again. */
export function repair(cluster: Cluster): void {
  cluster.restart(...GROUPS);
  cluster.runFor(1_000);
  cluster.heal();
}
