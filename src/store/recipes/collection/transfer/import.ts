/**
 * Writes the lines of an export to a collection, without its schema, and maintains the indexes that the store has.
 *
 * Each batch is one transaction, and has the effect of writing its lines one after another. A line that is refused does
 * not affect the others. An import stores no progress: it can be run again because it skips the entries that it has
 * written, and because only the first line of a key counts.
 */

import { IndexError, InvalidValueError, RefusedError } from '../../../client/kv/errors.ts';
import type { KeyValue } from '../../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { isTooLarge } from '../../../client/kv/transact/commit-if.ts';
import type { OpenTransaction } from '../../../client/kv/transact/transact.ts';
import { ttlOrForever } from '../../../client/kv/ttl.ts';
import type { ThrottleOptions } from '../batch-throttle.ts';
import { type BatchResult, commitInBatches } from '../batches.ts';
import { EntryCodec } from '../entry-codec.ts';
import { joinKey, keyAsText } from '../entry-key.ts';
import { type EntryPut, type EntryWriter, plainWriter } from '../entry-writer.ts';
import { ANY_JSON, findCollections, type IndexedCollection, readCollection } from '../indexes/catalog.ts';
import { canHaveIndexes } from '../indexes/declarations.ts';
import { AdoptedIndexes, IndexDefinitions } from '../indexes/definitions.ts';
import { IndexedWriter } from '../indexes/writer.ts';
import { EntryLineError, isSameJson, type ParsedEntryLine, toLineText } from './entry-line.ts';
import { reservedFor } from './reserved-keys.ts';
import { SeenKeys } from './seen-keys.ts';

const TOO_LARGE = 'the entry and its index rows must fit one request, by default 1.5 MiB';

/** One input record: a line, or a multi-line document that starts on line `number`. */
export interface ImportLine {
  readonly number: number;
  /** Position of a document in its array, from 1. */
  readonly element?: number;
  /** Null if the line is not UTF-8. */
  readonly text: string | null;
}

/** Why an input line was rejected. */
export interface ImportProblem {
  readonly line: number;
  readonly element?: number | undefined;
  /**
   * - `malformed`: the line is no entry
   * - `foreignKey`: the key is reserved, or belongs to another collection that has indexes
   * - `duplicateKey`: the earlier line `otherLine` has the same key
   * - `exists`: the key has another value
   * - `uniqueViolation`: the entry `otherKey` has the same value in a unique index
   * - `notIndexable`: a field does not fit its index
   * - `tooLarge`: the entry and its index rows do not fit one transaction
   */
  readonly code:
    | 'malformed'
    | 'foreignKey'
    | 'duplicateKey'
    | 'exists'
    | 'uniqueViolation'
    | 'notIndexable'
    | 'tooLarge';
  readonly key?: string;
  readonly otherKey?: string | undefined;
  readonly otherLine?: number;
  readonly message: string;
}

/** The number of lines with each outcome. */
export interface ImportCounts {
  /** Number of entries written, including the `overwritten` ones. */
  imported: number;
  overwritten: number;
  unchanged: number;
  expired: number;
  refused: number;
}

export interface ImportOptions extends ThrottleOptions {
  readonly overwrite: boolean;
  /**
   * Whether to import without maintaining indexes if the user may not read their definitions. If false, `start` rejects
   * in that case.
   */
  readonly assumeUnindexed: boolean;
  /** @throws EntryLineError */
  parse(text: string): ParsedEntryLine;
  /** Called in the order of the lines, after their batch has committed. */
  onProblem(problem: ImportProblem): void;
  onProgress(soFar: ImportCounts): void;
}

interface NumberedEntry extends ParsedEntryLine {
  readonly line: number;
  readonly element?: number | undefined;
}

type Item = NumberedEntry | ImportProblem;
type Outcome = 'created' | 'overwritten' | 'unchanged' | 'expired' | ImportProblem;

interface ImportedBatch extends BatchResult {
  readonly outcomes: readonly Outcome[];
}

