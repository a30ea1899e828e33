import type { QueueStatus } from '../api/calls/queue-stats.ts';
import { Backups } from '../backup/on-demand/backups.ts';
import { toSink } from '../backup/on-demand/sinks.ts';
import type { Backend, BackupOptions, SavedBackup } from '../client/backends/backend.ts';
import { PrefixedBackend } from '../client/backends/prefixed.ts';
import { BackedKeyValueStore } from '../client/kv/backed-key-value-store.ts';
import { type Bytes, toKey } from '../client/kv/bytes.ts';
import { InvalidArgumentError } from '../client/kv/errors.ts';
import { interruptible } from '../client/kv/interruptible.ts';
import type { KeyValue } from '../client/kv/key-value.ts';
import { positive } from '../client/kv/operations.ts';
import { CALL_OPTIONS, type CallOptions } from '../client/kv/options/call-options.ts';
import { checkOptions, refuseOptions, requireFunction } from '../client/kv/options/check-options.ts';
import { describePrefix, prefixOf, setScope } from '../client/kv/scope.ts';
import { backgroundIterator, traced } from '../client/kv/traces.ts';
import { asRecipe } from '../client/kv/transact/bodies.ts';
import { asWrite } from '../client/kv/transact/outside-writes.ts';
import { CollectionCaches } from '../recipes/collection/caches.ts';
import { type Collection, StoredCollection } from '../recipes/collection/collection.ts';
import type { AnyIndexDefinition, CollectionOptions } from '../recipes/collection/indexes/types.ts';
import type { RegisterCollection } from '../recipes/collection/overlap-check.ts';
import { type CronOptions, cron, type Run } from '../recipes/cron/cron.ts';
import { type CronStatus, removeCron, type TriggerOptions, triggerCron } from '../recipes/cron/cron-admin.ts';
import { type ListOptions, listCrons, listQueues } from '../recipes/listing.ts';
import {
  acquire,
  ELECT_OPTIONS,
  type ElectOptions,
  type Held,
  type HoldOptions,
  type IfAvailable,
  LOCK_OPTIONS,
  observeLeaders,
  type Semaphore,
  type Term,
} from '../recipes/lock/lock.ts';
import { type Queue, type QueueOptions, type SchemaOption, StoredQueue } from '../recipes/queue/queue.ts';
import type { Worker } from '../recipes/queue/worker/worker.ts';
import { KeyMemory } from '../recipes/rate-limiter/key-memory.ts';
import type { RateLimit } from '../recipes/rate-limiter/permits.ts';
import { type LimiterMemory, type RateLimiter, RateLimiters } from '../recipes/rate-limiter/rate-limiter.ts';
import type { StandardSchema } from '../recipes/standard-schema.ts';
import { StoredTopic, type Topic, type TopicOptions } from '../recipes/topic/topic.ts';
import { type ClearOptions, clearNamespace } from './namespaces/clear.ts';
import { nestedPrefix, OpenNamespaces } from './namespaces/open-namespaces.ts';
import { CollectionOverlaps, checkClear } from './namespaces/overlaps.ts';
import { UsedPrefixes } from './namespaces/used-prefixes.ts';
import type { Store } from './store.ts';

/** The state that a store shares with all its namespaces. */
interface Shared {
  readonly root: BackedStore;
  /** The root's backend, which adds no prefix. */
  readonly backend: Backend;
  readonly namespaces: OpenNamespaces<BackedStore>;
  readonly prefixes: UsedPrefixes;
  readonly collections: CollectionCaches;
  readonly limiterMemory: LimiterMemory;
}

/** Implements `Store` by adding namespaces, the recipes and backups to the key-value client. */
export class BackedStore extends BackedKeyValueStore implements Store {
  readonly #rateLimiters: RateLimiters;
  readonly #shared: Shared;
  /** The backups of this store. Created by the first call of `backup()`. */
  #backups: Backups | null = null;

  /** @param shared  the root store's shared state. Given only for a namespace */
  constructor(backend: Backend, shared?: Shared) {
    super(backend, shared?.root);
    this.#shared = shared ?? {
      root: this,
      backend,
      namespaces: new OpenNamespaces(backend.clock, (prefix) => this.#shared.prefixes.onClosed(prefix)),
      prefixes: new UsedPrefixes(),
      collections: new CollectionCaches(),
      limiterMemory: new KeyMemory(backend.clock),
    };
    this.#rateLimiters = new RateLimiters(this, (id) => this.secondsLeft(id), this.#shared.limiterMemory);
  }

  /** The whole prefix of a namespace, or no bytes for a store. It is not part of `Store`. */
  get prefix(): Uint8Array {
    return prefixOf(this);
  }

