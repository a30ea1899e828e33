/**
 * The steps that the consensus tests share. Traffic only selects the servers and moments for faults: a wrong guess
 * makes a test easier, and never fails a solution.
 */
import type { NodeId } from '../../../../kernel/address.ts';
import { oneWay } from '../../../../runtimes/sim/faults.ts';
import { runUntilSent as runUntilSentWithin } from '../../adversary.ts';
import type { Cluster, ObservedMessage } from '../../cluster.ts';
import { kv, randomRequests } from '../../key-value.ts';
import type { Body, LabTest } from '../../lab.ts';

export type Trio = readonly [NodeId, NodeId, NodeId];

export const THREE: Trio = ['s1', 's2', 's3'];
export const FIVE: readonly NodeId[] = [...THREE, 's4', 's5'];
export const CLIENTS: readonly NodeId[] = ['c1', 'c2', 'c3', 'c4'];
/** The clients that go on writing while c1 is cut off or waits. */
export const WRITERS: readonly NodeId[] = CLIENTS.slice(1);
export const KEYS: readonly string[] = ['x', 'y'];

/** The handout's deadline for a reply while a client and a majority are connected. */
export const REPLY_WITHIN_MS = 10_000;
/** Enough for an election or a few retries, with the timeouts that the handout recommends. */
export const ELECTION_MS = 2_000;
/** The longest time between heartbeats that the handout recommends. */
export const HEARTBEAT_MS = 200;
/** Enough for a message and its answer on a network without faults. */
export const ROUND_TRIP_MS = 10;
/** The handout's limit for the tests that may need hundreds of writes. */
export const MANY_WRITES_STEPS_MAX = 200_000;

export function nodesWith(servers: readonly NodeId[]): LabTest['nodes'] {
  const withRole = (role: string) => (name: NodeId) => [name, { role, servers: [...servers] }];
  return Object.fromEntries([...servers.map(withRole('server')), ...CLIENTS.map(withRole('client'))]);
}

export function perform(cluster: Cluster, client: NodeId, request: Body): void {
  cluster.perform(client, request, REPLY_WITHIN_MS);
}

export function submitRandom(cluster: Cluster, count: number, gapMs = 0): void {
  for (const client of CLIENTS) cluster.submit(client, randomRequests(cluster, client, count, KEYS), gapMs);
}

/** Ends all faults, requires the replies that are missing, and reads every key. */
export function recover(cluster: Cluster, servers: readonly NodeId[]): void {
  cluster.heal();
  cluster.setNetwork({});
  cluster.releaseTimers(...servers);
  cluster.restart(...servers);
  cluster.finish(REPLY_WITHIN_MS);
  for (const key of KEYS) perform(cluster, 'c4', kv.get(key));
}

/** Drops what a client sends, while it still receives. */
export function mute(cluster: Cluster, client: NodeId): void {
  cluster.cut(oneWay({ from: [client], to: THREE }));
}

/** Returns the servers, starting with the one at `offset`, modulo their number. */
export function rotated(servers: readonly NodeId[], offset: number): NodeId[] {
  const start = offset % servers.length;
  return [...servers.slice(start), ...servers.slice(0, start)];
}

/** Returns `first` and the other two of the three servers, whose order depends on the seed. */
export function trioFrom(cluster: Cluster, first: NodeId): Trio {
  const others = THREE.filter((server) => server !== first);
  return [first, ...rotated(others, cluster.seed)] as readonly NodeId[] as Trio;
}

export function isBetweenServers({ from, to }: ObservedMessage): boolean {
  return FIVE.includes(from) && FIVE.includes(to);
}

/** Waits for a matching message, by default for as long as an election takes. */
export function runUntilSent(
  cluster: Cluster,
  matches: (message: ObservedMessage) => boolean,
  withinMs: number = ELECTION_MS,
): ObservedMessage | undefined {
  return runUntilSentWithin(cluster, matches, withinMs);
}

/** Runs until a server sends a value to another server. */
export function runUntilProposed(cluster: Cluster, value: string, withinMs?: number): void {
  runUntilSent(cluster, (message) => isBetweenServers(message) && message.json.includes(value), withinMs);
}

/** Returns the server that has sent a value to the most servers: the leader, if the protocol has one. */
export function proposerOf(cluster: Cluster, value: string, servers: readonly NodeId[]): NodeId {
  const carriers = cluster.messages.filter((message) => isBetweenServers(message) && message.json.includes(value));
  const reach = (server: NodeId): number =>
    new Set(carriers.flatMap(({ from, to }) => (from === server ? [to] : []))).size;
  return servers.reduce((best, server) => (reach(server) > reach(best) ? server : best));
}

/** Lets c1 write until the servers have settled, and returns the server that proposed the last write. */
export function warmUp(cluster: Cluster, servers: readonly NodeId[]): NodeId {
  const value = `warm-${Math.round(cluster.nowMs)};`;
  perform(cluster, 'c1', kv.put('y', 'start;'));
  perform(cluster, 'c1', kv.put('y', value));
  cluster.runFor(ROUND_TRIP_MS);
  return proposerOf(cluster, value, servers);
}

/** Lets every client find the leader, and returns the leader. */
export function warmUpAll(cluster: Cluster, servers: readonly NodeId[]): NodeId {
  for (const client of WRITERS) perform(cluster, client, kv.get('y'));
  return warmUp(cluster, servers);
}

/** Restarts `follower` when `first` has just sent it a message, so that `first` is ahead in any election between them. */
export function restartBehind(cluster: Cluster, first: NodeId, follower: NodeId): void {
  cluster.restart(first);
  runUntilSent(cluster, ({ from, to }) => from === first && to === follower);
  cluster.restart(follower);
}

/** Restarts all servers with each in turn ahead of the others, and reads. This exposes a follower whose log differs. */
export function readThroughEach(cluster: Cluster, servers: readonly NodeId[]): void {
  for (const server of servers) {
    cluster.crash(...servers);
    cluster.runFor(ROUND_TRIP_MS);
    for (const key of KEYS) cluster.begin('c4', kv.get(key));
    cluster.restart(server);
    runUntilSent(cluster, (message) => message.from === server && isBetweenServers(message));
    cluster.restart(...servers);
    cluster.finish(REPLY_WITHIN_MS);
  }
}

/** Runs for a while, and fails if one of the clients, which reach only a minority, replies to its request. */
export function requireNoReply(cluster: Cluster, clients: readonly NodeId[], minority: readonly NodeId[]): void {
  const answered = (): NodeId | undefined => clients.find((client) => !cluster.isBusy(client));
  if (!cluster.runUntil(() => answered() !== undefined, ELECTION_MS)) return;
  const reached = `it could reach only ${minority.join(' and ')}`;
  cluster.fail('majority', `${answered()} replied although ${reached}: every operation must wait for a majority`);
}
