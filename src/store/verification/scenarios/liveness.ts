/** The store's liveness phase: which faults last, which nodes are healed, and what counts as progress. */
import { address, type NodeId } from '../../../kernel/address.ts';
import type { Random } from '../../../kernel/random.ts';
import type { LivenessPhase } from '../../../lab/scenarios/liveness-phase.ts';
import { CLIENTS, type Input } from '../../../lab/scenarios/protocol.ts';
import { isMember, type Membership } from '../../../replication/membership/membership.ts';
import { Replica } from '../../../replication/replica.ts';
import { type DirectedLink, type Fault, linksBetween } from '../../../runtimes/sim/faults.ts';
import type { SimulatedWorld } from '../../../runtimes/sim/world.ts';
import type { StoreRequest } from '../../api/command_pb.ts';
import { owns } from '../../api/shard.ts';
import { REPLICA } from '../../machine/process-names.ts';
import { EVERYTHING, range, txn } from '../../machine/requests.ts';
import { CoreReplica } from '../../sharding/core/replica.ts';
import { type ClientRequest, theClients } from './clients.ts';
import { latestMap } from './dead-shard/view.ts';
import { put } from './requests.ts';
import type { LivenessField } from './scenario.ts';
import { ITEMS } from './shards/requests.ts';

/** The liveness phase of one seed. */
export interface Liveness extends LivenessField {
  /**
   * All members, in the order in which they are dropped from the healthy set, as long as the rest still form a
   * majority.
   */
  readonly order: readonly NodeId[];
}

/**
 * Candidate times by which a lasting fault starts before the liveness phase. It often starts right before the phase.
 */
const LEAD_MS = [1, 1, 300, 3_000];

/** Generates faults that are still active when the fault phase ends, which few of the swarm's random faults are. */
export function drawLastingFaults(liveness: Liveness, durationMs: number, random: Random): Fault[] {
  const { order, oneLink, deadShard } = liveness;
  if (order.length < 2 || deadShard) return [];
  const during = () => {
    const forMs = Math.min(durationMs, random.pick(LEAD_MS));
    return { atMs: durationMs - forMs, forMs };
  };
  const link = (): DirectedLink[] => {
    const [one = '', other = ''] = random.shuffle([...order]);
    const links = linksBetween([random.pick([one, 'leader'])], [other]);
    return random.pick([links, links, links.slice(0, 1), links.slice(1)]);
  };
  if (oneLink) return [{ type: 'partition', ...during(), links: link() }];
  const cuts = Array.from({ length: random.integer(order.length + 1) }, (): Fault => {
    return { type: 'partition', ...during(), links: link() };
  });
  const nodes = order.slice(0, 1);
  const other = random.pick<Fault | null>([
    null,
    null,
    { type: 'crash', ...during(), nodes },
    { type: 'pause', ...during(), nodes },
    { type: 'degrade', ...during(), links: link(), loss: random.pick([0.1, 0.2]), extraMs: 0 },
  ]);
  return other === null ? cuts : [...cuts, other];
}

/** Together, these prefixes have a key in every shard that the simulated operator can create. */
export const SHARD_PREFIXES: readonly string[] = ['a', 'b', ...ITEMS, 'z'];
const UNUSED_LEASE = 1_000_000n;
/**
 * A read that counts the keys of every shard, and returns only the first key. Some seeds read one key per round trip,
 * and every hash partition supplies one key more than the limit. Random message loss never heals, so a longer read
 * could always exceed its timeout.
 */
export const READ_PROBE: StoreRequest = range(EVERYTHING.key, { ...EVERYTHING, limit: 1 });

/** Returns the keys that a member may be asked to write in the liveness phase. */
export function probeKeysOf(node: NodeId): string[] {
  return SHARD_PREFIXES.map((prefix) => `${prefix} ${node}`);
}

/**
 * Every healthy member must write to every shard, read all keys and reach the leases. With `oneLink` each also commits a
 * transaction across shards. Otherwise only one does, because some seeds allow a group one prepared transaction and a few
 * commands a second, and the retries of several would overload it. With `deadShard`, `dead-shard/phase.ts` replaces these
 * requirements.
 * @param clientNodes  the machines of native clients, which are always healed
 */
