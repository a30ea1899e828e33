import type { Database, Transaction } from 'lmdb';
import { type KeyOrder, SortedMap } from '../../../kernel/data/sorted-map.ts';
import { entriesThrough, getThrough, type Layer } from '../../../kernel/layers.ts';
import { StagingArea } from '../../../kernel/staging.ts';
import { afterPrefix, DamagedRowError, MAX_KEY, type View } from '../../../kernel/storage.ts';
import type { DurableStorage } from '../durable-storage.ts';
import { explainDamage } from './check.ts';
import { isOriginalValue, verifyValue, type Write } from './writes.ts';

/**
 * Maximum length of a storage key: LMDB's limit with 4,096-byte pages. For a child process, the limit is four bytes
 * lower.
 */
export const STORAGE_KEY_BYTES_MAX = 1978;

/** A storage key is empty or longer than `STORAGE_KEY_BYTES_MAX`. */
export class StorageKeyError extends Error {
  override readonly name = 'StorageKeyError';
  readonly code = 'storageKey';
}

type Entry = readonly [string, Uint8Array];

interface Pin {
  readonly view: LmdbView;
  readonly transaction: Transaction;
}

/**
 * A storage in LMDB. Writes are buffered in an in-memory layer. `flush` freezes that layer and hands it to the writer
 * thread as one transaction, while new writes go to a new layer. Reads check the layers, newest first, and then LMDB.
 */
export class LmdbStorage extends StagingArea implements DurableStorage {
  #database: Database<Buffer, string>;
  #file: string;
  readonly #writeDurably: (writes: Iterable<Write>) => Promise<void>;
  #flushed: LmdbView;
  readonly #prefix: string;
  readonly #pins = new Map<string, Pin>();
  /** Writes not yet in LMDB, oldest first. The last layer takes new writes, and the others are being flushed. */
  #layers: Layer[] = [new SortedMap()];
  #lastFlush: Promise<void> = Promise.resolve();

  /**
   * @param write  commits a set of writes atomically and durably
   * @param prefix  prepended to every key in the database
   */
  constructor(
    database: Database<Buffer, string>,
    file: string,
    write: (writes: Iterable<Write>) => Promise<void>,
    prefix = '',
  ) {
    super();
    this.#prefix = prefix;
    this.#database = database;
    this.#file = file;
    this.#writeDurably = write;
    this.#flushed = new LmdbView(database, file, null, prefix);
  }

  get isPinned(): boolean {
    return this.#pins.size > 0;
  }

  /** Switches to a compacted copy of the database. */
  moveTo(database: Database<Buffer, string>, file: string): void {
    this.#file = file;
    this.#database = database;
    this.#flushed = new LmdbView(database, file, null, this.#prefix);
  }

