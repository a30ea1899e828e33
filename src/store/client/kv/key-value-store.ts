import type { Bytes } from './bytes.ts';
import type { Change, WatchOptions, WatchProgress, WatchProgressOptions } from './change.ts';
import type { Clock } from './clock.ts';
import type { ConditionResult, DeleteOptions, PutOptions } from './conditional-writes.ts';
import type { KeyValue } from './key-value.ts';
import type { Lease, LeaseOptions } from './lease.ts';
import type { RangeOptions, Txn } from './operations.ts';
import type { CountOptions, GetOptions, IncrementOptions, ReadOptions } from './options/call-options.ts';
import type { DeleteResult, PutResult, TxnResult } from './results.ts';
import type { DeleteSelection, Selection } from './selection.ts';
import type { Transaction, TransactOptions } from './transact/transaction.ts';
import type { TxnBuilder } from './txn-builder.ts';

/** The part of `Store` that recipes are written against: keys, transactions, watches and leases. */
export interface KeyValueStore {
  /** Time, timers and randomness for this store. Under `simulate()` they are those of the store's simulated machine. */
  readonly clock: Clock;

  /**
   * Reads one key. Resolves with null if the key does not exist.
   * @throws RefusedError `compacted` or `futureRevision`, if the requested revision is not available
   *
   * @example
   * ```ts
   * const kv = await store.get('greeting');
   * console.log(kv?.valueText ?? 'not found');
   * ```
   */
  get(key: Bytes, options?: GetOptions): Promise<KeyValue | null>;

  /**
   * Reads any number of keys at one revision. The result has one element for each key, which is null if the key does
   * not exist.
   *
   * @example
   * ```ts
   * const [name, email] = await store.getMany(['users/7/name', 'users/7/email']);
   * ```
   */
  getMany(keys: readonly Bytes[], options?: GetOptions): Promise<(KeyValue | null)[]>;

  /**
   * Iterates over the selected keys, by default in ascending byte order. Keys are fetched in pages, all at the same
   * revision, so the iteration sees a consistent snapshot. If `sortBy` is not `key`, all keys are fetched in one request.
   * @throws RefusedError `compacted`, if the snapshot's revision is compacted during the iteration. Without `revision`
   *   and revision filters, only if the keys that are still to be read have changed too
   *
   * @example
   * ```ts
   * for await (const kv of store.range({ prefix: 'jobs/' }, { limit: 10 })) console.log(kv.keyText);
   * ```
   */
  range(keys: Selection, options?: RangeOptions): AsyncIterable<KeyValue>;

  /**
   * Counts the selected keys.
   *
   * @example
   * ```ts
   * console.log(await store.count({ prefix: 'jobs/' }));
   * ```
   */
  count(keys: Selection, options?: CountOptions): Promise<number>;

  /** Like `watch` without `progressIntervalMs`, but also yields cursors while the watched keys do not change. */
  watch(
    keys: Bytes | Selection,
    options: WatchProgressOptions,
  ): AsyncIterable<(Change & { readonly cursor: string }) | WatchProgress>;

  /**
   * Streams the changes to the selected keys, each exactly once and in revision order. The watch sees all writes that this
   * client sends after this call, and those of other clients from about one round trip later. It resumes where it left
   * off after a disconnect or failover. To end it, break out of the loop, abort the signal or call the iterator's
   * `return()`. To resume after a restart, pass the last change's `cursor` as `after`.
   * @throws RefusedError `compacted`, if the next change has been compacted, or with `previous` the value that it
   *   replaced. Read the current state and watch from its revision plus one, or pass `initial: true`, which does so
   *   automatically unless the watch has `after`.
   *
   * @example
   * ```ts
   * await store.put('flags/dark', 'on');
   * for await (const change of store.watch({ prefix: 'flags/' }, { initial: true })) {
   *   console.log(change.keyText, change.kv?.valueText ?? 'deleted');
   *   break;
   * }
   * ```
   */
  watch(keys: Bytes | Selection, options?: WatchOptions): AsyncIterable<Change & { readonly cursor: string }>;

  /**
   * Creates or overwrites one key, optionally with a TTL or under a condition.
   *
   * @example
   * ```ts
   * const { revision } = await store.put('greeting', 'hello');
   * const { succeeded } = await store.put('codes/42', 'pending', { ttlMs: 60_000, ifAbsent: true });
   * ```
   */
  put(key: Bytes, value: Bytes, options?: PutOptions): Promise<PutResult & ConditionResult>;