export function storeLivenessPhase(liveness: Liveness, clientNodes: readonly NodeId[]): LivenessPhase {
  const { order, oneLink, deadShard, withinMs } = liveness;
  const requestsAt = (node: NodeId, keys: readonly string[]): (readonly [name: string, request: StoreRequest])[] => [
    ...keys.map((key) => [`put of "${key}" at ${node}`, put(key, node)] as const),
    ...(oneLink || node === order.at(-1)
      ? [[`transaction at ${node}`, txn([], [put(`a txn ${node}`, node), put(`z txn ${node}`, node)])] as const]
      : []),
    [`read of all keys at ${node}`, READ_PROBE],
    [`lease renewal at ${node}`, { type: 'leaseKeepAlive', id: UNUSED_LEASE }],
  ];
  return {
    property: 'progressUnderFaults',
    withinMs,
    keepsPartitions: oneLink,
    // A simulated leader replies to a native client directly. A real reply returns through the member that got the request,
    // so a real client does not need that link, and a simulated one cannot do without it.
    reachableNodes: clientNodes,
    healthyNodes: (world, before) => [
      ...clientNodes,
      ...(oneLink || deadShard ? order : chooseMajority(world, order, before)),
    ],
    probes: (world, node) =>
      (!deadShard && membersAmong(world, [node]).length > 0
        ? requestsAt(node, onePerShard(probeKeysOf(node), world))
        : []
      ).map(([client, request]): Input => {
        const message: ClientRequest = {
          type: 'ask',
          client,
          node,
          what: { type: 'request', request },
          insists: true,
        };
        return { to: address(CLIENTS), message };
      }),
    missingProgress: (world, healthy) => {
      const { busy } = theClients(world);
      const members = membersAmong(world, healthy);
      if (members.length === 0) return 'no member started';
      const [name] =
        members.flatMap((node) => requestsAt(node, probeKeysOf(node))).find(([client]) => busy.has(client)) ?? [];
      return name === undefined ? null : `the ${name} did not complete`;
    },
  };
}

/** Keeps one probe key per shard. More would only overload the tiny queues of some seeds. */
function onePerShard(keys: readonly string[], world: SimulatedWorld): string[] {
  const { shards } = latestMap(world);
  return [...new Map(keys.map((key) => [shards.find((shard) => owns(shard, key)), key])).values()];
}

/** Returns those of the nodes that are members, according to the core replica that has executed the most. */
export function membersAmong(world: SimulatedWorld, nodes: readonly NodeId[]): NodeId[] {
  const cores = world.all(Replica).filter(([at, { node }]) => at === address(node, REPLICA));
  const [latest] = cores.map(([, { learner }]) => learner).sort((a, b) => b.chosen - a.chosen);
  return nodes.filter((node) => latest !== undefined && isMember(latest.membership, node) && !world.isCorrupt(node));
}

/**
 * Returns a minimal set that includes `before` and has a majority of every group. A replica that is receiving a snapshot
 * does not count, because it can neither lead nor help another to catch up.
 */
function chooseMajority(world: SimulatedWorld, order: readonly NodeId[], before: readonly NodeId[]): NodeId[] {
  const replicas = world.all(Replica).map(([, replica]) => replica);
  const receiving = replicas.filter(({ catchUp }) => catchUp.receiving !== null).map(({ node }) => node);
  const voterSets = replicas.flatMap(voterSetsOf).filter((voters) => voters.length > 0);
  const isEnough = (nodes: readonly NodeId[]): boolean => {
    const counts = (node: NodeId) => nodes.includes(node) && !receiving.includes(node) && !world.isCorrupt(node);
    return voterSets.length > 0 && voterSets.every((voters) => 2 * voters.filter(counts).length > voters.length);
  };
  let healthy = [...order];
  for (const node of order) {
    const rest = healthy.filter((other) => other !== node);
    if (!before.includes(node) && isEnough(rest)) healthy = rest;
  }
  return healthy;
}

/** Lists the voter sets whose majority the group needs now or may need later, as far as one replica knows. */
function voterSetsOf(replica: Replica): (readonly NodeId[])[] {
  const { acceptor, learner } = replica;
  const proposed = [...acceptor.log.votes.values()].flatMap(({ slot, value }): Membership[] =>
    slot > learner.chosen && value.type === 'membership' ? [value.membership] : [],
  );
  const placed = replica instanceof CoreReplica ? [...replica.machine.state.map.groups.values()] : [];
  return [
    ...[learner.membership, ...proposed].map(({ voters }) => voters),
    ...placed.flatMap(({ replicas, move }) => (move === null ? [replicas] : [move.from, move.to])),
  ];
}
