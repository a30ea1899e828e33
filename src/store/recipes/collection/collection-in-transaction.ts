/**
 * A collection as part of a transaction. Validation is asynchronous, so a write reaches the transaction some time after
 * the call. Each call therefore waits for the earlier writes, and takes effect in order even if it is not awaited.
 * The keys that a write needs are fetched without that wait, so writes that are started together share their requests.
 */

import { AsyncLocalStorage } from 'node:async_hooks';
import type { OptionTypes } from '../../../kernel/options.ts';
import { toByteString } from '../../api/byte-string.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import { checkOptions, itemOptions, refuseOptions, requireFunction } from '../../client/kv/options/check-options.ts';
import { wholeTransaction } from '../../client/kv/transact/prefixed-transaction.ts';
import type { OpenTransaction } from '../../client/kv/transact/transact.ts';
import type { TransactionRangeOptions } from '../../client/kv/transact/transaction.ts';
import { type Entry, type EntryCodec, jsonOrText } from './entry-codec.ts';
import { entryKey, storeKeys } from './entry-key.ts';
import { type EntryPut, type EntryWriter, writeIf } from './entry-writer.ts';
import type { IndexDefinitions } from './indexes/definitions.ts';
import { indexReader } from './indexes/lookups.ts';
import type { IndexReader } from './indexes/types.ts';
import { keyOrdering } from './key-ordering.ts';
import type { OverlapCheck } from './overlap-check.ts';
import {
  type EntryCountOptions,
  type FilterOptions,
  keyListCall,
  type Page,
  type PageOptions,
  Queries,
} from './queries.ts';
import type { Bounds } from './query-range.ts';
import { type ReadScope, transactionReader } from './snapshot.ts';
import {
  type ConditionOptions,
  type EntryPutOptions,
  expectedEntry,
  expiryOfUpdate,
  type UpdateOptions,
} from './write-options.ts';

type ListOptions<Output> = Bounds & PageOptions & FilterOptions<Output> & Pick<TransactionRangeOptions, 'pageSize'>;

/**
 * A collection as part of a transaction. The calls are those of `Collection`, and see the transaction's own writes. An
 * entry that is not committed yet has revision 0. A call that rejects fails the transaction, unless it is caught.
 */
export interface CollectionInTransaction<Input, Output = Input, Indexes = unknown> {
  get(key: string): Promise<Entry<Output> | null>;
  getMany(keys: readonly string[]): Promise<(Entry<Output> | null)[]>;
  put(key: string, value: Input, options?: Omit<EntryPutOptions, 'signal'>): Promise<boolean>;
  delete(key: string, options?: Omit<ConditionOptions, 'signal'>): Promise<boolean>;
  update(
    key: string,
    change: (value: Output | null) => Input | Promise<Input>,
    options?: Omit<UpdateOptions, 'signal'>,
  ): Promise<void>;
  /**
   * Iterates over the entries in key order. A concurrent change to the part that was read is a conflict, even to an
   * entry that the filter excludes.
   */
  list(
    options?: Bounds & PageOptions & FilterOptions<Output> & Pick<TransactionRangeOptions, 'pageSize'>,
  ): AsyncIterable<Entry<Output>>;
  page(options?: Bounds & PageOptions & FilterOptions<Output>): Promise<Page<Output>>;
  /** Counts entries by reading their keys, and with a filter also their values. */
  count(options?: Bounds & EntryCountOptions & FilterOptions<Output>): Promise<number>;
  /** A concurrent write that would change the result of a lookup is a conflict. */
  index<Name extends keyof Indexes & string>(name: Name): IndexReader<Output, Indexes[Name]>;
}

/**
 * Orders the writes of a transaction. Must not reference the transaction: V8's minor collections keep the values of a
 * `WeakMap` alive, so every transaction would stay in memory until a full collection.
 */
interface WriteOrder {
  /** Resolves when the latest write has succeeded or failed. */
  last: Promise<unknown>;
  /** Number of writes in flight. */
  pending: number;
}

interface UpdateOrder extends WriteOrder {
  /**
   * The root transaction. All its namespaces share one write order, or updates that read each other's collections would
   * deadlock.
   */
  readonly transaction: object;
}

