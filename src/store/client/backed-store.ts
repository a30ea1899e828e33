import { renewed } from '../../kernel/data/renewed.ts';
import { compareBytes } from '../api/byte-string.ts';
import { onAbort } from '../api/calls/abort.ts';
import { PageSize, readPages } from '../api/calls/pages.ts';
import type { QueueStatus } from '../api/calls/queue-stats.ts';
import type { StoreRefusal } from '../api/command_pb.ts';
import type { Compare, Operation, OperationResponse, RangeRequest } from '../api/kv_pb.ts';
import {
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseRevokeRequest,
  type LeasesRequest,
  LeaseTimeToLiveRequest,
} from '../api/lease_pb.ts';
import { isRefused } from '../api/refusal.ts';
import type { ResponseTo } from '../api/response.ts';
import { isUnbounded, type KeyRange } from '../api/span.ts';
import { compact } from '../machine/requests.ts';
import { isIdempotent } from '../machine/validate.ts';
import type { Backend, ClientRequest, StoreStatus } from './backends/backend.ts';
import { type Bytes, describe, toText } from './kv/bytes.ts';
import type { Clock } from './kv/clock.ts';
import {
  type ConditionResult,
  conditionOf,
  type DeleteOptions,
  type PutOptions,
  withOutcome,
} from './kv/conditional-writes.ts';
import { ClosedError, InvalidArgumentError, RefusedError, UnknownOutcomeError } from './kv/errors.ts';
import { getMany } from './kv/get-many.ts';
import { Counters, type IncrementOptions } from './kv/increment.ts';
import type { KeyValue } from './kv/key-value.ts';
import { ClientLease, type Lease, type LeaseCalls, type LeaseOptions } from './kv/lease.ts';
import { op, positive, rangeRequest, type Txn, wholeNumber } from './kv/operations.ts';
import {
  type DeleteResult,
  type PutResult,
  type TxnResult,
  toKeyValue,
  toKeyValues,
  toTxnResult,
} from './kv/results.ts';
import { type Selection, toKeyRange } from './kv/selection.ts';
import { backgroundIterator, traced } from './kv/traces.ts';
import { type Transaction, transact } from './kv/transact.ts';
import { hasTtl, SharedLeases } from './kv/ttl.ts';
import { TxnBuilder } from './kv/txn-builder.ts';
import { warnOfUnknownOptions } from './kv/unknown-options.ts';
import { warnOnce } from './kv/warnings.ts';
import { type Change, type WatchOptions, watchChanges } from './kv/watch.ts';
import {
  CALL_OPTIONS,
  GET_OPTIONS,
  LEASE_OPTIONS,
  RANGE_OPTIONS,
  READ_OPTIONS,
  STORE_DELETE_OPTIONS,
  STORE_PUT_OPTIONS,
  WATCH_OPTIONS,
} from './option-names.ts';
import { type Collection, StoredCollection } from './recipes/collection/collection.ts';
import { type CronOptions, cron, type Run } from './recipes/cron/cron.ts';
import { type CronStatus, removeCron, triggerCron } from './recipes/cron/cron-admin.ts';
import { type ListOptions, listCrons, listQueues } from './recipes/listing.ts';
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
} from './recipes/lock/lock.ts';
import { type Queue, type QueueOptions, StoredQueue } from './recipes/queue/queue.ts';
import type { Worker } from './recipes/queue/worker.ts';
import type { RateLimit } from './recipes/rate-limiter/permits.ts';
import { type RateLimiter, RateLimiters } from './recipes/rate-limiter/rate-limiter.ts';
import type { StandardSchema } from './recipes/standard-schema.ts';
import { StoredTopic, type Topic, type TopicOptions } from './recipes/topic/topic.ts';
import type { CallOptions, CountOptions, GetOptions, RangeOptions, ReadOptions, Store } from './store.ts';

