import { isDeepStrictEqual } from 'node:util';
import type { Operation } from '../../../api/kv_pb.ts';
import { isWaiter } from '../../../api/lock-keys.ts';
import { describe } from '../../kv/bytes.ts';
import type { CallOptions, GetOptions } from '../../kv/call-options.ts';
import type { WatchOptions } from '../../kv/change.ts';
import { InvalidArgumentError, InvalidValueError } from '../../kv/errors.ts';
import { toLossyJson } from '../../kv/json-value.ts';
import type { KeyValue } from '../../kv/key-value.ts';
import type { KeyValueStore } from '../../kv/key-value-store.ts';
import { compare, op, type PutShape, type RangeOptions, wholeNumber } from '../../kv/operations.ts';
import type { TxnResult } from '../../kv/results.ts';
import { type OptionNames, warnOfUnknownOptions } from '../../kv/unknown-options.ts';
import type { StandardSchema } from '../standard-schema.ts';

/** A value in a collection. `key` does not include the collection's prefix. */
export interface Entry<T> {
  readonly key: string;
  readonly value: T;
  /** Revision at which the entry was last written. */
  readonly revision: number;
}

/** A change to a collection: the new entry, or `value: null` if the key was deleted. */
export type EntryChange<T> = Entry<T> | { readonly key: string; readonly value: null; readonly revision: number };

export interface ConditionOptions extends CallOptions {
  /**
   * Compare-and-swap: writes only if the key has not changed since this entry was read. Null writes only if the key
   * does not exist. Default: unconditional.
   */
  readonly if?: Entry<unknown> | null;
}

export interface EntryPutOptions extends ConditionOptions, Pick<PutShape, 'lease' | 'ttlMs'> {}

export interface UpdateOptions extends CallOptions, Pick<PutShape, 'lease' | 'ttlMs'> {}

/**
 * JSON values under a key prefix, validated against a schema on every read and write.
 * @throws InvalidValueError if a value does not match the schema; the message names the key and the field
 */
export interface Collection<Input, Output = Input> {
  /** Reads one entry. Resolves with null if the key does not exist. */
  get(key: string, options?: GetOptions): Promise<Entry<Output> | null>;
  /** Writes a value. Resolves with false if the `if` condition did not hold. */
  put(key: string, value: Input, options?: EntryPutOptions): Promise<boolean>;
  /** Deletes a key. Resolves with false if the key did not exist or the `if` condition did not hold. */
  delete(key: string, options?: ConditionOptions): Promise<boolean>;
  /**
   * Atomic read-modify-write. `change` receives the current value, or null if the key does not exist, and is called
   * again after a conflicting write. Like a put, it removes the key's TTL unless it is given one.
   */
  update(key: string, change: (value: Output | null) => Input | Promise<Input>, options?: UpdateOptions): Promise<void>;
  /** Iterates over a consistent snapshot of the entries, by default in key order. */
  list(options?: RangeOptions): AsyncIterable<Entry<Output>>;
  /** Streams changes to the collection, with the same guarantees as `Store.watch`. */
  watch(options?: WatchOptions): AsyncIterable<EntryChange<Output>>;
}

const PAGE_SIZE = 512;
const DELETE_OPTIONS: OptionNames<ConditionOptions> = { if: true, signal: true };
const PUT_OPTIONS: OptionNames<EntryPutOptions> = { ttlMs: true, lease: true, ...DELETE_OPTIONS };
const UPDATE_OPTIONS: OptionNames<UpdateOptions> = { lease: true, ttlMs: true, signal: true };

export class StoredCollection<Input, Output> implements Collection<Input, Output> {
  readonly #store: KeyValueStore;
  readonly #prefix: string;
  readonly #schema: StandardSchema<Input, Output>;

  constructor(store: KeyValueStore, prefix: string, schema: StandardSchema<Input, Output>) {
    if (typeof prefix !== 'string')
      throw new InvalidArgumentError(`a collection's prefix must be a string: got ${describe(prefix)}`);
    if (typeof schema?.['~standard']?.validate !== 'function') {
      throw new InvalidArgumentError(
        `schema must be a Standard Schema, such as one from Zod, Valibot or ArkType: got ${describe(schema)}`,
      );
    }
    this.#store = store;
    this.#prefix = prefix;
    this.#schema = schema;
  }

  async get(key: string, options: GetOptions = {}): Promise<Entry<Output> | null> {
    const kv = await this.#store.get(this.#prefix + key, options);
    return kv && this.#read(kv);
  }