const DELETE_OPTIONS: OptionTypes<Omit<ConditionOptions, 'signal'>> = { if: 'custom' };
const PUT_OPTIONS: OptionTypes<Omit<EntryPutOptions, 'signal'>> = {
  ttlMs: 'number',
  lease: 'custom',
  if: 'custom',
  ifAbsent: 'boolean',
};
const UPDATE_OPTIONS: OptionTypes<Omit<UpdateOptions, 'signal'>> = {
  ttlMs: 'number',
  lease: 'custom',
  keepTtl: 'boolean',
  repair: 'function',
};
const LIST = keyListCall('collection.in(tx).list', { pageSize: 'number' });
/** Stubs that throw. The types omit these methods, but untyped JavaScript can still call them. */
const BULK_REFUSALS = { deleteMany: refuseBulkCall, updateMany: refuseBulkCall };

const encoder = new TextEncoder();
const orders = new WeakMap<object, WriteOrder>();
/** Separate write order for calls made inside an `update` callback, which would otherwise deadlock on that `update`. */
const orderInUpdate = new AsyncLocalStorage<UpdateOrder>();

export class JoinedCollection<Input, Output, Indexes> implements CollectionInTransaction<Input, Output, Indexes> {
  readonly deleteMany: () => never = refuseBulkCall;
  readonly updateMany: () => never = refuseBulkCall;
  readonly migrate: () => never = refuseBulkCall;
  readonly #transaction: OpenTransaction;
  readonly #codec: EntryCodec<Input, Output>;
  readonly #writer: EntryWriter;
  readonly #definitions: IndexDefinitions;
  readonly #overlaps: OverlapCheck;
  readonly #scope: ReadScope = {
    optionTypes: {},
    open: () => this.#order().last.then(() => this.#transaction.view().then(transactionReader)),
    run: (_, query) => this.#read(() => this.#transaction.view().then(transactionReader).then(query)),
  };

  constructor(
    transaction: OpenTransaction,
    codec: EntryCodec<Input, Output>,
    writer: EntryWriter,
    definitions: IndexDefinitions,
    overlaps: OverlapCheck,
  ) {
    this.#transaction = transaction;
    this.#codec = codec;
    this.#writer = writer;
    this.#definitions = definitions;
    this.#overlaps = overlaps;
  }

  get(key: string, surplus?: unknown, array?: unknown): Promise<Entry<Output> | null> {
    refuseOptions('collection.in(tx).get()', surplus, array);
    const { prefix } = this.#codec;
    return this.#read(async () => {
      const kv = await this.#transaction.get(prefix + entryKey(prefix, key));
      return kv && this.#codec.read(kv);
    });
  }

  getMany(keys: readonly string[], surplus?: unknown): Promise<(Entry<Output> | null)[]> {
    refuseOptions('collection.in(tx).getMany()', surplus);
    const wanted = storeKeys(this.#codec.prefix, keys);
    return this.#read(async () => this.#codec.readMany(await this.#transaction.getMany(wanted)));
  }

  page(options?: Bounds & PageOptions & FilterOptions<Output>): Promise<Page<Output>> {
    return this.#byKey().page(options);
  }

  count(options?: Bounds & EntryCountOptions & FilterOptions<Output>): Promise<number> {
    return this.#byKey().count(options);
  }

  index<Name extends keyof Indexes & string>(name: Name): IndexReader<Output, Indexes[Name]> {
    const reader = indexReader<Output, Indexes[Name]>(this.#scope, this.#codec, this.#definitions, name);
    return { ...reader, ...BULK_REFUSALS };
  }

  put(given: string, value: Input, options: Omit<EntryPutOptions, 'signal'> = {}): Promise<boolean> {
    return this.#transaction.runCall(() => this.#put(given, value, options));
  }

  delete(given: string, passed: Omit<ConditionOptions, 'signal'> = {}, surplus?: unknown): Promise<boolean> {
    return this.#transaction.runCall(() => this.#delete(given, passed, surplus));
  }

  update(
    given: string,
    change: (value: Output | null) => Input | Promise<Input>,
    options: Omit<UpdateOptions, 'signal'> = {},
  ): Promise<void> {
    return this.#transaction.runCall(() => this.#update(given, change, options));
  }

  #put(given: string, value: Input, options: Omit<EntryPutOptions, 'signal'>): Promise<boolean> {
    checkOptions('collection.in(tx).put()', options, PUT_OPTIONS);
    const { lease = 0n, ttlMs } = options;
    const entry = expectedEntry(options);
    const key = entryKey(this.#codec.prefix, given);
    const transaction = this.#transaction;
    const prepare = async (): Promise<EntryPut> => {
      const put = { ...(await this.#codec.encode(key, value)), expiry: { lease, ttlMs } };
      this.#overlaps.checkWrite(key, put);
      const fetched = entry === undefined ? null : this.#writer.read(transaction, key, put);
      await Promise.all([fetched, this.#writer.prefetch(transaction, key, put.json)]);
      return put;
    };
    return this.#write(key, prepare(), (put) => writeIf(this.#writer, transaction, key, put, entry));
  }

  #delete(given: string, passed: Omit<ConditionOptions, 'signal'>, surplus: unknown): Promise<boolean> {
    const options = itemOptions('collection.in(tx).delete()', passed, surplus, DELETE_OPTIONS);
    const key = entryKey(this.#codec.prefix, given);
    const entry = expectedEntry(options);
    this.#overlaps.checkWrite(key, null);
    const fetched = this.#writer.read(this.#transaction, key, null);
    return this.#write(key, fetched, () => writeIf(this.#writer, this.#transaction, key, null, entry));
  }

  #update(
    given: string,
    change: (value: Output | null) => Input | Promise<Input>,
    options: Omit<UpdateOptions, 'signal'>,
  ): Promise<void> {
    requireFunction('the change of update()', change);
    checkOptions('collection.in(tx).update()', options, UPDATE_OPTIONS);
    const { repair } = options;
    const expiryOf = expiryOfUpdate(options);
    const transaction = this.#transaction;
    const key = entryKey(this.#codec.prefix, given);
    const read = () => this.#writer.read(transaction, key, null);
    const isWaiting = this.#order().pending > 0;
    const prepare = async (): Promise<void> => {
      const kv = await read();
      // Prefetch the current unique values, which most updates keep. Do so only if the update has to wait anyway.
      if (isWaiting && kv !== null) await this.#writer.prefetch(transaction, key, jsonOrText(kv));
    };
    return this.#write(key, prepare(), async () => {
      const kv = await read();
      const inner: UpdateOrder = { transaction: wholeTransaction(transaction), last: Promise.resolve(), pending: 0 };
      const checkedChange = (value: Output | null) => transaction.runFunction(() => change(value));
      const encoded = await orderInUpdate.run(inner, () => this.#codec.updated(key, kv, checkedChange, repair));
      await inner.last;
      this.#overlaps.checkWrite(key, encoded);
      await this.#writer.write(transaction, key, { ...encoded, expiry: await expiryOf(transaction, kv) });
    });
  }

  list(options: ListOptions<Output> = {}): AsyncIterable<Entry<Output>> {
    this.#transaction.checkOpen();
    return this.#byKey().list(options, LIST);
  }

  #byKey(): Queries<Output> {
    return new Queries(this.#scope, this.#codec, keyOrdering(this.#codec));
  }

  #read<R>(read: () => Promise<R>): Promise<R> {
    return this.#transaction.waitFor(this.#order().last.then(read));
  }

  /** @param prepared  work that need not wait for earlier writes, such as fetching the key into the transaction's cache */
  #write<Prepared, R>(key: string, prepared: Promise<Prepared>, write: (prepared: Prepared) => Promise<R>): Promise<R> {
    const order = this.#order();
    const written = Promise.allSettled([order.last, prepared]).then(async () => write(await prepared));
    // Unlike `toKey`, this cannot throw. An invalid key makes the write itself reject.
    const name = toByteString(encoder.encode(this.#codec.prefix + key));
    const endAnnouncement = this.#transaction.announceWrite(name);
    const onEnded = (): void => {
      endAnnouncement();
      order.pending -= 1;
    };
    order.pending += 1;
    order.last = written.then(onEnded, onEnded);
    return this.#transaction.waitFor(written);
  }

  #order(): WriteOrder {
    const transaction = wholeTransaction(this.#transaction);
    const inner = orderInUpdate.getStore();
    if (inner?.transaction === transaction) return inner;
    const order = orders.get(transaction) ?? { last: Promise.resolve(), pending: 0 };
    orders.set(transaction, order);
    return order;
  }
}

function refuseBulkCall(): never {
  throw new InvalidArgumentError(
    'deleteMany(), updateMany() and migrate() cannot be part of a transaction: call them after it, or list the entries and change each one',
  );
}