  /**
   * Atomically adds the integer `by` (default: 1) to a key that holds a decimal integer, and resolves with the new
   * value. A missing key counts as 0, and an existing key keeps its TTL or lease. It is never applied twice: after
   * `unknownOutcome` it is not retried.
   * @throws RefusedError `notANumber` if the key holds something else, or `numberTooLarge` if the result is not a safe
   *   integer. The value is unchanged.
   *
   * @example
   * ```ts
   * console.log(await store.increment('page-views'));
   * ```
   */
  increment(key: Bytes, by?: number, options?: IncrementOptions): Promise<number>;

  /**
   * Deletes one key or all selected keys. If no key matches, the call succeeds with `deleted: 0` and the revision does
   * not change. Deleting every key needs `{ all: true }`.
   *
   * @example
   * ```ts
   * const { deleted } = await store.delete({ prefix: 'jobs/' });
   * ```
   */
  delete(keys: Bytes | DeleteSelection, options?: DeleteOptions): Promise<DeleteResult & ConditionResult>;

  /**
   * Starts building an atomic if-then-else transaction, as in etcd. Use it for compare-and-swap and for writing several
   * keys at once.
   *
   * @example
   * ```ts
   * const seen = await store.get('counter');
   * const { succeeded } = await store
   *   .txn()
   *   .if(compare.modRevision('counter').equals(seen?.modRevision ?? 0))
   *   .then(op.put('counter', String(Number(seen?.valueText ?? 0) + 1)))
   *   .commit();
   * ```
   */
  txn(): TxnBuilder;

  /**
   * Commits a transaction given as a plain object; `txn()` builds the same with chained calls. The `consistency` option
   * applies only if the transaction is read-only.
   *
   * @example
   * ```ts
   * await store.commit({ success: [op.put('from', '5'), op.put('to', '15')] });
   * ```
   */
  commit(txn: Txn, options?: ReadOptions): Promise<TxnResult>;

  /**
   * Runs `body` as a serializable transaction with optimistic concurrency control. All reads see one snapshot. Writes
   * are buffered, and committed atomically after `body` returns. If a key that was read has changed by then, nothing is
   * written and `body` is retried, so it must have no other side effects. The same holds if a key was added to, changed
   * in or deleted from a range that was read. A transaction can write up to 20,000 keys, jobs and messages. The keys
   * that it has read are sent with the writes, and must fit into the same request, of 1.5 MiB by default. Queues, collections and
   * topics take part through their `in(tx)`. Conflicting calls of one client run one after the other.
   *
   * A read without `tx` in `body` is checked at the commit too, unless it names a `revision` or a `consistency`. A write
   * without `tx` is refused, and so is a read without `tx` of a key that `body` has written. See `outsideTransaction`.
   *
   * @example
   * ```ts
   * const visits = await store.transact(async (tx) => {
   *   const next = Number((await tx.get('visits'))?.valueText ?? 0) + 1;
   *   tx.put('visits', String(next));
   *   return next;
   * });
   * ```
   */
  transact<R>(body: (transaction: Transaction) => R | PromiseLike<R>, options?: TransactOptions): Promise<R>;

  /**
   * Runs `work` apart from the transaction whose function calls it, and resolves with its result. Its reads are not
   * checked, and its writes are allowed: they take effect at once, even if the transaction fails, and again with each retry.
   *
   * @example
   * ```ts
   * await store.transact(async (tx) => {
   *   await store.outsideTransaction(() => store.increment('attempts'));
   *   tx.put('order', 'placed');
   * });
   * ```
   */
  outsideTransaction<R>(work: () => R | PromiseLike<R>): Promise<R>;

  /**
   * Grants a lease with a TTL of `ttlSeconds`, raised to the minimum of 2. The client renews the lease in the
   * background until it is closed. If renewals stop, for example because the process crashes, the lease expires and all
   * attached keys are deleted at one revision. `lease.signal` aborts after 98% of the TTL without a renewal; the margin
   * allows for clock drift.
   *
   * @example
   * ```ts
   * await using lease = await store.lease(10);
   * await store.put('workers/7', 'here', { lease });
   * console.log(lease.signal.aborted); // true once the lease is lost
   * ```
   */
  lease(ttlSeconds: number, options?: LeaseOptions): Promise<Lease>;
}
