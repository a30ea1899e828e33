import type { QueueStatus } from '../api/calls/queue-stats.ts';
import type { BackupOptions, PurgeResult, SavedBackup, StoreStatus } from '../client/backends/backend.ts';
import type { Bytes } from '../client/kv/bytes.ts';
import type { KeyValue } from '../client/kv/key-value.ts';
import type { KeyValueStore } from '../client/kv/key-value-store.ts';
import type { CallOptions } from '../client/kv/options/call-options.ts';
import type { Collection } from '../recipes/collection/collection.ts';
import type { AnyIndexDefinition, CollectionOptions } from '../recipes/collection/indexes/types.ts';
import type { CronOptions, Run } from '../recipes/cron/cron.ts';
import type { CronStatus, TriggerOptions } from '../recipes/cron/cron-admin.ts';
import type { ListOptions } from '../recipes/listing.ts';
import type { ElectOptions, Held, HoldOptions, IfAvailable, Semaphore, Term } from '../recipes/lock/lock.ts';
import type { Queue, QueueOptions, SchemaOption } from '../recipes/queue/queue.ts';
import type { Worker } from '../recipes/queue/worker/worker.ts';
import type { RateLimit } from '../recipes/rate-limiter/permits.ts';
import type { RateLimiter } from '../recipes/rate-limiter/rate-limiter.ts';
import type { StandardSchema } from '../recipes/standard-schema.ts';
import type { Topic, TopicOptions } from '../recipes/topic/topic.ts';

/**
 * A strongly consistent key-value store, either embedded in this process (`open`) or served by a cluster (`connect`).
 *
 * Keys and values are bytes; strings are encoded as UTF-8. Every write increments the store's revision, and reads can
 * ask for any revision that has not been compacted. A write is applied at most once. Errors have a `code` from
 * `ErrorCode`: `unavailable` is always safe to retry, while `unknownOutcome` means that the write may have been
 * applied.
 *
 * @example
 * ```ts
 * import { compare, op, open } from 'coterie';
 *
 * await using store = await open('./.data');
 * await store.put('greeting', 'hello');
 * console.log((await store.get('greeting'))?.valueText); // hello
 *
 * for await (const { keyText, valueText } of store.range({ prefix: 'g' })) console.log(keyText, valueText);
 *
 * const { succeeded } = await store
 *   .txn()
 *   .if(compare.version('owner').equals(0))
 *   .then(op.put('owner', 'me'))
 *   .commit();
 * console.log(succeeded); // true only the first time
 * ```
 */
export interface Store extends KeyValueStore, AsyncDisposable {
  /**
   * Acquires a distributed lock. Waiters are served in arrival order. The lock is released when `work` settles, at the
   * end of `await using`, or by `release()`. It is compatible with `etcdctl lock` and the locks of etcd's clients.
   *
   * With `ifAvailable`, the call resolves with null if the lock is taken, and `work` does not run.
   *
   * The lock is lost if the store is unreachable for `ttlSeconds` (default: 10), and `lock.signal` then aborts. To
   * fence off a holder that has lost the lock, guard writes to the store with `lock.holds`, and pass the fencing token
   * `lock.token` to other systems.
   *
   * @example
   * ```ts
   * await store.lock('nightly', async (lock) => {
   *   const { succeeded } = await store.txn().if(lock.holds).then(op.put('report', 'done')).commit();
   *   console.log(succeeded); // false if the lock was lost meanwhile
   * });
   * ```
   */
  lock(name: string, options: IfAvailable): Promise<Held | null>;
  lock(name: string, options?: HoldOptions): Promise<Held>;
  lock<R>(name: string, work: (lock: Held) => R | PromiseLike<R>): Promise<R>;
  lock<R>(name: string, options: IfAvailable, work: (lock: Held) => R | PromiseLike<R>): Promise<R | null>;
  lock<R>(name: string, options: HoldOptions, work: (lock: Held) => R | PromiseLike<R>): Promise<R>;

