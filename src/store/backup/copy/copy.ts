import { randomUUID } from 'node:crypto';
import { AdminError, quoteKey } from '../../admin/errors.ts';
import { unseenRevision } from '../../admin/start-revision.ts';
import { authService } from '../../api/auth_pb.ts';
import { PageSize, readPages } from '../../api/calls/pages.ts';
import { type KeyValue, RangeRequest } from '../../api/kv_pb.ts';
import { LEASES_MAX } from '../../api/lease-limit.ts';
import { isRefused } from '../../api/refusal.ts';
import type { ResponseTo } from '../../api/response.ts';
import type { Backend, EtcdRequest, StoreStatus } from '../../client/backends/backend.ts';
import { type ConnectOptions, connectBackend } from '../../client/connection.ts';
import { RefusedError, UnavailableError } from '../../client/kv/errors.ts';
import { EVERYTHING, put } from '../../machine/requests.ts';
import { type RestoreRecord, stateOf } from '../file/restore-source.ts';

export interface CopyResult {
  /** Number of keys copied. */
  readonly copied: number;
  readonly leases: number;
  /** Source revision at which the keys were read. */
  readonly revision: number;
  /** Revision to which the destination has jumped. Absent if it continues from its own. */
  readonly startRevision?: number;
}

type OnCopied = (keys: number, bytes: number) => void;

/** Part of a store. A lease comes no later than the first of its keys. */
interface Batch {
  readonly leases: readonly { readonly id: bigint; readonly ttlSeconds: number }[];
  readonly kvs: readonly KeyValue[];
}

const CONCURRENCY = 64;
/** Interval between checks for leases to renew. It is well below the minimum TTL of two seconds. */
const RENEW_CHECK_INTERVAL_MS = 250;

/**
 * Writes all keys at one revision, and all leases, to an existing store. The keys get new revisions. Leases keep their
 * IDs, so their holders can renew them in the destination.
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
  for await (const { leases, kvs } of readStore(from, revision)) {
    await forEach(leases, ({ id, ttlSeconds }) => held.grant(id, ttlSeconds));
    await forEach(kvs, async (kv) => {
      await putKey(to, kv);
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
    for await (const batch of readStore(from, revision)) {
      leases += batch.leases.length;
      if (leases > LEASES_MAX)
        throw new AdminError(`a store holds at most ${LEASES_MAX} leases, but the source has ${leases}: revoke some`);
      for (const lease of batch.leases) yield { type: 'lease', ...lease };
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

/** Leases have no history. So a key is left out if its lease has ended since `revision`, which has deleted the key. */
async function* readStore(store: Backend, revision: number): AsyncGenerator<Batch> {
  const isAlive = new Map<bigint, boolean>([[0n, true]]);
  const lookUp = async (ids: readonly bigint[]): Promise<Batch['leases']> => {
    const leases: Batch['leases'][number][] = [];
    const unknown = [...new Set(ids)].filter((id) => !isAlive.has(id));
    await forEach(unknown, async (id) => {
      const { grantedTtlSeconds: ttlSeconds } = await send(store, {
        type: 'leaseTimeToLive',
        id,
        keys: false,
        keysLimit: 0,
      });
      isAlive.set(id, ttlSeconds > 0);
      if (ttlSeconds > 0) leases.push({ id, ttlSeconds });
    });
    return leases;
  };
  yield { leases: await lookUp((await listLeases(store)).map(({ id }) => id)), kvs: [] };
  const everything = RangeRequest.of({ ...EVERYTHING, revision, uncounted: true });
  try {
    for await (const { kvs } of readPages(everything, new PageSize(), (page) => send(store, page))) {
      // etcd lists leases from the local state of a member, which may lag.
      const leases = await lookUp(kvs.map(({ lease }) => lease));
      yield { leases, kvs: kvs.filter(({ lease }) => isAlive.get(lease)) };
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
  readonly #ended = new AbortController();
  readonly #renewing: Promise<void>;

  constructor(store: Backend) {
    this.#store = store;
    this.#renewing = this.#renew();
  }

  async grant(id: bigint, ttlSeconds: number): Promise<void> {
    await send(this.#store, { type: 'leaseGrant', id, ttlSeconds }).catch((error: unknown) => {
      if (!(error instanceof RefusedError && error.code === 'leaseExists')) throw error;
      return send(this.#store, { type: 'leaseKeepAlive', id }); // an earlier run of the copy created this lease, so renew it
    });
    this.held.set(id, { id, everyMs: (ttlSeconds * 1000) / 3, atMs: this.#store.clock.now() });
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

/** Returns whether a server has users, or false if it does not say. etcd 3.4 has no call for the state of authentication. */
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
 * Compares member addresses too, because two etcd clusters bootstrapped with the same names have the same cluster ID.
 */
export function isSameStore(one: StoreStatus, other: StoreStatus): boolean {
  const addresses = ({ members }: StoreStatus): string => members.map(({ clientAddress }) => clientAddress).join();
  return one.clusterId !== 0n && one.clusterId === other.clusterId && addresses(one) === addresses(other);
}