export class EntryImport {
  readonly counts: ImportCounts = { imported: 0, overwritten: 0, unchanged: 0, expired: 0, refused: 0 };
  /** Highest line number up to which every line's outcome is known. */
  lastLine = 0;
  /** Whether any line so far was well-formed. */
  hasSeenEntry = false;
  readonly #store: KeyValueStore;
  readonly #prefix: string;
  readonly #writer: EntryWriter;
  /** The collections with indexes that overlap this one, or are this one. The longest prefix comes first. */
  readonly #overlapping: readonly IndexedCollection[];
  readonly #options: ImportOptions;
  readonly #seenKeys = new SeenKeys();
  /** Initial batch size for the next `add`: the largest batch of the previous call. */
  #batchSize: number | undefined;

  static async start(store: KeyValueStore, prefix: string, options: ImportOptions): Promise<EntryImport> {
    const writer = await writerFor(store, prefix, options);
    const overlapping = await findCollections(store, { prefix }, { signal: options.signal });
    return new EntryImport(store, prefix, writer, overlapping, options);
  }

  private constructor(
    store: KeyValueStore,
    prefix: string,
    writer: EntryWriter,
    overlapping: readonly IndexedCollection[],
    options: ImportOptions,
  ) {
    this.#store = store;
    this.#prefix = prefix;
    this.#writer = writer;
    this.#overlapping = overlapping;
    this.#options = options;
  }