  /**
   * Returns a distributed semaphore with at most `permits` holders. Waiters are served in arrival order. All clients
   * that use `name` must pass the same `permits`.
   *
   * @example
   * ```ts
   * await using seat = await store.semaphore('seats', 3).acquire();
   * console.log(seat.token);
   * ```
   */
  semaphore(name: string, permits: number): Semaphore;

  /**
   * Campaigns in a leader election, and resolves when this client becomes the leader. There is at most one leader at a
   * time. It leads until it releases the term or its lease expires.
   *
   * @example
   * ```ts
   * await using term = await store.elect('scheduler', { value: 'me' });
   * console.log(term.signal.aborted); // true once the term has ended
   * ```
   */
  elect(name: string, options?: ElectOptions): Promise<Term>;

  /**
   * Observes an election. Yields the current leader's key and value, or null if there is no leader, and yields again
   * whenever the leader or its value changes. It resumes after a disconnect.
   *
   * @example
   * ```ts
   * for await (const leader of store.leaders('scheduler')) {
   *   console.log(leader?.valueText ?? 'no leader');
   *   break;
   * }
   * ```
   */
  leaders(name: string, options?: CallOptions): AsyncIterable<KeyValue | null>;

  /**
   * Returns a durable job queue with at-least-once delivery. Each job is held by one worker at a time, on any machine.
   * A job that fails is retried with exponential backoff. The option `schema` validates the values, and types them.
   *
   * @example
   * ```ts
   * const mail = store.queue<{ to: string }>('mail');
   * await mail.add({ to: 'ada' });
   * await using worker = mail.work(async (job) => {
   *   await job.done(op.put(`sent/${job.value.to}`, job.id)); // commits atomically with the completion
   * });
   * ```
   */
  queue<T, Result = unknown, Input = T>(
    name: string,
    options?: QueueOptions & SchemaOption<Input, T>,
  ): Queue<T, Result, Input>;

  /**
   * Runs `work` on a cron schedule such as `0 3 * * *`. Of all processes that call this with the same name, one
   * executes each run, and another takes over if it crashes. A run that throws is retried with exponential backoff,
   * from one second to an hour. It has five attempts, and gets more while the retry falls before the next scheduled time.
   *
   * A pattern has the fields minute, hour, day of month, month and day of week. A sixth field comes first, and is the second.
   * @throws InvalidArgumentError if the pattern or time zone is invalid or ambiguous, or this store already runs a cron
   *   of this name
   *
   * @example
   * ```ts
   * await using cleanup = await store.cron('cleanup', '0 3 * * *', async (run) => {
   *   await run.done(op.put('cleaned', run.at.toISOString())); // commits atomically with the completion
   * });
   * ```
   */
  cron(name: string, pattern: string, work: (run: Run) => unknown, options?: CronOptions): Promise<Worker>;

  /**
   * Lists the queues that have jobs, results or workers, or are paused, sorted by name. The cost grows with the number of queues,
   * not of jobs.
   * @throws RefusedError `permissionDenied`, unless the user may read all of `queue/`, or of `queue/PREFIX`
   *
   * @example
   * ```ts
   * for (const { name, counts } of await store.queues()) console.log(name, counts.waiting);
   * ```
   */
  queues(options?: ListOptions): Promise<QueueStatus[]>;

  /**
   * Lists the crons with their next run and last outcome, sorted by name. A cron stays listed until `removeCron`.
   * @throws RefusedError `permissionDenied`, unless the user may read all of `cron/`, or of `cron/PREFIX`
   *
   * @example
   * ```ts
   * for (const { name, nextRun, lastRun } of await store.crons()) console.log(name, nextRun, lastRun?.outcome);
   * ```
   */
  crons(options?: ListOptions): Promise<CronStatus[]>;

