/** Compares the `cluster` of `open()` with the replicated membership. */

import { type Endpoint, formatEndpoint } from '../../../runtimes/host/net/endpoint.ts';
import { namesakeOf } from '../../api/instance-names.ts';
import type { MemberDescription } from '../../api/member-status.ts';
import { removeCommand } from './remove-command.ts';

type Cluster = ReadonlyMap<string, Endpoint>;
type Listed = Pick<MemberDescription, 'name' | 'peerAddress' | 'instance' | 'predecessor'>;

/**
 * Returns the instance that a member belongs to, or null. Unless the membership records it, that is the instance with
 * the same base name, or if there is none, the instance at the member's address. The oldest member may have been named
 * by a single-process store, and so may belong to an instance of any name.
 * @param members  oldest first
 */
export function instanceOf(member: Listed, members: readonly Listed[], cluster: Cluster): string | null {
  if (member.instance !== undefined && cluster.has(member.instance)) return member.instance;
  const namesake = namesakeOf(member.name, cluster);
  const [host] = [...cluster].find(([, at]) => formatEndpoint(at) === member.peerAddress) ?? [];
  if (host === undefined || members.some(({ name }) => namesakeOf(name, cluster) === host)) return namesake;
  return namesake === null || member === members[0] ? host : namesake;
}

/** Returns whether a member shares its vote with a predecessor or a successor. */
function isPaired({ name, predecessor }: Listed, members: readonly Listed[]): boolean {
  return predecessor !== undefined || members.some((other) => other.predecessor === name);
}

/** Describes the instances whose address in `cluster` is not that of their member. */
export function describeMoves(members: readonly Listed[], cluster: Cluster): string[] {
  return [...cluster].flatMap(([instance, at]) => {
    const address = formatEndpoint(at);
    const own = members.filter((member) => instanceOf(member, members, cluster) === instance);
    if (own.some(({ peerAddress }) => peerAddress === address || peerAddress === '')) return [];
    return own.map(
      ({ name, peerAddress }) =>
        `"cluster" has "${instance}" at ${address}, but member "${name}" is recorded at ${peerAddress}. ` +
        'Both addresses are tried, and the record changes when that instance starts at a new address',
    );
  });
}

/** Describes the members that no instance runs, each with the command that removes it through `endpoint`. */
export function describeExtraMembers(members: readonly Listed[], cluster: Cluster, endpoint: string): string[] {
  const isExtra = (member: Listed): boolean => {
    const instance = instanceOf(member, members, cluster);
    const at = instance === null ? undefined : cluster.get(instance);
    if (at === undefined) return true;
    if (isPaired(member, members)) return false;
    const current = members.filter(
      (other) => other.peerAddress === formatEndpoint(at) && instanceOf(other, members, cluster) === instance,
    );
    return current.length > 0 && !current.includes(member);
  };
  return members
    .filter(isExtra)
    .map(
      ({ name, peerAddress }) =>
        `member "${name}" at ${peerAddress} matches no instance in "cluster". While it is down, the store may tolerate fewer ` +
        `failures. If it is being retired, run: ${removeCommand(name, endpoint)}`,
    );
}

/**
 * Describes the `unreachable` instances that have no member. A reachable instance without a member is about to join.
 */
export function describeMissingMembers(
  members: readonly Listed[],
  cluster: Cluster,
  unreachable: readonly string[],
): string[] {
  const joined = new Set(members.map((member) => instanceOf(member, members, cluster)));
  return [...cluster]
    .filter(([instance]) => unreachable.includes(instance) && !joined.has(instance))
    .map(([instance, at]) => `"${instance}" at ${formatEndpoint(at)} is in "cluster", but is not a member: start it`);
}
