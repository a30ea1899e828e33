import { randomUUID } from 'node:crypto';
import { AdminError, quoteKey } from '../../admin/errors.ts';
import { unseenRevision } from '../../admin/start-revision.ts';
import { authService } from '../../api/auth_pb.ts';
import { PageSize, readPages } from '../../api/calls/pages.ts';
import { CLOCK_ID, deadlineOf, isReplacementId, isReservedId } from '../../api/deadline.ts';
import { type KeyValue, RangeRequest } from '../../api/kv_pb.ts';
import { LeaseTimeToLiveRequest } from '../../api/lease_pb.ts';
import { LEASES_MAX } from '../../api/lease-limit.ts';
import { isRefused } from '../../api/refusal.ts';
import type { ResponseTo } from '../../api/response.ts';
import type { Backend, EtcdRequest, StoreStatus } from '../../client/backends/backend.ts';
import { type ConnectOptions, connectBackend } from '../../client/connection.ts';
import { RefusedError, UnavailableError } from '../../client/kv/errors.ts';
import { EVERYTHING, put } from '../../machine/requests.ts';
import { alternativeId, LeaseConversion } from '../file/lease-conversion.ts';
import { type RestoreRecord, type SourceClock, stateOf } from '../file/restore-source.ts';

export interface CopyResult {
  /** Number of keys copied. */
  readonly copied: number;
  readonly leases: number;
  /** Source revision at which the keys were read. */
  readonly revision: number;
  /** Revision to which the destination was raised before the copy. Absent if it continues from its own revision. */
  readonly startRevision?: number;
}

type OnCopied = (keys: number, bytes: number) => void;

interface CopiedLease {
  readonly id: bigint;
  readonly ttlSeconds: number;
  /** Whether a client may renew the lease, and so needs this id. Otherwise any id will do. */
  readonly needsId: boolean;
}

/** A batch of a store's data. Each lease comes in the same batch as its first key, or in an earlier one. */
interface Batch {
  readonly leases: readonly CopiedLease[];
  readonly kvs: readonly KeyValue[];
}

const SHARDED_MEANWHILE =
  'the source was sharded while it was being copied, which has changed the leases of its keys, so the copy did not finish: copy again';
const CONCURRENCY = 64;
/** Interval between checks for leases to renew. It is well below the minimum TTL of two seconds. */
const RENEW_CHECK_INTERVAL_MS = 250;

/**
 * Writes all keys at one revision, and all leases, to an existing store. The keys get new revisions. Leases keep their
 * IDs, so their holders can renew them in the destination. Deadlines become leases.
 * @param prepare  is called before anything is written, and returns the `startRevision`, if any
 */
export async function copyStore(
  from: Backend,
  to: Backend,
  onProgress: OnCopied,
  prepare: (sourceRevision: number) => Promise<number | null>,
): Promise<CopyResult> {
  const revision = await currentRevision(from);
  const startRevision = await prepare(revision);
  await using held = new HeldLeases(to);
  let [copied, bytes] = [0, 0];
  const keepsReservedIds = async (): Promise<boolean> => (await readClock(to)) === null && (await isEtcd(from));
  for await (const { leases, kvs } of readStore(from, revision, keepsReservedIds)) {
    await forEach(leases, (lease) => held.grant(lease));
    await forEach(kvs, async (kv) => {
      await putKey(to, { ...kv, lease: held.idOf(kv.lease) });
      copied += 1;
      bytes += kv.key.length + kv.value.length;
      onProgress(copied, bytes);
    });
  }
  return { copied, leases: held.held.size, revision, ...(startRevision !== null && { startRevision }) };
}

async function putKey(to: Backend, { key, value, lease }: KeyValue): Promise<void> {
  try {
    await send(to, put(key, value, { lease }));
  } catch (error) {
    if (error instanceof Error) {
      const isTooLarge = error instanceof RefusedError && error.code === 'requestTooLarge';
      const hint = isTooLarge
        ? " (raise the target's --max-request-bytes and copy again, or copy into a new directory)"
        : '';
      const where = `the key ${quoteKey(key)}, whose value has ${value.length} bytes${hint}`;
      error.message = `the copy stopped at ${where}: ${error.message}`;
    }
    throw error;
  }
}

/**
 * Creates a single-member store from all keys at one revision, and all leases. As after a restore, the keys keep their
 * revisions and versions, and the store starts at `startRevision` with its history compacted.
 * @param chooseStart  overrides the default `startRevision`
 */