  /**
   * Runs a cron once more, on one of its instances: now, or when its current run has ended. The schedule does not
   * change. The run has at most five attempts. Resolves when the request is durable, without waiting for the run.
   * @throws CronError `cronNotFound` or `cronNoInstance`
   *
   * @example
   * ```ts
   * await using report = await store.cron('report', '0 3 * * *', async (run) => console.log(run.at));
   * await store.triggerCron('report');
   * ```
   */
  triggerCron(name: string, options?: TriggerOptions): Promise<void>;

  /**
   * Deletes a cron that no live process runs, with its schedule and last outcome. Resolves with false if there is no
   * such cron.
   * @throws CronError `cronInUse`
   *
   * @example
   * ```ts
   * console.log(await store.removeCron('retired'));
   * ```
   */
  removeCron(name: string, options?: CallOptions): Promise<boolean>;

  /**
   * Returns a rate limiter that grants at most `limit` permits in any period of `windowMs`, to all clients together.
   * Limiters with the same `name` and `windowMs` share one count. The clients' clocks need not agree.
   *
   * @example
   * ```ts
   * const logins = store.rateLimiter('logins', { limit: 5, windowMs: 60_000 });
   * const { allowed, retryAfterMs } = await logins.take('ada');
   * ```
   */
  rateLimiter(name: string, options: RateLimit): RateLimiter;

  /**
   * Returns a publish-subscribe topic. Every subscriber receives all messages in the same order, starting now or after
   * an earlier revision.
   *
   * @example
   * ```ts
   * const news = store.topic<string>('news');
   * const revision = await news.publish('hello');
   * for await (const message of news.subscribe({ after: revision - 1 })) {
   *   console.log(message.value); // hello
   *   break;
   * }
   * ```
   */
  topic<T>(name: string, options?: TopicOptions): Topic<T>;

  /**
   * Returns a typed collection of JSON values under a key prefix. Values are validated on every read and write by a
   * Standard Schema, such as one from Zod, Valibot or ArkType. The option `indexes` declares secondary indexes.
   *
   * @example
   * ```ts
   * const validate = (value: unknown) =>
   *   value === 'on' || value === 'off' ? { value } : { issues: [{ message: 'expected on or off' }] };
   * const schema = { '~standard': { version: 1, vendor: 'mine', validate } } as const; // or z.enum(['on', 'off'])
   * const flags = store.collection('flags/', schema);
   * await flags.put('dark', 'on');
   * console.log((await flags.get('dark'))?.value); // on
   * ```
   */
  collection<
    Input,
    Output,
    const Indexes extends Readonly<Record<string, AnyIndexDefinition<Output>>> = Record<never, never>,
  >(
    prefix: string,
    schema: StandardSchema<Input, Output>,
    options?: CollectionOptions<Indexes>,
  ): Collection<Input, Output, Indexes>;

  /**
   * Returns a view of the keys under `prefix`, which must end in `/`. Every key that the view reads or writes has that
   * prefix in the store, also those of its indexes, queues and locks. So one permission covers a namespace, and one
   * shard can hold it.
   *
   * The call makes no request. It returns the same view for the same prefix, until that view is closed. A transaction
   * can use the collections, queues and topics of the namespaces inside its own.
   *
   * @example
   * ```ts
   * const acme = store.namespace('tenants/acme/');
   * await acme.put('plan', 'pro');
   * await acme.queue('mail').add({ to: 'ada' });
   * console.log((await store.get('tenants/acme/plan'))?.valueText); // pro
   * ```
   */
  namespace(prefix: Bytes): Namespace;

  /**
   * Deletes every key of a namespace, also those of its indexes, queues, locks and inner namespaces, and resolves with
   * their number. It works in small batches, so that other writes go on, and revokes no lease.
   *
   * The call is not atomic, and can miss keys that are written meanwhile. Stop the namespace's writers first, and call it
   * again after an interruption.
   * @throws InvalidArgumentError if it is called on the store itself
   *
   * @example
   * ```ts
   * const trial = store.namespace('tenants/trial/');
   * await trial.put('plan', 'free');
   * console.log(await trial.clear()); // 1
   * ```
   */
  clear(
    options?: CallOptions & {
      /** Called, and awaited, after each batch, with the number of keys deleted so far. */
      readonly onProgress?: ((progress: { readonly deleted: number }) => unknown) | undefined;
    },
  ): Promise<number>;

