import { type AbstractDatabaseOptions, AbstractIterator, AbstractLevel } from 'abstract-level';
import { isRecord } from '../../kernel/is-object.ts';
import type { OptionTypes } from '../../kernel/options.ts';
import { NO_BOUND, prefixEnd } from '../client/kv/bytes.ts';
import type { KeyValue } from '../client/kv/key-value.ts';
import { op } from '../client/kv/operations.ts';
import { checkOptions } from '../client/kv/options/check-options.ts';
import { scan } from '../client/kv/scan.ts';
import { requireStore } from '../facade/require-store.ts';
import type { Namespace } from '../facade/store.ts';

export interface CoterieLevelOptions<K, V> extends AbstractDatabaseOptions<K, V> {
  /** Prefix for all keys. Default: `level/`. */
  readonly prefix?: string | undefined;
}

type Write = ReturnType<typeof op.put> | ReturnType<typeof op.delete>;
export type Operation =
  | { readonly type: 'put'; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: Uint8Array };

/** The range options that abstract-level passes, with encoded keys. */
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
  /** Absent if there is no upper bound. */
  readonly to?: Uint8Array;
}

/** The adapter's own options. abstract-level passes any other to its hooks, for which plugins define their own. */
const OPTIONS: OptionTypes<Pick<CoterieLevelOptions<unknown, unknown>, 'prefix'>> = { prefix: 'string' };

/**
 * Writes per nested transaction. A transaction is limited to 128 operations, so a larger batch is split into nested
 * ones.
 */
const NESTED_MAX = 64;

/**
 * An abstract-level database backed by a `Store`, with encodings and sublevels. An iterator reads a snapshot taken when
 * it is created. A batch is one atomic transaction of at most 4,096 writes.
 *
 * @example
 * ```ts
 * const db = new CoterieLevel<string, { name: string }>(store, { valueEncoding: 'json' });
 * ```
 */
export class CoterieLevel<K = string, V = string> extends AbstractLevel<Uint8Array, K, V> {
  readonly #store: Namespace;
  readonly #prefix: Uint8Array;
  /**
   * Resolves when every iterator or snapshot created so far has fetched the store revision that it reads at. Writes
   * wait for this promise, so that a snapshot never sees a write issued after it was created.
   */
  #snapshotsTaken: Promise<unknown> = Promise.resolve();

  constructor(store: Namespace, options: CoterieLevelOptions<K, V> = {}) {
    requireStore(store);
    checkOptions('CoterieLevel', isRecord(options) ? { prefix: options['prefix'] } : options, OPTIONS);
    const { prefix = 'level/', ...levelOptions } = options;
    super({ encodings: { view: true }, implicitSnapshots: false, permanence: true, has: true }, levelOptions);
    this.#store = store;
    this.#prefix = Buffer.from(prefix);
  }

  async _get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return (await this.#store.get(this.#key(key)))?.value;
  }

