import type { OptionTypes } from '../../../kernel/options.ts';
import { toByteString } from '../../api/byte-string.ts';
import {
  enqueue,
  entryExists,
  observeFirstWaiter,
  type WaitQueueEntry,
  type WaitQueueResult,
  type WaitQueueStore,
  waitToAcquire,
} from '../../api/calls/wait-queue.ts';
import type { Compare } from '../../api/kv_pb.ts';
import { type Bytes, toBytes, toKey } from '../../client/kv/bytes.ts';
import { rejectForCaller } from '../../client/kv/caller-stack.ts';
import { LeaseLostError, RefusedError } from '../../client/kv/errors.ts';
import { asHandleOf } from '../../client/kv/handles.ts';
import { KeyValue } from '../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../client/kv/key-value-store.ts';
import type { Lease } from '../../client/kv/lease.ts';
import { op } from '../../client/kv/operations.ts';
import type { CallOptions } from '../../client/kv/options/call-options.ts';
import { asOutageOf, isOutageOf } from '../../client/kv/outage-errors.ts';
import { keysRead, type TxnResult } from '../../client/kv/results.ts';
import type { Selection } from '../../client/kv/selection.ts';
import { inBackground } from '../../client/kv/traces.ts';
import { asRecipe } from '../../client/kv/transact/bodies.ts';
import { retryTransient } from '../retry.ts';
import { candidateKey, encodeHolder } from './holder.ts';
import { LocalWaiter } from './local-waiters.ts';

/**
 * A lock, semaphore permit, leadership term or job that this client holds. It is lost if its lease expires, because the
 * process crashed or could not reach the store for the TTL.
 */
export interface Held extends AsyncDisposable {
  /**
   * Aborts when the lock, permit, term or job is lost or released. If the lease expires, the signal aborts before
   * another client can take over, unless this process is paused.
   */
  readonly signal: AbortSignal;
  /** A condition that is true only while this client is the holder. Fence writes with `store.txn().if(lock.holds)`. */
  readonly holds: Compare;
  /**
   * Fencing token, which increases with each new holder. An external system can reject a former holder by remembering
   * the highest token it has seen.
   */
  readonly token: number;
  /** Releases the lock, permit, term or job. `await using` calls this automatically. */
  release(): Promise<void>;
}

/** A term as the leader of an election. */
export interface Term extends Held {
  /** Changes the value that `leaders()` reports for this leader, without a new election. */
  proclaim(value: Bytes): Promise<void>;
}

export interface HoldOptions extends CallOptions {
  /** TTL of the holder's lease. If the process crashes, the next waiter takes over after this time. Default: 10. */
  readonly ttlSeconds?: number;
}

/** Options for a try-lock, which resolves with null instead of waiting. */
export interface IfAvailable extends HoldOptions {
  readonly ifAvailable: true;
}

export interface ElectOptions extends HoldOptions {
  /** The value that `leaders()` reports while this client leads, such as its address. Default: empty. */
  readonly value?: Bytes;
}

/** A distributed semaphore with at most `permits` holders. */
export interface Semaphore {
  /** Takes a permit if one is free, and otherwise resolves with null. */
  acquire(options: IfAvailable): Promise<Held | null>;
  /** Waits for a permit, in arrival order. */
  acquire(options?: HoldOptions): Promise<Held>;
}

/** Parameters for acquiring a lock, permit or leadership. `value` is set only for an election. */
interface AcquireRequest extends ElectOptions {
  readonly name: string;
  readonly permits: number;
  readonly ifAvailable?: boolean;
}

export const LOCK_OPTIONS: OptionTypes<IfAvailable> = {
  ttlSeconds: 'number',
  ifAvailable: 'boolean',
  signal: 'signal',
};
export const ELECT_OPTIONS: OptionTypes<ElectOptions & IfAvailable> = { value: 'custom', ...LOCK_OPTIONS };

const TTL_SECONDS = 10;
/** How often a holder checks that its key still exists, in case an operator deleted it. */
const CHECK_INTERVAL_MS = 1_000;
/** Maximum time that an election waits for the write that records the candidate's host and process id. */
const RECORD_MS_MAX = 250;
/**
 * Maximum number of keys that a waiter watches individually. Above this, it watches the whole wait queue and filters
 * the events.
 */
const WATCHED_KEYS_MAX = 8;

/**
 * Acquires a lock, permit or leadership: grants a lease, joins the wait queue, and waits to reach the front. The lease
 * is revoked on release or failure.
 */
export function acquire(store: KeyValueStore, request: AcquireRequest & IfAvailable): Promise<Term | null>;
export function acquire(store: KeyValueStore, request: AcquireRequest): Promise<Term>;
export function acquire(store: KeyValueStore, request: AcquireRequest): Promise<Term | null> {
  return asRecipe(store, () => enqueueAndWait(store, request));
}