  /**
   * Discards history older than `revision`. Reads and watches at earlier revisions then fail with `compacted`. Current
   * values are not affected.
   * @throws RefusedError `compacted` if `revision` is already compacted, or `futureRevision` if the store has not
   *   reached it
   *
   * @example
   * ```ts
   * await store.compact((await store.status()).revision);
   * ```
   */
  compact(revision: number, options?: CallOptions): Promise<void>;

  /**
   * Discards the history through `revision`, or all of it, and erases it from the members' files. Afterwards, no file of
   * a member has a key or value that was deleted or overwritten by then, except the shard boundaries in the result.
   * Backups are not changed. The store serves meanwhile, and the call can be repeated, also for a compacted revision.
   *
   * It takes as long as copying each member's data, and has no timeout. `signal` ends only the wait.
   * @throws PurgeError `purgeFailed` if a member could not be cleaned, for example because it is down
   * @throws RefusedError `futureRevision` if the store has not reached `revision`
   *
   * @example
   * ```ts
   * await store.put('users/ada', 'ada@example.com');
   * const { revision } = await store.delete('users/ada');
   * await store.purge(revision);
   * ```
   */
  purge(revision: number | 'all', options?: CallOptions): Promise<PurgeResult>;

  /**
   * Saves a backup of a store from `open`, for `coterie restore`. It has every write that was acknowledged before the
   * call, and the store keeps serving. If `path` is a directory or ends with `/`, or if `keep` is set, the backup gets a
   * timestamped name in that directory. Otherwise it replaces the file `path` once it is complete.
   *
   * A Node or web `stream` is ended after the backup, or destroyed with the error if the backup fails. If the stream
   * fails, the call rejects with its error.
   * @throws InvalidArgumentError if `path` is a URL, or if this store is a client of a cluster: use `coterie backup`
   * @throws DirectoryError `directoryUnusable` if the file cannot be written
   * @throws UnavailableError if the stream accepts no data for a minute
   *
   * @example
   * ```ts
   * const { file, revision } = await store.backup('./backups', { keep: 24 });
   *
   * const { readable, writable } = new CompressionStream('gzip');
   * const [packed] = await Promise.all([new Response(readable).blob(), store.backup(writable)]);
   * ```
   */
  backup(
    stream: NodeJS.WritableStream | WritableStream<Uint8Array>,
    options?: CallOptions,
  ): Promise<Omit<SavedBackup, 'file'>>;
  backup(path: string, options?: BackupOptions): Promise<SavedBackup>;

  /**
   * Returns the status of the store, as seen by the member that responds.
   *
   * @example
   * ```ts
   * const { leader, members } = await store.status();
   * ```
   */
  status(options?: CallOptions): Promise<StoreStatus>;

  /**
   * Closes the store. In-flight reads reject with `closed`, in-flight writes with `unknownOutcome`, and later calls
   * with `closed`. If this process runs the leader of a cluster, it transfers leadership first. Closing is idempotent.
   *
   * Closing a store closes its namespaces. Closing a namespace closes those nested in it, and nothing else.
   *
   * @example
   * ```ts
   * await store.close();
   * ```
   */
  close(): Promise<void>;
}

/**
 * A view of the keys under one prefix, from `Store.namespace`. It has all the calls of a `Store` but `compact`,
 * `purge` and `backup`, which act on the whole store. Every `Store` is also a `Namespace`, so a function with a parameter
 * of this type accepts both.
 */
export interface Namespace extends Omit<Store, 'compact' | 'purge' | 'backup'> {}
