import type { Operation } from '../../../api/kv_pb.ts';
import { isWaiter } from '../../../api/lock-keys.ts';
import type { WatchOptions } from '../../kv/change.ts';
import { expectedRead } from '../../kv/conditional-writes.ts';
import type { KeyValue } from '../../kv/key-value.ts';
import type { KeyValueStore } from '../../kv/key-value-store.ts';
import { compare, op, type RangeOptions, wholeNumber } from '../../kv/operations.ts';
import type { GetOptions } from '../../kv/options/call-options.ts';
import type { OptionNames } from '../../kv/options/unknown-options.ts';
import { checkWriteOptions } from '../../kv/options/unsafe-options.ts';
import type { TxnResult } from '../../kv/results.ts';
import { asWrite } from '../../kv/transact/outside-writes.ts';
import { joinTransaction, retryOnConflict } from '../../kv/transact/transact.ts';
import type { Transaction } from '../../kv/transact/transaction.ts';
import type { StandardSchema } from '../standard-schema.ts';
import { type CollectionInTransaction, JoinedCollection } from './collection-in-transaction.ts';
import { type Entry, EntryCodec, type InvalidEntryOptions } from './entry-codec.ts';
import type { ConditionOptions, EntryPutOptions, UpdateOptions } from './write-options.ts';

export type { CollectionInTransaction, ConditionOptions, Entry, EntryPutOptions, InvalidEntryOptions, UpdateOptions };

/** A change to a collection: the new entry, or `value: null` if the key was deleted. */
export type EntryChange<T> = Entry<T> | { readonly key: string; readonly value: null; readonly revision: number };

/**
 * JSON values under a key prefix, validated against a schema on every read and write.
 * @throws InvalidValueError if a value does not match the schema; the message names the key and the field
 */
export interface Collection<Input, Output = Input> {
  /** Reads one entry. Resolves with null if the key does not exist. */
  get(key: string, options?: GetOptions): Promise<Entry<Output> | null>;
  /** Writes a value. Resolves with false if the `if` or `ifAbsent` condition did not hold. */
  put(key: string, value: Input, options?: EntryPutOptions): Promise<boolean>;
  /** Deletes a key. Resolves with false if the key did not exist or the `if` condition did not hold. */
  delete(key: string, options?: ConditionOptions): Promise<boolean>;
  /**
   * Atomic read-modify-write. `change` receives the current value, or null if the key does not exist, and is called
   * again after a conflicting write. Like a put, it removes the key's TTL unless it is given one. Stored fields that
   * the schema does not know are kept.
   */
  update(key: string, change: (value: Output | null) => Input | Promise<Input>, options?: UpdateOptions): Promise<void>;
  /** Iterates over a consistent snapshot of the entries, by default in key order. */
  list(options?: RangeOptions & InvalidEntryOptions): AsyncIterable<Entry<Output>>;
  /** Streams changes to the collection, with the same guarantees as `Store.watch`. */
  watch(options?: WatchOptions & InvalidEntryOptions): AsyncIterable<EntryChange<Output>>;
  /** Returns the collection as part of a transaction of the same store: `await orders.in(tx).put(key, value)`. */
  in(transaction: Transaction): CollectionInTransaction<Input, Output>;
}

const PAGE_SIZE = 512;
const DELETE_OPTIONS: OptionNames<ConditionOptions> = { if: true, signal: true };
const PUT_OPTIONS: OptionNames<EntryPutOptions> = { ttlMs: true, lease: true, ifAbsent: true, ...DELETE_OPTIONS };
const UPDATE_OPTIONS: OptionNames<UpdateOptions> = { lease: true, ttlMs: true, repair: true, signal: true };

export class StoredCollection<Input, Output> implements Collection<Input, Output> {
  readonly #store: KeyValueStore;
  readonly #prefix: string;
  readonly #codec: EntryCodec<Input, Output>;

  constructor(store: KeyValueStore, prefix: string, schema: StandardSchema<Input, Output>) {
    this.#store = store;
    this.#prefix = prefix;
    this.#codec = new EntryCodec(prefix, schema);
  }

  async get(key: string, options: GetOptions = {}): Promise<Entry<Output> | null> {
    const kv = await this.#store.get(this.#prefix + key, options);
    return kv && this.#codec.read(kv);
  }