export async function copyToNewDirectory(
  from: Backend,
  directory: string,
  onProgress: OnCopied,
  chooseStart: (sourceRevision: number) => number | undefined = () => undefined,
): Promise<CopyResult> {
  // Imported lazily, so that a copy between servers does not load the storage engine.
  const { restore } = await import('../restore/restore-directory.ts');
  const revision = await currentRevision(from);
  const startRevision = chooseStart(revision) ?? unseenRevision({ revision, takenAt: null }, Date.now());
  let [copied, bytes, leases] = [0, 0, 0];
  async function* records(): AsyncGenerator<RestoreRecord> {
    for await (const batch of readStore(from, revision, () => isEtcd(from))) {
      leases += batch.leases.length;
      if (leases > LEASES_MAX)
        throw new AdminError(`a store holds at most ${LEASES_MAX} leases, but the source has ${leases}: revoke some`);
      for (const { id, ttlSeconds } of batch.leases) yield { type: 'lease', id, ttlSeconds };
      for (const kv of batch.kvs) {
        // A range does not tell the position of a key within its revision. Any distinct number will do.
        yield { type: 'key', kv, sub: copied };
        copied += 1;
        bytes += kv.key.length + kv.value.length;
      }
      onProgress(copied, bytes);
    }
  }
  await restore(stateOf({ id: randomUUID(), records }), {
    members: new Map([['a', null]]),
    directories: new Map([['a', directory]]),
    revision: startRevision,
    allowsOtherFiles: true,
  });
  return { copied, leases, revision, startRevision };
}

export async function currentRevision(store: Backend): Promise<number> {
  return (await send(store, RangeRequest.of({ key: EVERYTHING.key }))).revision;
}

/** Reads a store's replicated clock. Returns null for a store without deadlines. */
async function readClock(store: Backend): Promise<SourceClock | null> {
  const { clock } = await send(store, LeaseTimeToLiveRequest.of({ id: CLOCK_ID }));
  return clock && { timeMs: clock.timeMs };
}

/**
 * Returns whether the store is etcd, whose clients may have chosen any lease id. In Coterie, a lease with a reserved id
 * comes from the `copy` of 0.10.
 */
async function isEtcd(store: Backend): Promise<boolean> {
  return (await store.status(undefined)).version === undefined;
}

/**
 * Yields a store's keys at `revision`, with their leases. Leases have no history, so a key is omitted if its lease has
 * ended since then, which has also deleted the key.
 */
async function* readStore(
  store: Backend,
  revision: number,
  keepsReservedIds: () => Promise<boolean>,
): AsyncGenerator<Batch> {
  const clock = await readClock(store);
  const isDeadline = (id: bigint): boolean => clock !== null && deadlineOf(id) !== null;
  const granted = new Map<bigint, number>();
  const asked = new Set([0n]);
  const conversion = new LeaseConversion(granted, clock);
  let keepsIds: boolean | null = null;
  const convert = (id: bigint): bigint => (keepsIds ? id : conversion.convert(id));
  const lookUp = async (ids: readonly bigint[]): Promise<CopiedLease[]> => {
    const unknown = [...new Set(ids)].filter((id) => !asked.has(id) && !isDeadline(id));
    if (unknown.some(isReservedId)) keepsIds ??= await keepsReservedIds();
    await forEach(unknown, async (id) => {
      const { grantedTtlSeconds } = await send(store, LeaseTimeToLiveRequest.of({ id }));
      asked.add(id);
      if (grantedTtlSeconds > 0) granted.set(id, grantedTtlSeconds);
    });
    return unknown.flatMap((id) => {
      const ttlSeconds = granted.get(id);
      const needsId = convert(id) === id && !isReplacementId(id);
      return ttlSeconds === undefined ? [] : { id: convert(id), ttlSeconds, needsId };
    });
  };
  yield { leases: await lookUp((await listLeases(store)).map(({ id }) => id)), kvs: [] };
  const everything = RangeRequest.of({ ...EVERYTHING, revision, uncounted: true });
  try {
    for await (const page of readPages(everything, new PageSize(), (request) => send(store, request))) {
      if (clock !== null && (await readClock(store)) === null) throw new AdminError(SHARDED_MEANWHILE);
      // etcd lists leases from the local state of a member, which may lag.
      const leases = await lookUp(page.kvs.map(({ lease }) => lease));
      const earlierReplacements = conversion.added.size;
      const kvs = page.kvs
        .filter(({ lease }) => lease === 0n || granted.has(lease) || isDeadline(lease))
        .map((kv) => ({ ...kv, lease: convert(kv.lease) }));
      for (const [id, ttlSeconds] of conversion.added.entries().drop(earlierReplacements))
        leases.push({ id, ttlSeconds, needsId: false });
      yield { leases, kvs };
    }
  } catch (error) {
    if (!(error instanceof RefusedError && error.code === 'compacted')) throw error;
    const what = `the source compacted revision ${revision} while it was being copied, so the copy did not finish`;
    const remedy = 'Stop its writers or its automatic compaction and copy again, or restore a snapshot of it';
    throw new RefusedError('compacted', `${what}. ${remedy}`);
  }
}

async function listLeases(store: Backend): Promise<readonly { readonly id: bigint }[]> {
  return (await send(store, { type: 'leases' })).leases;
}

