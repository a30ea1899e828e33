/**
 * A collection as part of a transaction. Validation is asynchronous, so a write reaches the transaction some time after
 * the call. Each call therefore waits for the earlier writes, and takes effect in order even if it is not awaited.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { expectedRead } from '../../kv/conditional-writes.ts';
import type { KeyValue } from '../../kv/key-value.ts';
import { wholeNumber } from '../../kv/operations.ts';
import { type OptionNames, warnOfUnknownOptions } from '../../kv/options/unknown-options.ts';
import { checkWriteOptions } from '../../kv/options/unsafe-options.ts';
import type { OpenTransaction } from '../../kv/transact/transact.ts';
import type { TransactionRangeOptions } from '../../kv/transact/transaction.ts';
import type { Entry, EntryCodec, InvalidEntryOptions } from './entry-codec.ts';
import type { ConditionOptions, EntryPutOptions, UpdateOptions } from './write-options.ts';

type ListOptions = Omit<TransactionRangeOptions, 'keysOnly'> & InvalidEntryOptions;

/**
 * A collection as part of a transaction. The calls are those of `Collection`, and see the transaction's own writes. An
 * entry that is not committed yet has revision 0. A call that rejects fails the transaction, unless it is caught.
 */
export interface CollectionInTransaction<Input, Output = Input> {
  get(key: string): Promise<Entry<Output> | null>;
  put(key: string, value: Input, options?: Omit<EntryPutOptions, 'signal'>): Promise<boolean>;
  delete(key: string, options?: Omit<ConditionOptions, 'signal'>): Promise<boolean>;
  update(
    key: string,
    change: (value: Output | null) => Input | Promise<Input>,
    options?: Omit<UpdateOptions, 'signal'>,
  ): Promise<void>;
  /** Iterates over the entries in key order. A concurrent change to the part that was read is a conflict. */
  list(options?: Omit<TransactionRangeOptions, 'keysOnly'> & InvalidEntryOptions): AsyncIterable<Entry<Output>>;
}

interface WriteOrder {
  readonly transaction: OpenTransaction;
  /** Resolves when the latest write has ended, in any way. */
  last: Promise<unknown>;
}

const DELETE_OPTIONS: OptionNames<Omit<ConditionOptions, 'signal'>> = { if: true };
const PUT_OPTIONS: OptionNames<Omit<EntryPutOptions, 'signal'>> = {
  ttlMs: true,
  lease: true,
  if: true,
  ifAbsent: true,
};
const UPDATE_OPTIONS: OptionNames<Omit<UpdateOptions, 'signal'>> = { ttlMs: true, lease: true, repair: true };
const LIST_OPTIONS: OptionNames<ListOptions> = { limit: true, order: true, pageSize: true, onInvalid: true };

const orders = new WeakMap<OpenTransaction, WriteOrder>();
/** Calls that the function of an `update` makes have their own order, or they would wait for that `update` forever. */
const orderInUpdate = new AsyncLocalStorage<WriteOrder>();

export class JoinedCollection<Input, Output> implements CollectionInTransaction<Input, Output> {
  readonly #transaction: OpenTransaction;
  readonly #codec: EntryCodec<Input, Output>;

  constructor(transaction: OpenTransaction, codec: EntryCodec<Input, Output>) {
    this.#transaction = transaction;
    this.#codec = codec;
  }

  get(key: string): Promise<Entry<Output> | null> {
    const read = this.#order().last.then(async () => {
      const kv = await this.#stored(key);
      return kv && this.#codec.read(kv);
    });
    return this.#transaction.waitFor(read);
  }

  put(key: string, value: Input, options: Omit<EntryPutOptions, 'signal'> = {}): Promise<boolean> {
    checkWriteOptions('collection.in(tx).put', options, PUT_OPTIONS);
    const { lease = 0n, ttlMs } = options;
    const entry = expectedRead(options);
    return this.#write(this.#codec.encode(key, value), async (text) => {
      if (entry !== undefined && !isUnchanged(await this.#stored(key), entry)) return false;
      this.#transaction.put(this.#codec.prefix + key, text, { lease, ttlMs });
      return true;
    });
  }

  delete(key: string, options: Omit<ConditionOptions, 'signal'> = {}): Promise<boolean> {
    checkWriteOptions('collection.in(tx).delete', options, DELETE_OPTIONS);
    return this.#write(this.#stored(key), async () => {
      const kv = await this.#stored(key);
      if (kv === null || (options.if !== undefined && !isUnchanged(kv, options.if))) return false;
      this.#transaction.delete(kv.key);
      return true;
    });
  }

  update(
    key: string,
    change: (value: Output | null) => Input | Promise<Input>,
    options: Omit<UpdateOptions, 'signal'> = {},
  ): Promise<void> {
    checkWriteOptions('collection.in(tx).update', options, UPDATE_OPTIONS);
    const { lease = 0n, ttlMs, repair } = options;
    const transaction = this.#transaction;
    return this.#write(this.#stored(key), async () => {
      const kv = await this.#stored(key);
      const inner: WriteOrder = { transaction, last: Promise.resolve() };
      const text = await orderInUpdate.run(inner, () => this.#codec.updated(key, kv, change, repair));
      await inner.last;
      transaction.put(this.#codec.prefix + key, text, { lease, ttlMs });
    });
  }

  list(options: ListOptions = {}): AsyncIterable<Entry<Output>> {
    this.#transaction.checkOpen();
    warnOfUnknownOptions('collection.in(tx).list', options, LIST_OPTIONS);
    return { [Symbol.asyncIterator]: () => this.#list(options) };
  }

  async *#list({ limit, order = 'ascend', pageSize, onInvalid }: ListOptions): AsyncGenerator<Entry<Output>> {
    await this.#order().last;
    // The range has no limit, because some keys may be skipped. Only the part that is read can cause a conflict.
    const shape = { order, ...(pageSize !== undefined && { pageSize }) };
    const kvs = this.#transaction.range({ prefix: this.#codec.prefix }, shape);
    yield* this.#codec.entries(kvs, wholeNumber(limit, 'limit'), onInvalid);
  }

  /** @param prepared  work that need not wait for earlier writes, such as fetching the key into the transaction's cache */
  #write<Prepared, R>(prepared: Promise<Prepared>, write: (prepared: Prepared) => Promise<R>): Promise<R> {
    const order = this.#order();
    const written = Promise.allSettled([order.last, prepared]).then(async () => write(await prepared));
    order.last = written.catch(() => {});
    return this.#transaction.waitFor(written);
  }

  #order(): WriteOrder {
    const transaction = this.#transaction;
    const inner = orderInUpdate.getStore();
    if (inner?.transaction === transaction) return inner;
    const order = orders.get(transaction) ?? { transaction, last: Promise.resolve() };
    orders.set(transaction, order);
    return order;
  }

  #stored(key: string): Promise<KeyValue | null> {
    return this.#transaction.get(this.#codec.prefix + key);
  }
}

function isUnchanged(kv: KeyValue | null, entry: Entry<unknown> | null): boolean {
  return kv?.modRevision === entry?.revision;
}