/** Implements `Store` on top of a `Backend`, which decides where requests are executed. */
export class BackedStore implements Store {
  readonly clock: Clock;
  readonly #backend: Backend;
  readonly #sharedLeases: SharedLeases;
  readonly #counters: Counters;
  readonly #rateLimiters: RateLimiters;
  #inFlight = new Map<number, { readonly read: boolean; readonly reject: (error: Error) => void }>();
  /** Open watches. `close()` aborts them, including those that the caller is not iterating at that moment. */
  readonly #watches = new Set<AbortController>();
  #lastCallId = 0;
  /**
   * Call this to let the Node.js process exit again. The store keeps the process alive while calls are in flight; null
   * when there are none.
   */
  #releaseProcess: (() => void) | null = null;
  #closed: Promise<void> | null = null;

  constructor(backend: Backend) {
    this.#backend = backend;
    this.clock = backend.clock;
    const secondsLeft = async (id: bigint) => (await this.#send(LeaseTimeToLiveRequest.of({ id }), {})).ttlSeconds;
    this.#counters = new Counters(this, (request, options) => this.#call(request, options));
    this.#rateLimiters = new RateLimiters(this, secondsLeft);
    this.#sharedLeases = new SharedLeases(this.clock, {
      grant: async (ttlSeconds) => (await this.#send(LeaseGrantRequest.of({ ttlSeconds }), {})).id,
      renew: async (id) => (await this.#send(LeaseKeepAliveRequest.of({ id }), {})).ttlSeconds > 0,
      secondsLeft,
    });
  }

  async get(key: Bytes, options: GetOptions = {}): Promise<KeyValue | null> {
    warnOfUnknownOptions('get', options, GET_OPTIONS);
    const response = await this.#call(
      op.get({ key }, { revision: wholeNumber(options.revision, 'revision') }),
      options,
    );
    return toKeyValue(response.kvs[0] ?? null);
  }

  getMany(keys: readonly Bytes[], options: GetOptions = {}): Promise<(KeyValue | null)[]> {
    warnOfUnknownOptions('getMany', options, GET_OPTIONS);
    return getMany(this, keys, options);
  }

  range(keys: Selection, options: RangeOptions = {}): AsyncIterable<KeyValue> {
    warnOfUnknownOptions('range', options, RANGE_OPTIONS);
    const whole = rangeRequest(toKeyRange(keys), options, false);
    const { pageSize } = options;
    if (pageSize !== undefined) positive(pageSize, 'pageSize');
    const pages = (): AsyncGenerator<readonly KeyValue[]> =>
      whole.sortBy === 'key' ? this.#pages(whole, new PageSize(pageSize), options) : this.#onePage(whole, options);
    return { [Symbol.asyncIterator]: () => flatten(pages()) };
  }

  async count(keys: Selection, options: CountOptions = {}): Promise<number> {
    warnOfUnknownOptions('count', options, GET_OPTIONS);
    const shape = { revision: wholeNumber(options.revision, 'revision') };
    const response = await this.#call(rangeRequest(toKeyRange(keys), shape, true), options);
    return response.count;
  }