/**
 * Keeps the copied leases alive in the destination during the copy, while their holders still renew them at the source.
 */
class HeldLeases implements AsyncDisposable {
  readonly held = new Map<bigint, { readonly id: bigint; readonly everyMs: number; atMs: number }>();
  readonly #store: Backend;
  readonly #chosenIds = new Map<bigint, bigint>();
  readonly #ended = new AbortController();
  readonly #renewing: Promise<void>;

  constructor(store: Backend) {
    this.#store = store;
    this.#renewing = this.#renew();
  }

  async grant({ id, ttlSeconds, needsId }: CopiedLease): Promise<void> {
    let chosen = id;
    if (!needsId) {
      while (!(await this.#claim(chosen, ttlSeconds))) chosen = alternativeId(chosen);
      this.#chosenIds.set(id, chosen);
    } else if (!(await this.#create(id, ttlSeconds))) {
      await send(this.#store, { type: 'leaseKeepAlive', id }); // an earlier run of the copy created this lease, so renew it
    }
    this.held.set(chosen, { id: chosen, everyMs: (ttlSeconds * 1000) / 3, atMs: this.#store.clock.now() });
  }

  /** Returns the id that a lease has in the destination. */
  idOf(id: bigint): bigint {
    return this.#chosenIds.get(id) ?? id;
  }

  /** Grants a lease. Returns false if it already exists. */
  async #create(id: bigint, ttlSeconds: number): Promise<boolean> {
    try {
      await send(this.#store, { type: 'leaseGrant', id, ttlSeconds });
      return true;
    } catch (error) {
      if (error instanceof RefusedError && error.code === 'leaseExists') return false;
      throw error;
    }
  }

  /**
   * Creates a lease, or renews an empty one with the same TTL, so that repeated copies do not use up the leases. Returns
   * false for a lease with keys, which a renewal would keep for too long.
   */
  async #claim(id: bigint, ttlSeconds: number): Promise<boolean> {
    if (await this.#create(id, ttlSeconds)) return true;
    const found = await send(this.#store, LeaseTimeToLiveRequest.of({ id, keys: true, keysLimit: 1 })).catch(
      (error: unknown) =>
        error instanceof RefusedError && error.code === 'permissionDenied' ? null : Promise.reject(error),
    );
    if (found?.grantedTtlSeconds !== ttlSeconds || found.keys.length > 0 || this.held.has(id)) return false;
    return (await send(this.#store, { type: 'leaseKeepAlive', id })).ttlSeconds > 0;
  }

  async #renew(): Promise<void> {
    const { clock } = this.#store;
    const { signal } = this.#ended;
    while (!signal.aborted) {
      const due = [...this.held.values()].filter(({ atMs, everyMs }) => clock.now() - atMs >= everyMs);
      const renewed = forEach(due, async (lease) => {
        await send(this.#store, { type: 'leaseKeepAlive', id: lease.id });
        lease.atMs = clock.now();
      });
      await Promise.allSettled([renewed, clock.wait(RENEW_CHECK_INTERVAL_MS, signal)]); // failed renewals are retried in the next round
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#ended.abort();
    return this.#renewing;
  }
}

async function forEach<T>(items: readonly T[], call: (item: T) => Promise<unknown>): Promise<void> {
  for (let at = 0; at < items.length; at += CONCURRENCY) await Promise.all(items.slice(at, at + CONCURRENCY).map(call));
}

async function send<Request extends EtcdRequest>(store: Backend, request: Request): Promise<ResponseTo<Request>> {
  const response = await store.call(request, undefined);
  if (isRefused(response)) throw new RefusedError(response.code, response.message);
  return response;
}

/**
 * Returns whether a server has users, or false if that cannot be determined. It lists the users, because etcd 3.4 has
 * no AuthStatus call.
 */
export async function hasUsers(endpoints: readonly string[], options: ConnectOptions): Promise<boolean> {
  const backend = connectBackend(endpoints, options);
  const letProcessEnd = backend.clock.keepProcess();
  try {
    const { userList } = authService;
    return (await backend.request(userList, userList.request.of(), true)).users.length > 0;
  } catch (error) {
    // Only root may list the users.
    if (error instanceof RefusedError) return error.code === 'permissionDenied';
    if (error instanceof UnavailableError) return false;
    throw error;
  } finally {
    await backend.close().finally(letProcessEnd);
  }
}

/**
 * Returns whether two statuses are of the same store. Compares member addresses too, because two etcd clusters
 * bootstrapped with the same names have the same cluster ID.
 */
export function isSameStore(one: StoreStatus, other: StoreStatus): boolean {
  const addresses = ({ members }: StoreStatus): string => members.map(({ clientAddress }) => clientAddress).join();
  return one.clusterId !== 0n && one.clusterId === other.clusterId && addresses(one) === addresses(other);
}