  async put(key: string, value: Input, options: EntryPutOptions = {}): Promise<boolean> {
    checkWriteOptions('collection.put', options, PUT_OPTIONS);
    const { lease = 0n, ttlMs } = options;
    return await asWrite(this.#store, 'collection.put()', async () => {
      const put = op.put(this.#prefix + key, await this.#codec.encode(key, value), { lease, ttlMs });
      return (await this.#write(key, put, options)).succeeded;
    });
  }

  async delete(key: string, options: ConditionOptions = {}): Promise<boolean> {
    checkWriteOptions('collection.delete', options, DELETE_OPTIONS);
    const write = () => this.#write(key, op.delete(this.#prefix + key), options);
    const { results } = await asWrite(this.#store, 'collection.delete()', write);
    return results.some((result) => result.type === 'delete' && result.deleted > 0);
  }

  async update(
    key: string,
    change: (value: Output | null) => Input | Promise<Input>,
    options: UpdateOptions = {},
  ): Promise<void> {
    checkWriteOptions('collection.update', options, UPDATE_OPTIONS);
    const { signal, lease = 0n, ttlMs, repair } = options;
    const body = async (tx: Transaction): Promise<void> => {
      const text = await this.#codec.updated(key, await tx.get(this.#prefix + key), change, repair);
      tx.put(this.#prefix + key, text, { lease, ttlMs });
    };
    await asWrite(this.#store, 'collection.update()', () => retryOnConflict(this.#store, body, { signal }));
  }

  in(transaction: Transaction): CollectionInTransaction<Input, Output> {
    return new JoinedCollection(joinTransaction(this.#store, transaction, `collection "${this.#prefix}"`), this.#codec);
  }

  list(options: RangeOptions & InvalidEntryOptions = {}): AsyncIterable<Entry<Output>> {
    return { [Symbol.asyncIterator]: () => this.#list(options) };
  }

  watch(options: WatchOptions & InvalidEntryOptions = {}): AsyncIterable<EntryChange<Output>> {
    return { [Symbol.asyncIterator]: () => this.#changes(options) };
  }

  async *#list({ onInvalid, ...options }: RangeOptions & InvalidEntryOptions): AsyncGenerator<Entry<Output>> {
    const limit = wholeNumber(options.limit, 'limit');
    yield* this.#codec.entries(await this.#keysForList(options, onInvalid !== undefined), limit, onInvalid);
  }

  /**
   * Reads enough keys to return `limit` entries, although some keys under the prefix may belong to locks or be invalid,
   * and are skipped.
   */
  async #keysForList(options: RangeOptions, skipsInvalid: boolean): Promise<AsyncIterable<KeyValue> | KeyValue[]> {
    const keys = { prefix: this.#prefix };
    const { limit = 0, sortBy = 'key', pageSize = Math.min(limit, PAGE_SIZE) } = options;
    if (limit === 0) return this.#store.range(keys, options);
    if (sortBy === 'key') return this.#store.range(keys, { ...options, limit: 0, pageSize });
    if (skipsInvalid) return this.#store.range(keys, { ...options, limit: 0 });
    // A range read can be paginated only in key order. For other orders, repeat the read with double the limit until it
    // has enough entries.
    for (let requested = limit; ; requested *= 2) {
      const kvs: KeyValue[] = [];
      for await (const kv of this.#store.range(keys, { ...options, limit: requested })) kvs.push(kv);
      if (kvs.length < requested || kvs.filter((kv) => !isWaiter(kv)).length >= limit) return kvs;
    }
  }

  async *#changes({ onInvalid, ...options }: WatchOptions & InvalidEntryOptions): AsyncGenerator<EntryChange<Output>> {
    // Request previous values, because a delete event alone does not show whether the key was an entry or a lock's key
    // under the same prefix.
    const changes = this.#store.watch({ prefix: this.#prefix }, { ...options, previous: true });
    for await (const { keyText, revision, kv, previous } of changes) {
      if (kv !== null) {
        const entry = await this.#codec.readListed(kv, onInvalid);
        if (entry !== null) yield entry;
      } else if (
        previous === null ||
        !isWaiter(previous) ||
        (await this.#codec.readListed(previous, undefined)) !== null
      ) {
        yield { key: keyText.slice(this.#prefix.length), value: null, revision };
      }
    }
  }

  #write(key: string, operation: Operation, options: EntryPutOptions): Promise<TxnResult> {
    const entry = expectedRead(options);
    const compares = entry === undefined ? [] : [compare.modRevision(this.#prefix + key).equals(entry?.revision ?? 0)];
    return this.#store.commit({ compares: compares, success: [operation] }, { signal: options.signal });
  }
}
