/** Reads leases a page at a time. */
import { LeasesRequest, LeaseTimeToLiveRequest, type LeaseTimeToLiveResponse } from '../../api/lease_pb.ts';
import { InvalidArgumentError } from '../kv/errors.ts';
import type { ConsoleStore, PageContext } from './context.ts';
import { yieldIfDue } from './time-slice.ts';

const LEASES_PER_BATCH = 10;

export function parseLeaseId(digits: string): bigint {
  if (/^[\da-f]{1,16}$/i.test(digits)) return BigInt.asIntN(64, BigInt(`0x${digits}`));
  throw new InvalidArgumentError(`a lease id must be up to 16 hexadecimal digits: got "${digits.slice(0, 40)}"`);
}

/** Asks for one key more than `keysMax`, which shows whether there are more. etcd returns all keys anyway. */
export function readLease(store: ConsoleStore, id: bigint, keysMax: number): Promise<LeaseTimeToLiveResponse> {
  return store.queryLeases(LeaseTimeToLiveRequest.of({ id, keys: true, keysLimit: keysMax + 1 }));
}

export interface LeasePage {
  readonly leases: readonly LeaseTimeToLiveResponse[];
  readonly total: number;
  /** The last lease of this page, if more follow it. */
  readonly last: bigint | null;
}

/** Reads the leases that follow the parameter `after`, in the order of their ids. */
export async function readLeasePage({ store, query }: PageContext, size: number, keysMax: number): Promise<LeasePage> {
  const after = query.has('after') ? BigInt.asUintN(64, parseLeaseId(query.get('after') ?? '')) : 0n;
  const { leases: all } = await store.queryLeases(LeasesRequest.of());
  const following = BigUint64Array.from(all, ({ id }) => id)
    .filter((id) => id > after)
    .sort();
  const ids = Array.from(following.subarray(0, size), (id) => BigInt.asIntN(64, id));
  const leases: LeaseTimeToLiveResponse[] = [];
  for (let at = 0; at < ids.length; at += LEASES_PER_BATCH) {
    await yieldIfDue(store);
    const batch = ids.slice(at, at + LEASES_PER_BATCH);
    leases.push(...(await Promise.all(batch.map((id) => readLease(store, id, keysMax)))));
  }
  const last = following.length > size ? (ids.at(-1) ?? null) : null;
  return { leases: leases.filter(({ ttlSeconds }) => ttlSeconds >= 0), total: all.length, last };
}
