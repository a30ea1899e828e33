/** Reads leases a page at a time. */
import { isDeadlineIn } from '../api/calls/is-deadline.ts';
import { CLOCK_ID, isReservedId } from '../api/deadline.ts';
import { LeasesRequest, LeaseTimeToLiveRequest, type LeaseTimeToLiveResponse } from '../api/lease_pb.ts';
import { keysInside } from '../api/namespace-prefix.ts';
import { InvalidArgumentError } from '../client/kv/errors.ts';
import { leaseDigits } from '../machine/lease/leases.ts';
import { type ConsoleStore, isInNamespace, type PageContext } from './context.ts';
import type { Parameters } from './html.ts';
import { keyParameters, resolveStart } from './key-links.ts';
import { scanKeys } from './key-scan.ts';
import { yieldIfDue } from './time-slice.ts';

const LEASES_PER_BATCH = 10;
/** In a namespace, the maximum number of keys that a page examines, both of the namespace and of one lease. */
const KEYS_EXAMINED_MAX = 10_000;

/** A lease with those of its keys that are in the viewer's namespace. */
export interface ShownLease extends LeaseTimeToLiveResponse {
  /** Whether revoking the lease could delete keys outside the namespace. */
  readonly mayBeShared: boolean;
  /** Whether the id is a TTL deadline, which cannot be revoked, and not a real lease. */
  readonly isDeadline: boolean;
}

export function parseLeaseId(digits: string): bigint {
  if (/^[\da-f]{1,16}$/i.test(digits)) return BigInt.asIntN(64, BigInt(`0x${digits}`));
  throw new InvalidArgumentError(`a lease id must be up to 16 hexadecimal digits: got "${digits.slice(0, 40)}"`);
}

/** Reads a lease for display. In a namespace, a lease that has no key in that namespace is shown as expired. */
export async function readShownLease(context: PageContext, id: bigint, keysMax: number): Promise<ShownLease> {
  const { store } = context;
  const isDeadline = await isDeadlineIn(id, (query) => store.queryLeases(query));
  if (!isInNamespace(context)) return { ...(await readLease(store, id, keysMax)), id, isDeadline, mayBeShared: false };
  const whole = await readLease(store.root, id, KEYS_EXAMINED_MAX);
  const keys = keysInside(store.prefix, whole.keys);
  const mayBeShared = keys.length < whole.keys.length || keys.length > KEYS_EXAMINED_MAX;
  return { ...whole, id, isDeadline, keys, mayBeShared, ttlSeconds: keys.length === 0 ? -1 : whole.ttlSeconds };
}

/**
 * Reads a lease with one key more than `keysMax`, which shows whether there are more. etcd ignores the limit and
 * returns all keys.
 */
function readLease(store: ConsoleStore, id: bigint, keysMax: number): Promise<LeaseTimeToLiveResponse> {
  return store.queryLeases(LeaseTimeToLiveRequest.of({ id, keys: true, keysLimit: keysMax + 1 }));
}

export interface LeasePage {
  readonly leases: readonly LeaseTimeToLiveResponse[];
  /** Total number of leases, or null if it is not known. */
  readonly total: number | null;
  /** The parameters of the next page, if there is one. */
  readonly next: Parameters | null;
}

export function readLeasePage(context: PageContext, size: number, keysMax: number): Promise<LeasePage> {
  return isInNamespace(context) ? readLeasesOfKeys(context, size) : readLeasesOfStore(context, size, keysMax);
}

/** Reads the leases that follow the parameter `after`, in the order of their ids. */
async function readLeasesOfStore({ store, query }: PageContext, size: number, keysMax: number): Promise<LeasePage> {
  const after = query.has('after') ? BigInt.asUintN(64, parseLeaseId(query.get('after') ?? '')) : 0n;
  const { leases: all } = await store.queryLeases(LeasesRequest.of());
  const following = BigUint64Array.from(all, ({ id }) => id)
    .filter((id) => id > after)
    .sort();
  const ids = Array.from(following.subarray(0, size), (id) => BigInt.asIntN(64, id));
  const leases = await readLive(store, ids, (id) => readLease(store, id, keysMax));
  const last = following.length > size ? ids.at(-1) : undefined;
  return { leases, total: all.length, next: last === undefined ? null : { after: leaseDigits(last) } };
}

/** Reads the leases of the keys that follow the parameter `after`. Each has only the keys that this page has examined. */
async function readLeasesOfKeys(context: PageContext, size: number): Promise<LeasePage> {
  const { store, query } = context;
  const keysByLease = new Map<bigint, Uint8Array[]>();
  const hasDeadlines = await isDeadlineIn(CLOCK_ID, (request) => store.queryLeases(request));
  const { last } = await scanKeys(context, {
    prefix: '',
    start: await resolveStart(context),
    foundMax: size,
    examinedMax: KEYS_EXAMINED_MAX,
    matches({ key, lease }) {
      if (lease === 0n || (hasDeadlines && isReservedId(lease))) return false;
      const keys = keysByLease.get(lease) ?? [];
      keysByLease.set(lease, keys);
      return keys.push(key) === 1;
    },
  });
  const leases = await readLive(store, [...keysByLease.keys()], async (id) => ({
    ...(await store.queryLeases(LeaseTimeToLiveRequest.of({ id }))),
    keys: keysByLease.get(id) ?? [],
  }));
  const isWhole = last === null && !query.has('after') && context.readable === null;
  return { leases, total: isWhole ? leases.length : null, next: last && keyParameters('after', last.key) };
}

async function readLive(
  store: ConsoleStore,
  ids: readonly bigint[],
  read: (id: bigint) => Promise<LeaseTimeToLiveResponse>,
): Promise<LeaseTimeToLiveResponse[]> {
  const leases: LeaseTimeToLiveResponse[] = [];
  for (let at = 0; at < ids.length; at += LEASES_PER_BATCH) {
    await yieldIfDue(store);
    const batch = ids.slice(at, at + LEASES_PER_BATCH);
    leases.push(...(await Promise.all(batch.map(read))));
  }
  return leases.filter(({ ttlSeconds }) => ttlSeconds >= 0);
}