  async put(key: string, value: Input, options: EntryPutOptions = {}): Promise<boolean> {
    warnOfUnknownOptions('collection.put', options, PUT_OPTIONS);
    const { lease = 0n, ttlMs } = options;
    const { text, damage } = toLossyJson(value, 'a value');
    const asRead = await this.#check(this.#prefix + key, JSON.parse(text));
    if (damage !== null) {
      // Serializing to JSON would alter part of the value, such as a Map. Allow that only if the schema produces the
      // same result from the JSON round trip as from the original value.
      const asGiven = await this.#schema['~standard'].validate(value);
      if (asGiven.issues !== undefined || !isDeepStrictEqual(asGiven.value, asRead)) throw damage;
    }
    const put = op.put(this.#prefix + key, text, { lease, ttlMs });
    return (await this.#write(key, put, options)).succeeded;
  }

  async delete(key: string, options: ConditionOptions = {}): Promise<boolean> {
    warnOfUnknownOptions('collection.delete', options, DELETE_OPTIONS);
    const { results } = await this.#write(key, op.delete(this.#prefix + key), options);
    return results.some((result) => result.type === 'delete' && result.deleted > 0);
  }

  async update(
    key: string,
    change: (value: Output | null) => Input | Promise<Input>,
    options: UpdateOptions = {},
  ): Promise<void> {
    warnOfUnknownOptions('collection.update', options, UPDATE_OPTIONS);
    const { signal, lease = 0n, ttlMs } = options;
    for (;;) {
      const entry = await this.get(key, { signal });
      if (await this.put(key, await change(entry?.value ?? null), { signal, lease, ttlMs, if: entry })) return;
    }
  }

  list(options: RangeOptions = {}): AsyncIterable<Entry<Output>> {
    return { [Symbol.asyncIterator]: () => this.#list(options) };
  }

  watch(options: WatchOptions = {}): AsyncIterable<EntryChange<Output>> {
    return { [Symbol.asyncIterator]: () => this.#changes(options) };
  }

  async *#list(options: RangeOptions): AsyncGenerator<Entry<Output>> {
    const wanted = wholeNumber(options.limit, 'limit') || Number.POSITIVE_INFINITY;
    let count = 0;
    for await (const kv of await this.#keysForList(options)) {
      const entry = await this.#readUnlessLock(kv);
      if (entry === null) continue;
      yield entry;
      count += 1;
      if (count === wanted) return;
    }
  }

  /**
   * Reads enough keys to return `limit` entries, although some keys under the prefix may belong to locks and are
   * skipped.
   */
  async #keysForList(options: RangeOptions): Promise<AsyncIterable<KeyValue> | KeyValue[]> {
    const keys = { prefix: this.#prefix };
    const { limit = 0, sortBy = 'key', pageSize = Math.min(limit, PAGE_SIZE) } = options;
    if (limit === 0) return this.#store.range(keys, options);
    if (sortBy === 'key') return this.#store.range(keys, { ...options, limit: 0, pageSize });
    // A range read can be paginated only in key order. For other orders, repeat the read with double the limit until it
    // has enough entries.
    for (let requested = limit; ; requested *= 2) {
      const kvs: KeyValue[] = [];
      for await (const kv of this.#store.range(keys, { ...options, limit: requested })) kvs.push(kv);
      if (kvs.length < requested || kvs.filter((kv) => !isWaiter(kv)).length >= limit) return kvs;
    }
  }

  async *#changes(options: WatchOptions): AsyncGenerator<EntryChange<Output>> {
    // Request previous values, because a delete event alone does not show whether the key was an entry or a lock's key
    // under the same prefix.
    const changes = this.#store.watch({ prefix: this.#prefix }, { ...options, previous: true });
    for await (const { keyText, revision, kv, previous } of changes) {
      if (kv !== null) {
        const entry = await this.#readUnlessLock(kv);
        if (entry !== null) yield entry;
      } else if (previous === null || !isWaiter(previous) || (await this.#readUnlessLock(previous)) !== null) {
        yield { key: this.#name(keyText), value: null, revision };
      }
    }
  }

  /**
   * Parses an entry, or returns null if the key belongs to a lock under the same prefix. A lock's key ends in its lease
   * id, but so may a real entry's, as in a service registry. So such a key counts as a lock only if its value also
   * fails validation.
   */
  async #readUnlessLock(kv: KeyValue): Promise<Entry<Output> | null> {
    try {
      return await this.#read(kv);
    } catch (error) {
      if (error instanceof InvalidValueError && isWaiter(kv)) return null;
      throw error;
    }
  }

  #write(key: string, operation: Operation, { if: entry, signal }: ConditionOptions): Promise<TxnResult> {
    const compares = entry === undefined ? [] : [compare.modRevision(this.#prefix + key).equals(entry?.revision ?? 0)];
    return this.#store.commit({ compares: compares, success: [operation] }, { signal });
  }

  async #read(kv: KeyValue): Promise<Entry<Output>> {
    let value: unknown;
    try {
      value = kv.json();
    } catch (cause) {
      throw new InvalidValueError(kv.keyText, [{ message: `not valid JSON: ${(cause as Error).message}` }]);
    }
    return { key: this.#name(kv.keyText), value: await this.#check(kv.keyText, value), revision: kv.modRevision };
  }

  async #check(key: string, value: unknown): Promise<Output> {
    const result = await this.#schema['~standard'].validate(value);
    if (result.issues === undefined) return result.value;
    throw new InvalidValueError(key, result.issues);
  }

  #name(key: string): string {
    return key.slice(this.#prefix.length);
  }
}
