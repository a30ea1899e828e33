/** Configurations, which assign shards to groups, and the requests that read and change them. */
import { equal } from '../../../../kernel/data/equal.ts';
import { ILLEGAL, UNKNOWN } from '../../../histories/sequential-model.ts';
import type { Body } from '../../lab.ts';

export const SHARD_COUNT = 10;
export const SHARDS: readonly number[] = Array.from({ length: SHARD_COUNT }, (_, shard) => shard);

export type Configuration = {
  readonly number: number;
  /** The groups that have joined, in any order. */
  readonly members: readonly string[];
  /** The group of each shard. */
  readonly owners: readonly string[];
};

export const admin = {
  join: (group: string): Body => ({ type: 'join', group }),
  leave: (group: string): Body => ({ type: 'leave', group }),
  move: (shard: number, group: string): Body => ({ type: 'move', shard, group }),
  query: (): Body => ({ type: 'query' }),
};

export function isAdministrative({ type }: Body): boolean {
  return Object.hasOwn(admin, type);
}

/** Checks the form of a reply to an administrative request. Further fields are ignored. */
export function checkAdministrativeReply(request: Body, reply: Body): string | null {
  const types = request.type === 'query' ? ['query_ok'] : [`${request.type}_ok`, 'refused'];
  if (!types.includes(reply.type)) return `its type must be "${types.join('" or "')}"`;
  if (reply.type === 'refused') return null;
  const { number, members, owners } = reply;
  if (!Number.isInteger(number)) return 'it needs a "number", which is an integer';
  if (!Array.isArray(members) || members.some((group) => typeof group !== 'string'))
    return 'it needs "members", a list of group names';
  if (!Array.isArray(owners) || owners.length !== SHARD_COUNT || owners.some((group) => !members.includes(group)))
    return `it needs "owners", a list with one of the members for each of the ${SHARD_COUNT} shards`;
  return null;
}

/** Returns the configuration in a well-formed reply that is not a refusal. */
export function configurationIn({ number, members, owners }: Body): Configuration {
  return { number, members, owners } as Configuration;
}

/** What a history reveals about the latest configuration. */
export interface KnownConfiguration {
  readonly number: number;
  /** Sorted. */
  readonly members: readonly string[];
  /** Null for a shard that an unanswered join or leave may have given to any member. */
  readonly owners: readonly (string | null)[];
}

/** The sequential specification of the controller. It accepts any assignment after a join or leave. */
export function applyAdministrative(
  before: KnownConfiguration,
  request: Body,
  reply: Body | typeof UNKNOWN,
): KnownConfiguration | typeof ILLEGAL {
  const after = successor(before, request);
  if (reply === UNKNOWN) return after ?? before;
  if (reply.type === 'refused') return after === null ? before : ILLEGAL;
  if (after === null) return ILLEGAL;
  const { number, members, owners } = configurationIn(reply);
  const isExpected =
    number === after.number &&
    equal(members.toSorted(), after.members) &&
    after.owners.every((owner, shard) => owner === null || owner === owners[shard]);
  return isExpected ? { ...after, owners } : ILLEGAL;
}

/** Returns null if the request must be refused. */
function successor(before: KnownConfiguration, request: Body): KnownConfiguration | null {
  if (request.type === 'query') return before;
  const group = String(request['group']);
  const isMember = before.members.includes(group);
  const number = before.number + 1;
  if (request.type === 'move')
    return isMember ? { ...before, number, owners: before.owners.with(Number(request['shard']), group) } : null;
  const owners = SHARDS.map(() => null);
  if (request.type === 'join') return isMember ? null : { number, members: [...before.members, group].sort(), owners };
  const members = before.members.filter((member) => member !== group);
  return isMember && members.length > 0 ? { number, members, owners } : null;
}

/** Returns what is wrong with the assignment after a join or leave, or null if it is balanced with the fewest moves. */
export function checkRebalancing(before: Configuration, after: Configuration): string | null {
  const sizes = ({ owners }: Configuration): number[] =>
    after.members.map((group) => owners.filter((owner) => owner === group).length);
  const change = `the owners changed from ${before.owners.join(' ')} to ${after.owners.join(' ')}`;
  const [fewest, most] = [Math.min(...sizes(after)), Math.max(...sizes(after))];
  if (most - fewest > 1)
    return `${change}: one member has ${most} shards and another has ${fewest}, but they may differ by at most 1`;
  // Most shards stay in place if the largest groups get the largest shares.
  const descending = (a: number, b: number): number => b - a;
  const shares = sizes(after).sort(descending);
  const needed = sizes(before)
    .sort(descending)
    .reduce((left, size, rank) => left - Math.min(size, shares[rank] ?? size), SHARD_COUNT);
  const moved = SHARDS.filter((shard) => before.owners[shard] !== after.owners[shard]).length;
  return moved === needed ? null : `${change}: ${moved} shards moved, but moving ${needed} is enough for a balance`;
}