async function enqueueAndWait(store: KeyValueStore, request: AcquireRequest): Promise<Term | null> {
  const { name, value, permits, ifAvailable = false, ttlSeconds = TTL_SECONDS, signal } = request;
  const bytes = toKey(name, 'a name');
  const holder = encodeHolder({ ...store.clock.process, permits });
  const valueBytes = value === undefined ? holder : toBytes(value, 'a value');
  const lease = await store.lease(ttlSeconds, { signal });
  try {
    const ended = signal === undefined ? lease.signal : AbortSignal.any([lease.signal, signal]);
    const queue = waitQueueStore(store, ended);
    const [entry] = await Promise.all([
      enqueue(queue, bytes, lease.id, valueBytes),
      value !== undefined && recordCandidate(store, lease, holder),
    ]);
    const local = permits === 1 || ifAvailable ? null : new LocalWaiter(store, bytes, permits, entry.createRevision);
    const changed: WaitQueueStore['changed'] = (...args) => local?.sleep(ended) ?? queue.changed(...args);
    const waiting = waitToAcquire({ ...queue, changed }, bytes, entry, { permits, ifAvailable });
    const outcome = await waiting.finally(() => local?.leave());
    if (outcome === 'gone')
      throw new LeaseLostError(
        lease.id,
        `this client's key in the wait queue of "${name}" was deleted while it waited`,
      );
    if (outcome !== 'taken') return new HeldLock(store, lease, entry);
  } catch (error) {
    await lease.close();
    return rejectForCaller(error, signal);
  }
  await lease.close();
  return null;
}

/**
 * Records the candidate's process, best effort. The election does not depend on this key: a role limited to `NAME/` may
 * not write it, and its shard may be down.
 */
function recordCandidate(store: KeyValueStore, lease: Lease, holder: Uint8Array): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const cancel = store.clock.after(RECORD_MS_MAX, resolve);
  const done = (): void => resolve();
  store.put(candidateKey(lease.id), holder, { lease, signal: lease.signal }).then(done, done);
  return promise.finally(cancel);
}

export async function* observeLeaders(
  store: KeyValueStore,
  name: string,
  { signal }: CallOptions,
): AsyncGenerator<KeyValue | null> {
  for await (const { first } of observeFirstWaiter(waitQueueStore(store, signal), toKey(name, 'a name'))) {
    yield first === null ? null : new KeyValue(first);
  }
}

/**
 * Adapts a store to the wait queue. Requests are retried, so a waiter keeps waiting while the store is unavailable.
 */
function waitQueueStore(store: KeyValueStore, signal: AbortSignal | undefined): WaitQueueStore {
  const commit: WaitQueueStore['commit'] = (txn) =>
    retryTransient(store.clock, signal, async () => toWaitQueueResult(await store.commit(txn, { signal })));
  const changed: WaitQueueStore['changed'] = async ({ key, end }, revision, only) => {
    if (only === undefined || only.length > WATCHED_KEYS_MAX)
      return firstChange(store, end.length === 0 ? key : { from: key, to: end }, { revision, signal }, only);
    const settled = new AbortController();
    const options = { revision, signal: AbortSignal.any([settled.signal, ...(signal ? [signal] : [])]) };
    await Promise.race(only.map((each) => firstChange(store, each, options))).finally(() => settled.abort());
  };
  return { commit, changed };
}

/** Resolves at the first change, or at a compaction. With `only`, it ignores the changes to other keys. */
async function firstChange(
  store: KeyValueStore,
  keys: Uint8Array | Selection,
  options: CallOptions & { readonly revision: number },
  only?: readonly Uint8Array[],
): Promise<void> {
  const wanted = only && new Set(only.map((key) => toByteString(key)));
  try {
    for await (const { key } of store.watch(keys, options)) if (wanted?.has(toByteString(key)) ?? true) return;
  } catch (error) {
    if (!(error instanceof RefusedError && error.code === 'compacted')) throw error;
  }
}

function toWaitQueueResult({ revision, succeeded, results: [first] }: TxnResult): WaitQueueResult {
  return { revision, succeeded, found: keysRead(first), more: first?.type === 'get' && first.more };
}

/** An acquired lock, permit or term: an entry at the front of a wait queue. */
class HeldLock implements Term {
  readonly token: number;
  readonly holds: Compare;
  readonly signal: AbortSignal;
  readonly #store: KeyValueStore;
  readonly #lease: Lease;
  #stopNextCheck: () => void;

  constructor(store: KeyValueStore, lease: Lease, entry: WaitQueueEntry) {
    this.#store = store;
    this.#lease = lease;
    this.token = entry.createRevision;
    this.signal = lease.signal;
    this.holds = asHandleOf(store, 'lock.holds', entryExists(entry));
    // An operator can break a lock by deleting its key. The lease survives that, so poll to check that the key still
    // exists.
    this.#stopNextCheck = inBackground(() => this.#checkLater());
    this.signal.addEventListener('abort', () => this.#stopNextCheck(), { once: true });
  }

  async proclaim(value: Bytes): Promise<void> {
    const put = op.put(this.holds.key, value, { lease: this.#lease });
    const { succeeded } = await asRecipe(this.#store, () => this.#store.txn().if(this.holds).then(put).commit());
    if (succeeded) return;
    await this.release();
    const error = new LeaseLostError(this.#lease.id, 'this client is no longer the leader');
    throw isOutageOf(this.#store, this.signal.reason) ? asOutageOf(this.#store, error) : error;
  }

  release(): Promise<void> {
    return this.#lease.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  toJSON(): object {
    return { token: this.token };
  }

  #checkLater(): () => void {
    return this.#store.clock.after(CHECK_INTERVAL_MS, () => {
      this.#stopNextCheck = this.#checkLater();
      this.#check().catch(() => {});
    });
  }

  async #check(): Promise<void> {
    const { succeeded } = await this.#store.txn().if(this.holds).commit();
    if (!succeeded) await this.release();
  }
}