  get(key: string): Uint8Array | undefined {
    return getThrough(this.#layers, this.#flushed, key);
  }

  entries(from: string, to: string, order?: KeyOrder): Iterable<Entry> {
    const layers = [...this.#layers];
    const isReplaced = (key: string): boolean => layers.some((layer) => layer.has(key));
    return entriesThrough(
      layers,
      { entries: () => this.#flushed.entries(from, to, order, isReplaced) },
      from,
      to,
      order,
    );
  }

  set(key: string, value: Uint8Array): void {
    checkKey(key, this.#prefix);
    this.#written.set(key, value);
  }

  delete(key: string): void {
    checkKey(key, this.#prefix);
    this.#written.set(key, null);
  }

  pin(name: string): void {
    this.unpin(name);
    this.#database.resetReadTxn(); // otherwise lmdb-js may reuse an older read transaction from this event loop turn
    const transaction = this.#database.useReadTransaction();
    this.#pins.set(name, { transaction, view: new LmdbView(this.#database, this.#file, transaction, this.#prefix) });
  }

  pinned(name: string): View | undefined {
    return this.#pins.get(name)?.view;
  }

  unpin(name: string): void {
    this.#pins.get(name)?.transaction.done();
    this.#pins.delete(name);
  }

  /** @deprecated See `Staging`. */
  override stage(key: string, value: Uint8Array): void {
    checkKey(key, this.#prefix);
    super.stage(key, value);
  }

  flush(): Promise<void> {
    const layer = this.#written;
    if (layer.size === 0) return this.#lastFlush;
    this.#layers.push(new SortedMap());
    this.#lastFlush = this.#lastFlush.then(() => this.#write(layer));
    return this.#lastFlush;
  }

  /** Waits for flushes in progress, ignoring their errors, and releases all pins. */
  async close(): Promise<void> {
    await this.#lastFlush.catch(() => undefined);
    for (const name of [...this.#pins.keys()]) this.unpin(name);
  }

  get #written(): Layer {
    return this.#layers.at(-1) as Layer;
  }

  async #write(layer: Layer): Promise<void> {
    const prefix = this.#prefix;
    const writes = Iterator.from(layer.entries());
    await this.#writeDurably(prefix === '' ? writes : writes.map(([key, value]) => [prefix + key, value]));
    this.#database.resetReadTxn(); // reads must see the commit before the layer is dropped
    this.#layers.shift();
  }
}

/** Reads from LMDB, verifying checksums: either the latest committed state or the snapshot of a read transaction. */
class LmdbView implements View {
  readonly #database: Database<Buffer, string>;
  readonly #file: string;
  readonly #options: { readonly transaction?: Transaction };
  readonly #prefix: string;

  constructor(database: Database<Buffer, string>, file: string, transaction: Transaction | null, prefix: string) {
    this.#file = file;
    this.#prefix = prefix;
    this.#database = database;
    this.#options = transaction === null ? {} : { transaction };
  }

  get(key: string): Uint8Array | undefined {
    const row = this.#prefix + key;
    if (key === '' || isLong(row)) return undefined;
    let value: Buffer | undefined;
    try {
      value = this.#database.get(row, this.#options);
    } catch (error) {
      throw explainDamage(error, this.#file);
    }
    if (value === undefined) return undefined;
    const whole = verifyValue(row, value);
    if (whole !== null) return whole;
    const error = damagedRow(key, this.#file);
    error.isOriginal = isOriginalValue.bind(null, row, value);
    throw error;
  }

  /**
   * @param isReplaced  whether an unflushed write overrides a key. A damaged row with such a key is skipped instead of
   *   reported
   */
  *entries(
    low: string,
    high: string,
    order: KeyOrder = 'ascending',
    isReplaced: (key: string) => boolean = () => false,
  ): Iterable<Entry> {
    if (low >= high || low >= MAX_KEY) return;
    const prefix = this.#prefix;
    const from = prefix + low;
    const to = high < MAX_KEY ? prefix + high : afterPrefix(prefix);
    // Always pass a lower bound: without one, lmdb-js skips keys whose first byte is below 5.
    const range =
      order === 'ascending'
        ? {
            start: truncate(from),
            exclusiveStart: isLong(from),
            ...(to < MAX_KEY && { end: truncate(to), inclusiveEnd: isLong(to) }),
          }
        : {
            reverse: true,
            end: truncate(from),
            inclusiveEnd: !isLong(from),
            ...(to < MAX_KEY && { start: truncate(to), exclusiveStart: !isLong(to) }),
          };
    try {
      for (const { key: row, value } of this.#database.getRange({ ...this.#options, ...range })) {
        const key = row.slice(prefix.length);
        const whole = verifyValue(row, value);
        if (whole !== null) yield [key, whole];
        else if (!isReplaced(key)) throw damagedRow(key, this.#file);
      }
    } catch (error) {
      throw explainDamage(error, this.#file);
    }
  }
}

/**
 * Shortens a range bound to the maximum key length, because LMDB rejects longer bounds. If the bound was too long, then
 * key < bound if and only if key <= truncate(bound).
 */
function truncate(bound: string): string {
  return isLong(bound) ? bound.slice(0, STORAGE_KEY_BYTES_MAX) : bound;
}

function isLong(bound: string): boolean {
  return bound.length > STORAGE_KEY_BYTES_MAX;
}

function checkKey(key: string, prefix: string): void {
  const bytesMax = STORAGE_KEY_BYTES_MAX - prefix.length;
  if (key !== '' && key.length <= bytesMax) return;
  throw new StorageKeyError(`a storage key must have 1 to ${bytesMax} bytes: got ${key.length}`);
}

function damagedRow(key: string, file: string): DamagedRowError {
  const name = `${JSON.stringify(key.slice(0, ROW_NAME_MAX))} (${Buffer.from(key, 'latin1').toString('hex')})`;
  return new DamagedRowError(
    key,
    `the storage is damaged: the checksum of row ${name} in "${file}" is wrong. If no other member has the row, restore ` +
      'the whole data directory from a backup',
  );
}

const ROW_NAME_MAX = 64;