  namespace(prefix: Bytes, surplus?: unknown, array?: unknown): BackedStore {
    refuseOptions('namespace()', surplus, array);
    const whole = nestedPrefix(this.prefix, prefix);
    const { namespaces, prefixes } = this.#shared;
    if (this.isClosed) {
      // Return a closed namespace instead of throwing. As with a queue or a collection of a closed store, its calls
      // fail.
      const closed = new BackedNamespace(this.#shared, whole);
      closed.#closeAlone();
      return closed;
    }
    const open = namespaces.get(whole);
    if (open !== undefined) return open;
    const created = new BackedNamespace(this.#shared, whole);
    namespaces.add(whole, created);
    prefixes.onOpened(whole);
    return created;
  }

  /**
   * Returns a namespace for one console request. The store does not cache it, so it needs no closing. It is not part of
   * `Store`.
   */
  temporaryNamespace(prefix: Bytes): BackedStore {
    if (this.isClosed) return this.namespace(prefix);
    return new BackedNamespace(this.#shared, nestedPrefix(this.prefix, prefix));
  }

  /** The store of which this is a namespace, or else this store. It is not part of `Store`. */
  get root(): BackedStore {
    return this.#shared.root;
  }

  /** Whether `open()` runs the store without a cluster, for the console. It is not part of `Store`. */
  get isStandalone(): boolean {
    return this.#shared.backend.isStandalone ?? false;
  }

  async clear(options: ClearOptions = {}): Promise<number> {
    if (this === this.root)
      throw new InvalidArgumentError(
        'clear() empties only a namespace, not the whole store: call it on the result of namespace(prefix)',
      );
    checkClear(this.#shared.prefixes, this.prefix);
    return await asWrite(this, 'namespace.clear()', () => clearNamespace(this, options));
  }

  override close(): Promise<void> {
    // A repeated close() must not close namespaces that were reopened under the same prefixes.
    if (this.isClosed) return super.close();
    const { root, namespaces, prefixes } = this.#shared;
    for (const view of namespaces.within(this.prefix)) {
      view.#closeAlone();
      if (this !== root) prefixes.onClosed(view.prefix);
    }
    return super.close();
  }

  /** Closes only this namespace. It stops its work synchronously, because it has no connection to wait for. */
  #closeAlone(): void {
    this.#shared.namespaces.delete(this.prefix, this);
    void super.close();
  }

  /** Keeps a dropped namespace, because a new view would be granted new leases, and the store's leases are limited. */
  protected override onSharedLease(ttlSeconds: number): void {
    this.#shared.namespaces.keep(this.prefix, this, ttlSeconds * 1_000);
  }

  protected override closedMessage(): string {
    if (this.#shared.root.isClosed) return super.closedMessage();
    return `${describePrefix(this.prefix)} is closed: call namespace() on an open store or namespace to get a new view`;
  }

  lock(name: string, options: IfAvailable): Promise<Held | null>;
  lock(name: string, options?: HoldOptions): Promise<Held>;
  lock<R>(name: string, work: (lock: Held) => R | PromiseLike<R>): Promise<R>;
  lock<R>(name: string, options: IfAvailable, work: (lock: Held) => R | PromiseLike<R>): Promise<R | null>;
  lock<R>(name: string, options: HoldOptions, work: (lock: Held) => R | PromiseLike<R>): Promise<R>;
  async lock<R>(
    name: string,
    optionsOrWork: HoldOptions | ((lock: Held) => R | PromiseLike<R>) = {},
    work?: (lock: Held) => R | PromiseLike<R>,
  ): Promise<Held | null | R> {
    if (typeof optionsOrWork === 'function') {
      if (work !== undefined)
        throw new InvalidArgumentError('lock() takes its options before the function: write lock(name, options, work)');
      // Keep the `await`: Bun's async stack traces follow only `await`, and an enclosing transaction needs the stack to
      // reject the writes of `work`.
      return await this.lock(name, {}, optionsOrWork);
    }
    checkOptions('lock()', optionsOrWork, LOCK_OPTIONS);
    if (work !== undefined) requireFunction('the work of lock()', work);
    const held = await traced('lock', 'internal', () => acquire(this, { ...optionsOrWork, name, permits: 1 }));
    if (work === undefined || held === null) return held;
    await using lock = held;
    return await work(lock);
  }

  semaphore(name: string, permits: number, surplus?: unknown): Semaphore {
    refuseOptions('semaphore()', surplus);
    toKey(name, 'a name');
    positive(permits, 'permits');
    return {
      acquire: async (options: HoldOptions = {}, work?: unknown) => {
        refuseWork('acquire()', work);
        checkOptions('acquire()', options, LOCK_OPTIONS);
        return await traced('acquire', 'internal', () => acquire(this, { ...options, name, permits }));
      },
    };
  }

  async elect(name: string, options: ElectOptions = {}, work?: unknown): Promise<Term> {
    refuseWork('elect()', work);
    checkOptions('elect()', options, ELECT_OPTIONS);
    const { value = '' } = options;
    this.#useReserved('_coterie/');
    return await traced('elect', 'internal', () => acquire(this, { ...options, name, value, permits: 1 }));
  }

  leaders(name: string, options: CallOptions = {}): AsyncIterable<KeyValue | null> {
    checkOptions('leaders()', options, CALL_OPTIONS);
    toKey(name, 'a name');
    const observe = (signal: AbortSignal) => backgroundIterator(observeLeaders(this, name, { signal }));
    return { [Symbol.asyncIterator]: () => interruptible(options.signal, observe) };
  }

  queue<T, Result = unknown, Input = T>(
    name: string,
    options: QueueOptions & SchemaOption<Input, T> = {},
  ): Queue<T, Result, Input> {
    this.#useReserved('queue/');
    return new StoredQueue<T, Result, Input>(this, name, options, this.#shared.collections);
  }

  cron(name: string, pattern: string, work: (run: Run) => unknown, options: CronOptions = {}): Promise<Worker> {
    this.#useReserved('cron/');
    return asRecipe(this, () => cron(this, name, pattern, work, options));
  }

  queues(options: ListOptions = {}): Promise<QueueStatus[]> {
    return listQueues(this, options);
  }

  crons(options: ListOptions = {}): Promise<CronStatus[]> {
    return listCrons(this, options);
  }

  triggerCron(name: string, options: TriggerOptions = {}): Promise<void> {
    return asWrite(this, 'store.triggerCron()', () => triggerCron(this, name, options));
  }

  removeCron(name: string, options: CallOptions = {}): Promise<boolean> {
    return asWrite(this, 'store.removeCron()', () => removeCron(this, name, options));
  }

  rateLimiter(name: string, options: RateLimit): RateLimiter {
    this.#useReserved('limiter/');
    return this.#rateLimiters.named(name, options);
  }

  topic<T>(name: string, options: TopicOptions = {}): Topic<T> {
    this.#useReserved('topic/');
    return new StoredTopic(this, name, options);
  }

  collection<
    Input,
    Output,
    const Indexes extends Readonly<Record<string, AnyIndexDefinition<Output>>> = Record<never, never>,
  >(
    prefix: string,
    schema: StandardSchema<Input, Output>,
    options?: CollectionOptions<Indexes>,
  ): Collection<Input, Output, Indexes> {
    const { collections, prefixes } = this.#shared;
    const register: RegisterCollection = (indexes) =>
      new CollectionOverlaps(prefixes, this.prefix, prefix, schema, indexes);
    return new StoredCollection(this, prefix, schema, options, collections, register);
  }

  backup(
    stream: NodeJS.WritableStream | WritableStream<Uint8Array>,
    options?: CallOptions,
  ): Promise<Omit<SavedBackup, 'file'>>;
  backup(path: string, options?: BackupOptions): Promise<SavedBackup>;
  async backup(
    target: string | URL | NodeJS.WritableStream | WritableStream<Uint8Array>,
    options: BackupOptions = {},
  ): Promise<Omit<SavedBackup, 'file'>> {
    this.#backups ??= new Backups(this.#shared.backend);
    const backups = this.#backups;
    if (typeof target === 'string' || target instanceof URL)
      return await this.trackRead(options?.signal, () => backups.save(target, options));
    const sink = toSink(target);
    try {
      return await this.trackRead(options?.signal, () => backups.stream(sink, options));
    } catch (error) {
      sink.fail(error);
      throw error;
    }
  }

  protected override async closeBackend(): Promise<void> {
    if (this.#backups !== null) await this.#backups.close();
    await super.closeBackend();
  }

  #useReserved(prefix: string): void {
    this.#shared.prefixes.addReserved(this.prefix, prefix);
  }
}

/** Implements `Namespace`. Its type lacks the calls that act on the whole store, but JavaScript can still make them. */
class BackedNamespace extends BackedStore {
  constructor(shared: Shared, prefix: Uint8Array) {
    super(new PrefixedBackend(shared.backend, prefix), shared);
    setScope(this, { root: shared.root, prefix, isClosed: () => this.isClosed });
  }

  override async compact(): Promise<never> {
    throw this.#notOffered('compact');
  }

  override async purge(): Promise<never> {
    throw this.#notOffered('purge');
  }

  override async backup(): Promise<never> {
    throw this.#notOffered('backup');
  }

  #notOffered(call: string): InvalidArgumentError {
    const problem = `${describePrefix(this.prefix)} has no ${call}(), because that acts on the whole store`;
    return new InvalidArgumentError(`${problem}: call it on the result of open() or connect()`);
  }
}

/**
 * Rejects a callback passed as for `lock()`. It would never run, and nothing would release what the call has acquired.
 */
function refuseWork(call: string, work: unknown): void {
  if (typeof work === 'function')
    throw new InvalidArgumentError(
      `${call} runs no function: hold its result with "await using", and then do the work`,
    );
}
