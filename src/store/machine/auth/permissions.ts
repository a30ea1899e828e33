import type { Permission } from '../../api/auth_pb.ts';
import type { StoreRequest } from '../../api/command_pb.ts';
import { includes, type KeyRange, type Span, spanOf } from '../../api/span.ts';
import { NO_BYTES } from '../../api/wire.ts';

/** The keys that a user's roles allow to be read and written, as sorted spans that neither overlap nor touch. */
export type Rights = Readonly<Record<Access, readonly Span[]>>;
export type Access = 'read' | 'write';

/** Returns whether the user has the given access to every key attached to a lease, or to any lease for `'all'`. */
export type LeaseCheck = (lease: bigint | 'all', use: Access) => boolean;

export function mergePermissions(permissions: readonly Permission[]): Rights {
  const allBut = (other: Access): Span[] => merged(permissions.filter(({ type }) => type !== other).map(spanOf));
  return { read: allBut('write'), write: allBut('read') };
}

/**
 * Returns whether a user without the root role may make a request. Both branches of a transaction are checked, at any
 * depth, so that a denial does not reveal the result of a compare. Attaching a key to a lease, renewing it or revoking
 * it requires write access to all of its keys, because the lease controls their lifetime.
 */
export function permits(rights: Rights, request: StoreRequest, leased: LeaseCheck): boolean {
  const may = (use: Access, { key, end = NO_BYTES }: Pick<KeyRange, 'key'> & Partial<KeyRange>): boolean =>
    covers(rights[use], spanOf({ key, end }));
  switch (request.type) {
    case 'range':
      return may('read', request);
    case 'put':
    case 'delete':
      return (
        may('write', request) &&
        (!request.previous || may('read', request)) &&
        (request.type === 'delete' || request.lease === 0n || leased(request.lease, 'write'))
      );
    case 'txn':
      return (
        request.compares.every((compare) => may('read', compare)) &&
        [...request.success, ...request.failure].every((operation) => permits(rights, operation, leased))
      );
    case 'increment':
      return may('read', request) && may('write', request);
    case 'leaseGrant':
      return true;
    case 'leaseRevoke':
    case 'leaseKeepAlive':
      return leased(request.id, 'write');
    case 'leaseTimeToLive':
      return !request.keys || leased(request.id, 'read');
    case 'leases':
      return leased('all', 'read');
    default:
      return false; // deny by default: all other requests need the root role
  }
}

/** @param spans  must neither overlap nor touch */
export function covers(spans: readonly Span[], { from, to }: Span): boolean {
  return spans.some((span) => includes(span, from) && to <= span.to);
}

function merged(spans: readonly Span[]): Span[] {
  const all: Span[] = [];
  for (const span of spans.toSorted((a, b) => (a.from < b.from ? -1 : 1))) {
    const last = all.at(-1);
    if (last === undefined || last.to < span.from) all.push(span);
    else if (last.to < span.to) all[all.length - 1] = { single: false, from: last.from, to: span.to };
  }
  return all;
}