  async _getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    const found = await this.#beforeWrites(this.#store.getMany(keys.map((key) => this.#key(key))));
    return found.map((kv) => kv?.value);
  }

  async _has(key: Uint8Array): Promise<boolean> {
    return (await this.#store.count({ key: this.#key(key) })) > 0;
  }

  async _hasMany(keys: readonly Uint8Array[]): Promise<boolean[]> {
    return (await this._getMany(keys)).map((value) => value !== undefined);
  }

  async _put(key: Uint8Array, value: Uint8Array): Promise<void> {
    await this.#snapshotsTaken;
    await this.#store.put(this.#key(key), value);
  }

  async _del(key: Uint8Array): Promise<void> {
    await this.#snapshotsTaken;
    await this.#store.delete(this.#key(key));
  }

  /** If a batch writes a key several times, the last write wins. */
  async _batch(operations: readonly Operation[]): Promise<void> {
    const writes = new Map<string, Write>();
    for (const operation of operations) {
      const key = this.#key(operation.key);
      writes.set(key.toString('latin1'), operation.type === 'put' ? op.put(key, operation.value) : op.delete(key));
    }
    await this.#snapshotsTaken;
    await this.#store.commit({ success: nested([...writes.values()]) });
  }

  async _clear(bounds: Bounds): Promise<void> {
    const span = this.#span(bounds);
    const { limit, reverse } = bounds;
    if (isEmpty(span)) return;
    await this.#snapshotsTaken;
    if (limit < 0) await this.#store.delete({ ...span, all: true });
    if (limit <= 0) return;
    const order = reverse ? 'descend' : 'ascend';
    for await (const { key } of scan(this.#store, span, { keysOnly: true, limit, order }))
      await this.#store.delete(key);
  }

  _iterator(options: EntriesOptions): AbstractIterator<this, K, V> {
    const span = this.#span(options);
    const source = { store: this.#store, prefix: this.#prefix, span, revision: this.#snapshot(span.from) };
    return new Entries(this, options, source);
  }

  /**
   * Fetches the store's current revision by reading `key`. Pass a key in the range to be read, because the user may
   * lack permission to read other keys.
   */
  #snapshot(key: Uint8Array): Promise<number> {
    return this.#beforeWrites(this.#store.commit({ success: [op.count({ key })] }).then(({ revision }) => revision));
  }

  /** Makes later writes wait for a read, so that the read does not see them. */
  #beforeWrites<T>(taken: Promise<T>): Promise<T> {
    this.#snapshotsTaken = Promise.allSettled([this.#snapshotsTaken, taken]).then(() => {});
    return taken;
  }

  #key(key: Uint8Array): Buffer {
    return Buffer.concat([this.#prefix, key]);
  }

  #span({ gt, gte, lt, lte }: Bounds): Span {
    const first = gte === undefined ? gt && after(this.#key(gt)) : this.#key(gte);
    const end = lte === undefined ? lt && this.#key(lt) : after(this.#key(lte));
    const start = first ?? this.#prefix;
    const from = start.length === 0 ? NO_BOUND : start;
    return end === undefined && this.#prefix.length === 0 ? { from } : { from, to: end ?? prefixEnd(this.#prefix) };
  }
}

export interface EntriesOptions extends Bounds {
  readonly keys: boolean;
  readonly values: boolean;
}

interface Source {
  readonly store: Namespace;
  readonly prefix: Uint8Array;
  readonly span: Span;
  /** Every read of the iterator is at this revision, also after a seek. */
  readonly revision: Promise<number>;
}

class Entries<Database, K, V> extends AbstractIterator<Database, K, V> {
  readonly #options: EntriesOptions;
  readonly #source: Source;
  /** The range of keys not yet returned. */
  #rest: Span;
  #entries: AsyncIterator<KeyValue> | null = null;

  constructor(db: Database, options: EntriesOptions, source: Source) {
    super(db, options as object);
    this.#options = options;
    this.#source = source;
    this.#rest = source.span;
  }

  async _next(): Promise<[Uint8Array | undefined, Uint8Array | undefined] | undefined> {
    if (isEmpty(this.#rest)) return undefined;
    const entries = this.#entries ?? (await this.#read());
    // Discard the generator, so that the next call starts a new read. A generator that has thrown reports `done`, which
    // would look like the end of the range.
    this.#entries = null;
    const { done, value: kv } = await entries.next();
    this.#entries = entries;
    if (done) return undefined;
    const { keys, values, reverse } = this.#options;
    this.#rest = reverse ? { ...this.#rest, to: Buffer.from(kv.key) } : { ...this.#rest, from: after(kv.key) };
    return [keys ? kv.key.subarray(this.#source.prefix.length) : undefined, values ? kv.value : undefined];
  }

  /** Continues from `target` in the iterator's direction. A target outside the range ends the iteration. */
  _seek(target: Uint8Array): void {
    const { prefix, span } = this.#source;
    const key = Buffer.concat([prefix, target]);
    const isInside = Buffer.compare(span.from, key) <= 0 && !isEmpty({ ...span, from: key });
    const rest = this.#options.reverse ? { ...span, to: after(key) } : { ...span, from: key };
    this.#rest = isInside ? rest : { from: key, to: key };
    this.#entries = null;
  }

  async _close(): Promise<void> {
    await this.#entries?.return?.();
  }

  async #read(): Promise<AsyncIterator<KeyValue>> {
    const { reverse, values } = this.#options;
    const { store, revision } = this.#source;
    const shape = { order: reverse ? 'descend' : 'ascend', keysOnly: !values, revision: await revision } as const;
    return store.range(this.#rest, shape)[Symbol.asyncIterator]();
  }
}

function isEmpty({ from, to }: Span): boolean {
  return to !== undefined && Buffer.compare(from, to) >= 0;
}

/** Returns the smallest key greater than `key`. */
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
