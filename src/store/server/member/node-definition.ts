import { address, type NodeId } from '../../../kernel/address.ts';
import { type AnyProcess, type Boot, type NodeDefinition, processesOf } from '../../../kernel/process.ts';
import { membershipOf } from '../../../replication/membership/membership.ts';
import { BASE_FORMAT, FORMAT_0_11 } from '../../../runtimes/host/directory/format.ts';
import { DEFAULT_STORE_LIMITS } from '../../machine/limits.ts';
import { REPLICA } from '../../machine/process-names.ts';
import { type ShardableNodeOptions, shardableNode } from '../../sharding/node.ts';
import { MEMBERSHIP_CLIENT, MembershipClient } from '../membership/membership-client.ts';
import { planMemory } from '../memory/plan.ts';
import type { MemberOptions } from './options.ts';

/**
 * An embedded store loses no TTL time in a crash (`closed-time.ts`), so key deadlines need no more frequent clock
 * entries than leases do.
 */
const EMBEDDED_LIMITS = { deadlineClockIntervalMs: DEFAULT_STORE_LIMITS.leaseClockIntervalMs };

/** @throws RangeError  if `cluster` does not include this member */
export function initialVoters({ name, cluster }: MemberOptions): NodeId[] {
  const voters = cluster === null ? [name] : [...cluster.keys()].sort();
  if (voters.includes(name)) return voters;
  throw new RangeError(
    `the cluster has no member '${name}': this member's name must be one of the initial members: ${voters.join(', ')}`,
  );
}

/**
 * Defines the processes of a member: those of a store node, and the membership client.
 * @param clusterExists  true if the membership comes from stored data or from peers, rather than from the options
 * @param overrides  for simulations, which scale the limits down
 */
export function defineMemberNode(
  options: MemberOptions,
  clusterExists: boolean,
  overrides: Partial<ShardableNodeOptions> = {},
): NodeDefinition {
  const { name, cluster, clientAddress = '', domain = name, timing = {}, forceNewCluster = false } = options;
  const voters = initialVoters(options);
  const own = { peer: options.peerAddress ?? cluster?.get(name) ?? options.listen ?? null, client: clientAddress };
  const addresses = new Map(voters.map((node) => [node, { peer: cluster?.get(node) ?? null, client: '' }]));
  addresses.set(name, own);
  // With several initial voters, start at the base format until all are known to support the newest: see
  // `foundAtNewestFormat`.
  const mayLockOut = voters.length > 1 || options.hasOlderFounder;
  const formats = mayLockOut ? { format: BASE_FORMAT } : { format: FORMAT_0_11, foundingFormat: FORMAT_0_11 };
  const initial = clusterExists ? null : { ...membershipOf(voters, null, addresses), ...formats };
  const { core, group: groupLimits } = planMemory(options.memoryBytes);
  const limits = options.kind?.type === 'embedded' ? { ...core, ...EMBEDDED_LIMITS } : core;
  const store = shardableNode({
    initial,
    domain,
    leaderDomain: options.leaderDomain,
    timing,
    reads: options.reads ?? 'quorum',
    forceNewCluster,
    firstCommands: options.firstCommands,
    limits,
    groupLimits,
    defersLongResponses: true,
    avoidsDeadlines: options.avoidsDeadlines,
    ...overrides,
  });
  const to = options.announces === false ? { peer: null, client: '' } : own; // omitted addresses keep their values
  const definition = (boot: Boot): ReadonlyMap<string, AnyProcess> => {
    const client = new MembershipClient(address(name, REPLICA), boot.life, { type: 'move', node: name, to });
    return new Map<string, AnyProcess>([...processesOf(store, boot), [MEMBERSHIP_CLIENT, client]]);
  };
  return Object.assign(definition, store);
}