  /** Imports the next lines. Wait for each call before the next. */
  async add(lines: readonly ImportLine[]): Promise<void> {
    const waiting = lines.map((line): Item => ({ ...this.#parse(line), element: line.element }));
    const body = (transaction: OpenTransaction, batch: readonly Item[]) => this.#writeBatch(transaction, batch);
    while (waiting.length > 0) {
      const { signal, entriesPerSecond } = this.#options;
      const options = { signal, entriesPerSecond, firstItems: this.#batchSize };
      try {
        let largest = 0;
        for await (const { outcomes } of commitInBatches(this.#store, [...waiting], body, options)) {
          largest = Math.max(largest, outcomes.length);
          this.#batchSize = largest;
          this.#record(waiting.splice(0, outcomes.length), outcomes);
        }
      } catch (error) {
        const [first] = waiting;
        if (first === undefined || !isTooLarge(error)) throw error;
        const problem: ImportProblem = { line: first.line, code: 'tooLarge', message: TOO_LARGE };
        this.#record(waiting.splice(0, 1), [problem]);
      }
    }
  }

  #parse({ number: line, text }: ImportLine): Item {
    if (text === null) return { line, code: 'malformed', message: 'not valid UTF-8: save the file as UTF-8' };
    try {
      const entry = this.#options.parse(text);
      this.hasSeenEntry = true;
      const key = keyAsText(entry.key);
      const message = this.#keyProblem(this.#prefix + key);
      if (message !== null) return { line, code: 'foreignKey', key, message };
      const otherLine = this.#seenKeys.add(entry.key, line);
      if (otherLine === null) return { ...entry, line };
      const other = otherLine === line ? 'an earlier document' : `line ${otherLine}`;
      const duplicate = `duplicate key '${key}', which ${other} also has: remove one of the two`;
      return { line, code: 'duplicateKey', key, otherLine, message: duplicate };
    } catch (error) {
      if (error instanceof EntryLineError) return { line, code: 'malformed', message: error.message };
      throw error;
    }
  }

  #keyProblem(storeKey: string): string | null {
    if (storeKey === '') return 'the key must not be empty if the prefix is';
    const reserved = reservedFor(storeKey);
    if (reserved !== null) return `the key '${storeKey}' is reserved for ${reserved}`;
    const owner = this.#overlapping.find(({ namespace, prefix }) => storeKey.startsWith(namespace + prefix));
    if (owner === undefined || (owner.namespace === '' && owner.prefix === this.#prefix)) return null;
    const where = owner.namespace === '' ? '' : ` in the namespace '${owner.namespace}'`;
    const problem = `the key '${storeKey}' belongs to the indexed collection '${owner.prefix}'${where}`;
    return `${problem}: import it there, so that its indexes are maintained`;
  }

  async #writeBatch(transaction: OpenTransaction, batch: readonly Item[]): Promise<ImportedBatch> {
    const nowMs = this.#store.clock.date().getTime();
    // Prefetch: these reads are batched, and the writes below find the results in the transaction's cache.
    const sizes = await Promise.all(
      batch.map(async (item) => {
        if ('code' in item) return 0;
        const stored = await this.#writer.read(transaction, item.key, toPut(item, nowMs));
        return Math.max(item.text.length, stored?.value.length ?? 0);
      }),
    );
    const outcomes: Outcome[] = [];
    for (const item of batch) outcomes.push('code' in item ? item : await this.#writeEntry(transaction, item, nowMs));
    return { outcomes, bytes: sizes.reduce((sum, size) => sum + size, 0) };
  }

  async #writeEntry(transaction: OpenTransaction, entry: NumberedEntry, nowMs: number): Promise<Outcome> {
    const { line, expiresAtMs } = entry;
    if (expiresAtMs !== null && expiresAtMs <= nowMs) return 'expired';
    const key = keyAsText(entry.key);
    const stored = await transaction.get(joinKey(this.#prefix, entry.key));
    if (stored !== null) {
      const { overwrite } = this.#options;
      const replacesTtl = overwrite && (stored.lease !== 0n || expiresAtMs !== null);
      if (!replacesTtl && hasValue(stored, entry.text)) return 'unchanged';
      if (!overwrite) return { line, code: 'exists', key, message: `'${key}' exists with another value` };
    }
    try {
      await this.#writer.write(transaction, entry.key, toPut(entry, nowMs));
      return stored === null ? 'created' : 'overwritten';
    } catch (error) {
      if (error instanceof InvalidValueError) return { line, code: 'notIndexable', key, message: error.message };
      if (!(error instanceof IndexError && error.code === 'uniqueViolation')) throw error;
      return { line, code: error.code, key, otherKey: error.otherKey, message: error.message };
    }
  }

  #record(batch: readonly Item[], outcomes: readonly Outcome[]): void {
    const { counts } = this;
    this.lastLine = batch.at(-1)?.line ?? this.lastLine;
    for (const [at, outcome] of outcomes.entries()) {
      if (outcome === 'created' || outcome === 'overwritten') counts.imported += 1;
      if (typeof outcome === 'object') {
        counts.refused += 1;
        this.#options.onProblem({ ...outcome, element: batch[at]?.element });
      } else if (outcome !== 'created') {
        counts[outcome] += 1;
      }
    }
    this.#options.onProgress(counts);
  }
}

async function writerFor(store: KeyValueStore, prefix: string, options: ImportOptions): Promise<EntryWriter> {
  try {
    if (!canHaveIndexes(prefix)) return plainWriter(prefix);
    const { indexes, error } = await readCollection(store, prefix, { signal: options.signal });
    if (error !== null) throw error;
    // Use an indexed writer even if there is no index yet, because one may be added during the import.
    const codec = new EntryCodec(prefix, ANY_JSON);
    return new IndexedWriter(store, codec, new IndexDefinitions(codec, new AdoptedIndexes(indexes), store));
  } catch (error) {
    const isHidden = error instanceof RefusedError && error.code === 'permissionDenied';
    if (isHidden && options.assumeUnindexed) return plainWriter(prefix);
    throw error;
  }
}

function toPut({ text, json, expiresAtMs }: ParsedEntryLine, nowMs: number): EntryPut {
  const ttlMs = expiresAtMs === null ? undefined : ttlOrForever(Math.max(1, expiresAtMs - nowMs));
  return { text, json, output: json, expiry: { ttlMs } };
}

function hasValue(stored: KeyValue, text: string): boolean {
  const storedText = toLineText(stored.value);
  return storedText !== null && isSameJson(storedText, text);
}