  watch(keys: Bytes | Selection, options: WatchOptions = {}): AsyncIterable<Change> {
    warnOfUnknownOptions('watch', options, WATCH_OPTIONS);
    const range = toKeyRange(keys);
    const revision = wholeNumber(options.revision, 'revision');
    if (range.end.length > 0 && !isUnbounded(range.end) && compareBytes(range.key, range.end) >= 0) {
      throw new InvalidArgumentError(
        `watch range is empty: "from" must be less than "to" (got "${toText(range.key)}" and "${toText(range.end)}")`,
      );
    }
    if (revision > 0 && options.initial) {
      throw new InvalidArgumentError(
        `watch options "initial" and "revision" cannot be combined (got revision ${revision}): pass only one`,
      );
    }
    return { [Symbol.asyncIterator]: () => this.#watch({ ...options, range, revision }) };
  }

  async *#watch(
    options: WatchOptions & { readonly range: KeyRange; readonly revision: number },
  ): AsyncGenerator<Change> {
    const ended = new AbortController();
    this.#watches.add(ended);
    const changes = watchChanges(this, this.#backend, options, ended.signal);
    try {
      for (;;) {
        const { done, value } = await this.#guarded(options.signal, true, () => changes.next());
        if (done) return;
        yield value;
      }
    } finally {
      this.#watches.delete(ended);
      ended.abort();
    }
  }

  async put(key: Bytes, value: Bytes, options: PutOptions = {}): Promise<PutResult & ConditionResult> {
    warnOfUnknownOptions('put', options, STORE_PUT_OPTIONS);
    const { lease = 0n, previous = false, ttlMs } = options;
    const request = op.put(key, value, { lease, previous, ttlMs });
    const condition = conditionOf(request, options);
    const response = await (condition === null
      ? this.#write(request, options)
      : this.#writeIf(condition, request, options));
    const succeeded = response.type === 'put';
    const result = { revision: response.revision, previous: succeeded ? toKeyValue(response.previous) : null };
    return withOutcome(result, condition, succeeded);
  }

  async delete(keys: Bytes | Selection, options: DeleteOptions = {}): Promise<DeleteResult & ConditionResult> {
    warnOfUnknownOptions('delete', options, STORE_DELETE_OPTIONS);
    const request = op.delete(keys, { previous: options.previous ?? false });
    const condition = conditionOf(request, { if: options.if });
    const response = await (condition === null
      ? this.#call(request, options)
      : this.#writeIf(condition, request, options));
    const { revision } = response;
    if (response.type !== 'delete') return { revision, deleted: 0, previous: [], succeeded: false };
    return withOutcome(
      { revision, deleted: response.deleted, previous: toKeyValues(response.previous) },
      condition,
      true,
    );
  }

  increment(key: Bytes, by = 1, options: IncrementOptions = {}): Promise<number> {
    return this.#counters.increment(key, by, options);
  }

  rateLimiter(name: string, options: RateLimit): RateLimiter {
    return this.#rateLimiters.named(name, options);
  }

  txn(): TxnBuilder {
    return new TxnBuilder((txn, options) => this.commit(txn, options));
  }

  async commit(txn: Txn, options: ReadOptions = {}): Promise<TxnResult> {
    warnOfUnknownOptions('commit', options, READ_OPTIONS);
    const response = await this.#write(op.txn(txn), options);
    return toTxnResult(response);
  }

  transact<R>(body: (transaction: Transaction) => Promise<R>, options: CallOptions = {}): Promise<R> {
    warnOfUnknownOptions('transact', options, CALL_OPTIONS);
    return traced('transact', 'internal', () => transact(this, body, options));
  }

  async lease(ttlSeconds: number, options: LeaseOptions = {}): Promise<Lease> {
    warnOfUnknownOptions('lease', options, LEASE_OPTIONS);
    positive(ttlSeconds, 'ttlSeconds');
    const requestedAtMs = this.clock.now();
    const granted = await this.#call(LeaseGrantRequest.of({ ttlSeconds }), options);
    const calls: LeaseCalls = {
      // Renewals are not traced: they would add child spans to the caller's trace for as long as the lease lives.
      keepAlive: async (id) => (await this.#send(LeaseKeepAliveRequest.of({ id }), {})).ttlSeconds,
      revoke: async (id) => void (await this.#call(LeaseRevokeRequest.of({ id }), {})),
    };
    const { keepAlive = true } = options;
    return new ClientLease(granted.id, granted.ttlSeconds, requestedAtMs, this.clock, calls, keepAlive);
  }

  /** Lists leases or reads one, for the console. It is not part of `Store`. */
  queryLeases<Request extends LeasesRequest | LeaseTimeToLiveRequest>(request: Request): Promise<ResponseTo<Request>> {
    return this.#call(request, {});
  }

  lock(name: string, options: IfAvailable): Promise<Held | null>;
  lock(name: string, options?: HoldOptions): Promise<Held>;
  lock<R>(name: string, work: (lock: Held) => Promise<R>): Promise<R>;
  lock<R>(name: string, options: IfAvailable, work: (lock: Held | null) => Promise<R>): Promise<R>;
  lock<R>(name: string, options: HoldOptions, work: (lock: Held) => Promise<R>): Promise<R>;
  async lock<R>(
    name: string,
    optionsOrWork: HoldOptions | ((lock: Held) => Promise<R>) = {},
    work?: (lock: Held) => Promise<R>,
  ): Promise<Held | null | R> {
    if (typeof optionsOrWork === 'function') {
      const advice = 'lock() ignores options that come after the function: write lock(name, options, work)';
      if (work !== undefined) warnOnce('unknownOption', 'lock options last', advice);
      return this.lock(name, {}, optionsOrWork);
    }
    warnOfUnknownOptions('lock', optionsOrWork, LOCK_OPTIONS);
    const held = await traced('lock', 'internal', () => acquire(this, { ...optionsOrWork, name, permits: 1 }));
    if (work === undefined) return held;
    await using lock = held;
    return await work(lock);
  }

  semaphore(name: string, permits: number): Semaphore {
    positive(permits, 'permits');
    return {
      acquire: (options: HoldOptions = {}) => {
        warnOfUnknownOptions('acquire', options, LOCK_OPTIONS);
        return traced('acquire', 'internal', () => acquire(this, { ...options, name, permits }));
      },
    };
  }

  elect(name: string, options: ElectOptions = {}): Promise<Term> {
    warnOfUnknownOptions('elect', options, ELECT_OPTIONS);
    return traced('elect', 'internal', () => acquire(this, { ...options, name, permits: 1 }));
  }

  leaders(name: string, options: CallOptions = {}): AsyncIterable<KeyValue | null> {
    warnOfUnknownOptions('leaders', options, CALL_OPTIONS);
    return { [Symbol.asyncIterator]: () => backgroundIterator(observeLeaders(this, name, options)) };
  }

  queue<T, Result = unknown>(name: string, options: QueueOptions = {}): Queue<T, Result> {
    return new StoredQueue<T, Result>(this, name, options);
  }

  cron(name: string, pattern: string, work: (run: Run) => Promise<void>, options: CronOptions = {}): Promise<Worker> {
    return cron(this, name, pattern, work, options);
  }

  queues(options: ListOptions = {}): Promise<QueueStatus[]> {
    return listQueues(this, options);
  }

  crons(options: ListOptions = {}): Promise<CronStatus[]> {
    return listCrons(this, options);
  }

  triggerCron(name: string, options: CallOptions = {}): Promise<void> {
    return triggerCron(this, name, options);
  }

  removeCron(name: string, options: CallOptions = {}): Promise<boolean> {
    return removeCron(this, name, options);
  }

  topic<T>(name: string, options: TopicOptions = {}): Topic<T> {
    return new StoredTopic(this, name, options);
  }

  collection<Input, Output>(prefix: string, schema: StandardSchema<Input, Output>): Collection<Input, Output> {
    return new StoredCollection(this, prefix, schema);
  }

  async compact(revision: number, options: CallOptions = {}): Promise<void> {
    warnOfUnknownOptions('compact', options, CALL_OPTIONS);
    await this.#call(compact(wholeNumber(revision, 'revision')), options);
  }

  async status(options: CallOptions = {}): Promise<StoreStatus> {
    warnOfUnknownOptions('status', options, CALL_OPTIONS);
    return withJson(await this.#guarded(options.signal, true, () => this.#backend.status(options.signal)));
  }

  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    for (const { read, reject } of this.#inFlight.values()) reject(closedInFlight(read));
    for (const watch of this.#watches) watch.abort();
    this.#releaseProcess ??= this.clock.keepProcess();
    await this.#backend.close().finally(() => this.#allowExit());
  }

  async *#pages(whole: RangeRequest, size: PageSize, options: ReadOptions): AsyncGenerator<readonly KeyValue[]> {
    const pages = readPages({ ...whole, uncounted: true }, size, (page) => this.#call(page, options));
    for await (const { kvs } of pages) yield toKeyValues(kvs);
  }

  async *#onePage(whole: RangeRequest, options: ReadOptions): AsyncGenerator<readonly KeyValue[]> {
    const page = await this.#call(whole, options);
    yield toKeyValues(page.kvs);
  }

  /** Returns the write's response, or the transaction's if the condition does not hold. */
  async #writeIf(condition: Compare, request: Operation, { signal }: CallOptions): Promise<OperationResponse> {
    const response = await this.#write(op.txn({ compares: [condition], success: [request] }), { signal });
    return { ...(response.responses[0] ?? response), revision: response.revision };
  }

  /** Like `#call`, for a request that may contain puts with `ttlMs`. */
  #write<Request extends Operation>(request: Request, options: ReadOptions): Promise<ResponseTo<Request>> {
    if (!hasTtl(request)) return this.#call(request, options);
    const send = (leased: Operation) => this.#call(leased, options);
    return this.#sharedLeases.write(request, options.signal, send) as Promise<ResponseTo<Request>>;
  }

  #call<Request extends ClientRequest>(request: Request, options: ReadOptions): Promise<ResponseTo<Request>> {
    const operation = request.type === 'range' && request.end.length === 0 ? 'get' : request.type;
    return traced(operation, 'client', () => this.#send(request, options));
  }

  #send<Request extends ClientRequest>(
    request: Request,
    { consistency, signal }: ReadOptions,
  ): Promise<ResponseTo<Request>> {
    if (consistency !== undefined) warnOfUnknownConsistency(consistency);
    const sent = consistency === 'stale' ? staleRead(request) : request;
    return this.#guarded(signal, isIdempotent(request), () => this.#backend.call(sent, signal));
  }

  /**
   * Runs a call and tracks it as in flight. The promise settles when the call completes, the signal aborts or the store
   * closes, whichever is first.
   */
  #guarded<T extends object>(
    signal: AbortSignal | undefined,
    read: boolean,
    call: () => Promise<T | StoreRefusal>,
  ): Promise<T> {
    if (this.#closed !== null)
      return Promise.reject(new ClosedError('the store is closed: call open() or connect() again to get a new one'));
    if (signal?.aborted) return Promise.reject(signal.reason);
    return new Promise((resolve, reject) => {
      const response = call();
      this.#releaseProcess ??= this.clock.keepProcess();
      this.#lastCallId += 1;
      const id = this.#lastCallId;
      this.#inFlight = renewed(this.#inFlight, id).set(id, { read, reject });
      const stopListening = signal && onAbort(signal, () => reject(signal.reason));
      // Hot path: `finally` would allocate three more promises.
      response.then(
        (result) => {
          this.#end(id, stopListening);
          if (isRefused(result)) reject(new RefusedError(result.code, result.message));
          else resolve(result);
        },
        (error) => {
          this.#end(id, stopListening);
          reject(error);
        },
      );
    });
  }

  #end(id: number, stopListening: (() => void) | undefined): void {
    this.#inFlight.delete(id);
    if (this.#inFlight.size === 0 && this.#closed === null) this.#allowExit();
    stopListening?.();
  }

  #allowExit(): void {
    this.#releaseProcess?.();
    this.#releaseProcess = null;
  }
}

async function* flatten(pages: AsyncIterable<readonly KeyValue[]>): AsyncGenerator<KeyValue> {
  for await (const page of pages) yield* page;
}

function warnOfUnknownConsistency(consistency: unknown): void {
  if (consistency === 'linearizable' || consistency === 'stale') return;
  const message = `consistency must be 'linearizable' or 'stale': got ${describe(consistency)}, so the read is linearizable`;
  warnOnce('unknownOption', 'consistency', message);
}

function closedInFlight(read: boolean): ClosedError | UnknownOutcomeError {
  if (read) return new ClosedError('the store was closed while this call was in flight');
  return new UnknownOutcomeError('the store was closed while this write was in flight');
}

/** Marks every read in the request as stale, so that a member can serve it from local state. */
function staleRead<Request extends ClientRequest>(request: Request): Request {
  if (request.type === 'range') return { ...request, stale: true };
  if (request.type !== 'txn') return request;
  const lists = {
    success: request.success.map(staleRead<Operation>),
    failure: request.failure.map(staleRead<Operation>),
  };
  return { ...request, ...lists };
}

/** Adds a `toJSON` that writes the 64-bit ids as strings, because `JSON.stringify` throws on a bigint. */
function withJson(status: StoreStatus): StoreStatus {
  const inJson = (_: string, field: unknown): unknown => (typeof field === 'bigint' ? String(field) : field);
  const toJSON = (): unknown => JSON.parse(JSON.stringify({ ...status }, inJson));
  return Object.defineProperty({ ...status }, 'toJSON', { value: toJSON });
}
