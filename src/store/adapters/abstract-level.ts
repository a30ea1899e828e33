import { type AbstractDatabaseOptions, AbstractIterator, AbstractLevel } from 'abstract-level';
import { prefixEnd } from '../client/bytes.ts';
import { type KeyValue, op, type Store } from '../client/index.ts';

export interface CoterieLevelOptions<K, V> extends AbstractDatabaseOptions<K, V> {
  /** Stands before every key. Default `level/`. */
  readonly prefix?: string;
}

type Write = ReturnType<typeof op.put> | ReturnType<typeof op.delete>;
export type Operation =
  | { readonly type: 'put'; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: Uint8Array };

/** Holds the options of a range as abstract-level gives them, with encoded keys. */
export interface Bounds {
  readonly gt?: Uint8Array;
  readonly gte?: Uint8Array;
  readonly lt?: Uint8Array;
  readonly lte?: Uint8Array;
  readonly reverse: boolean;
  readonly limit: number;
}

interface Span {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

/** A transaction takes 128 operations, so a larger batch goes as nested transactions of so many writes each. */
const NESTED_MAX = 64;

/**
 * Is a database of the Level family whose entries are in a store, with encodings and sublevels. An iterator sees one
 * state of it. A batch is one transaction, of 4,096 writes at most.
 *
 * @example
 * ```ts
 * const db = new CoterieLevel<string, { name: string }>(store, { valueEncoding: 'json' });
 * ```
 */
export class CoterieLevel<K = string, V = string> extends AbstractLevel<Uint8Array, K, V> {
  readonly #store: Store;
  readonly #prefix: Uint8Array;

  constructor(store: Store, { prefix = 'level/', ...options }: CoterieLevelOptions<K, V> = {}) {
    super({ encodings: { view: true }, implicitSnapshots: false, permanence: true, has: true }, options);
    this.#store = store;
    this.#prefix = Buffer.from(prefix);
  }

  async _get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return (await this.#store.get(this.#key(key)))?.value;
  }

  _getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return Promise.all(keys.map((key) => this._get(key)));
  }

  async _has(key: Uint8Array): Promise<boolean> {
    return (await this.#store.count({ key: this.#key(key) })) > 0;
  }

  _hasMany(keys: readonly Uint8Array[]): Promise<boolean[]> {
    return Promise.all(keys.map((key) => this._has(key)));
  }

  async _put(key: Uint8Array, value: Uint8Array): Promise<void> {
    await this.#store.put(this.#key(key), value);
  }

  async _del(key: Uint8Array): Promise<void> {
    await this.#store.delete(this.#key(key));
  }

  /** The last of several writes to a key counts. */
  async _batch(operations: readonly Operation[]): Promise<void> {
    const writes = new Map<string, Write>();
    for (const operation of operations) {
      const key = this.#key(operation.key);
      writes.set(key.toString('latin1'), operation.type === 'put' ? op.put(key, operation.value) : op.delete(key));
    }
    await this.#store.commit({ success: nested([...writes.values()]) });
  }

  async _clear(bounds: Bounds): Promise<void> {
    const span = this.#span(bounds);
    const { limit, reverse } = bounds;
    if (limit < 0) await this.#store.delete(span);
    if (limit <= 0) return;
    const order = reverse ? 'descend' : 'ascend';
    for await (const { key } of this.#store.range(span, { keysOnly: true, limit, order }))
      await this.#store.delete(key);
  }

  _iterator(options: EntriesOptions): AbstractIterator<this, K, V> {
    return new Entries(this, options, this.#store, this.#span(options), (key) => this.#key(key));
  }

  #key(key: Uint8Array): Buffer {
    return Buffer.concat([this.#prefix, key]);
  }

  #span({ gt, gte, lt, lte }: Bounds): Span {
    const first = gte === undefined ? gt && after(this.#key(gt)) : this.#key(gte);
    const end = lte === undefined ? lt && this.#key(lt) : after(this.#key(lte));
    return { from: first ?? this.#prefix, to: end ?? prefixEnd(this.#prefix) };
  }
}

export interface EntriesOptions extends Bounds {
  readonly keys: boolean;
  readonly values: boolean;
}

class Entries<Database, K, V> extends AbstractIterator<Database, K, V> {
  readonly #options: EntriesOptions;
  readonly #store: Store;
  readonly #span: Span;
  readonly #key: (key: Uint8Array) => Uint8Array;
  #entries: AsyncIterator<KeyValue>;

  constructor(db: Database, options: EntriesOptions, store: Store, span: Span, key: (key: Uint8Array) => Uint8Array) {
    super(db, options as object);
    this.#options = options;
    this.#store = store;
    this.#span = span;
    this.#key = key;
    this.#entries = this.#read(span);
  }

  async _next(): Promise<[Uint8Array | undefined, Uint8Array | undefined] | undefined> {
    const { done, value: kv } = await this.#entries.next();
    if (done) return undefined;
    const { keys, values } = this.#options;
    const prefixLength = this.#key(NONE).length;
    return [keys ? kv.key.subarray(prefixLength) : undefined, values ? kv.value : undefined];
  }

  /** Goes on from the target, either way; nothing is left if that is outside. */
  _seek(target: Uint8Array): void {
    const key = this.#key(target);
    const { from, to } = this.#span;
    const isInside = Buffer.compare(from, key) <= 0 && Buffer.compare(key, to) < 0;
    const rest = this.#options.reverse ? { from, to: after(key) } : { from: key, to };
    this.#entries = this.#read(isInside ? rest : { from, to: from });
  }

  async _close(): Promise<void> {
    await this.#entries.return?.();
  }

  #read(span: Span): AsyncIterator<KeyValue> {
    const { reverse, values } = this.#options;
    const shape = { order: reverse ? 'descend' : 'ascend', keysOnly: !values } as const;
    return this.#store.range(span, shape)[Symbol.asyncIterator]();
  }
}

const NONE = new Uint8Array();

/** Returns the least key above a key. */
function after(key: Uint8Array): Uint8Array {
  return Buffer.concat([key, Buffer.alloc(1)]);
}

function nested(writes: readonly Write[]): (Write | ReturnType<typeof op.txn>)[] {
  if (writes.length <= 2 * NESTED_MAX) return [...writes];
  const lists = Array.from({ length: Math.ceil(writes.length / NESTED_MAX) }, (_, index) =>
    writes.slice(index * NESTED_MAX, (index + 1) * NESTED_MAX),
  );
  return lists.map((success) => op.txn({ success }));
}
