/**
 * Builds an index online, as FoundationDB's Record Layer does.
 *
 *   1. Store the definition. Every write that commits later maintains the index, because it compares the definitions.
 *   2. Delete the stale rows.
 *   3. Add the missing rows, in the order of the entries, and save the progress with each batch.
 *   4. Mark the index as ready, unless an entry had a problem.
 *
 * A batch compares only the entries whose rows it writes. A concurrent writer has written the row itself, so a busy entry
 * fails a batch only once. The saved progress means that all earlier entries are indexed and had no problem. Writers that
 * maintain the index keep that true, so builders need no lock; `resume-point.ts` checks for other writers. A repair
 * of a ready index saves no progress, since it must see every entry again.
 */

import { toByteString } from '../../../../api/byte-string.ts';
import type { Compare, Operation } from '../../../../api/kv_pb.ts';
import { successor } from '../../../../api/span.ts';
import { type Bytes, toText } from '../../../kv/bytes.ts';
import { RefusedError } from '../../../kv/errors.ts';
import type { KeyValue } from '../../../kv/key-value.ts';
import type { KeyValueStore } from '../../../kv/key-value-store.ts';
import { compare, op } from '../../../kv/operations.ts';
import type { CallOptions } from '../../../kv/options/call-options.ts';
import type { Selection } from '../../../kv/selection.ts';
import { commitIf } from '../../../kv/transact/commit-if.ts';
import { type OpenTransaction, retryOnConflict } from '../../../kv/transact/transact.ts';
import { type EntryCodec, jsonOrText } from '../entry-codec.ts';
import { lastKeyRead, type Reader, snapshotsOf } from '../snapshot.ts';
import type { IndexDefinitions, StoredDefinitions } from './definitions.ts';
import { type IndexLayout, isSameKey } from './layout.ts';
import { resumePoint } from './resume-point.ts';
import type { IndexBuildOptions, IndexProblem } from './types.ts';

const BATCH_KEYS_MAX = 120;
const BATCH_BYTES_MAX = 4 << 20;
const PROBLEMS_SHOWN = 10;
const RETRY_MS = 10;

/** One transaction of a build. */
interface Batch {
  readonly kvs: readonly KeyValue[];
  /** The key from which the next batch starts. */
  readonly next: Uint8Array;
  readonly isRepair: boolean;
  readonly compares: Compare[];
  readonly writes: Operation[];
  readonly problems: IndexProblem[];
}

export class IndexBuild {
  readonly #store: KeyValueStore;
  readonly #codec: EntryCodec<unknown, unknown>;
  readonly #definitions: IndexDefinitions;
  readonly #index: IndexLayout;
  readonly #options: CallOptions;
  readonly #onProblem: IndexBuildOptions['onProblem'];
  readonly #firstProblems: string[] = [];
  #problemCount = 0;

  constructor(
    store: KeyValueStore,
    codec: EntryCodec<unknown, unknown>,
    definitions: IndexDefinitions,
    name: string,
    { signal, onProblem }: IndexBuildOptions,
  ) {
    this.#store = store;
    this.#codec = codec;
    this.#definitions = definitions;
    this.#index = definitions.named(name);
    this.#options = { signal };
    this.#onProblem = onProblem;
  }

  async run(): Promise<void> {
    const { rowPrefix } = this.#index;
    const { prefix } = this.#codec;
    await retryOnConflict(this.#store, (transaction) => this.#definitions.register(transaction), this.#options);
    const { isAdopted } = this.#definitions;
    const progress = isAdopted ? null : await resumePoint(this.#store, this.#codec, this.#index, this.#options);
    if (progress === null) {
      await this.#inBatches(rowPrefix, rowPrefix, (...step) => this.#deleteStaleRows(...step));
      if (!isAdopted) await retryOnConflict(this.#store, (transaction) => this.#begin(transaction), this.#options);
    }
    await this.#inBatches(prefix, progress ?? prefix, (...step) => this.#addMissingRows(...step));
    if (!isAdopted) await retryOnConflict(this.#store, (transaction) => this.#finish(transaction), this.#options);
    if (this.#problemCount === 0) return;
    const problem = `cannot be built (problems: ${this.#problemCount})`;
    const remedy = 'Correct the entries and build again; the option onProblem gets each problem';
    throw this.#index.error('indexBuildFailed', `${problem}: ${this.#firstProblems.join('; ')}. ${remedy}`);
  }

  /** Creates the progress key before any entry is read, so that its revision shows which entries have changed since. */
  async #begin(transaction: OpenTransaction): Promise<void> {
    const state = this.#stateOf(await transaction.getMany(this.#definitions.keys));
    if (state === 'building') transaction.put(this.#index.progressKey, this.#codec.prefix);
  }

  async #finish(transaction: OpenTransaction): Promise<void> {
    this.#stateOf(await transaction.getMany(this.#definitions.keys));
    transaction.delete(this.#index.progressKey);
    if (this.#problemCount === 0) await this.#definitions.markReady(transaction, this.#index);
  }

  async #inBatches(prefix: string, start: Bytes, plan: (reader: Reader, batch: Batch) => Promise<void>): Promise<void> {
    // Later keys come from writers that maintain the index, and may be added faster than the build reads them.
    const last = await lastKeyRead(this.#store, { prefix }, { order: 'descend', limit: 1, ...this.#options });
    if (last === null) return;
    let from = start;
    let limit = BATCH_KEYS_MAX;
    /** The entries from `from` on that `onProblem` has seen. */
    const reported = new Set<string>();
    for (;;) {
      const batch = await snapshotsOf(this.#store).run(this.#options, async (reader) => {
        const read = await this.#read(reader, { from, to: successor(last) }, limit);
        if (read !== null) await plan(reader, read);
        return read;
      });
      if (batch === null) return;
      if (await this.#report(batch.problems, reported)) continue;
      if (await this.#commit(batch)) {
        for (const { keyText } of batch.kvs) reported.delete(keyText.slice(prefix.length));
        for (const { key, message } of batch.problems) {
          this.#problemCount += 1;
          if (this.#problemCount <= PROBLEMS_SHOWN) this.#firstProblems.push(`'${key}': ${message}`);
        }
        from = batch.next;
        limit = Math.min(2 * batch.kvs.length, BATCH_KEYS_MAX);
      } else {
        if (limit === 1) await this.#store.clock.wait(RETRY_MS, this.#options.signal);
        limit = Math.ceil(limit / 2);
      }
    }
  }

  /** Resolves with whether `onProblem` was called, and so may have changed the entries. */
  async #report(problems: readonly IndexProblem[], reported: Set<string>): Promise<boolean> {
    if (this.#onProblem === undefined) return false;
    const unreported = problems.filter(({ key }) => !reported.has(key));
    for (const problem of unreported) {
      reported.add(problem.key);
      await this.#onProblem(problem);
    }
    return unreported.length > 0;
  }

  async #read(reader: Reader, keys: Selection, limit: number): Promise<Batch | null> {
    const stored = await reader.getMany(this.#definitions.keys);
    const isRepair = this.#stateOf(stored) === 'ready' || this.#definitions.isAdopted;
    const kvs: KeyValue[] = [];
    let bytes = 0;
    let rowCount = 0;
    for await (const kv of reader.range(keys, { limit })) {
      rowCount += this.#rowCountOf(kv);
      if (rowCount > BATCH_KEYS_MAX && kvs.length > 0) break;
      kvs.push(kv);
      bytes += kv.key.length + kv.value.length;
      if (bytes >= BATCH_BYTES_MAX) break;
    }
    const last = kvs.at(-1);
    if (last === undefined) return null;
    const compares = this.#definitions.keys.map((key, at) => isUnchanged(key, stored[at] ?? null));
    return { kvs, next: successor(last.key), isRepair, compares, writes: [], problems: [] };
  }

  /** Returns how many rows a batch may have to write for an entry or a row. */
  #rowCountOf(kv: KeyValue): number {
    const index = this.#index;
    if (index.definition.arrayField === undefined || kv.keyText.startsWith(index.rowPrefix)) return 1;
    return index.rowKeys(kv.key, jsonOrText(kv)).length;
  }

  async #deleteStaleRows(reader: Reader, { kvs, compares, writes }: Batch): Promise<void> {
    for (const { row, entryKey, entry, isStale } of await this.#index.resolve(reader, kvs)) {
      if (!isStale) continue;
      compares.push(isUnchanged(row.key, row), isUnchanged(entryKey, entry));
      writes.push(op.delete(row.key));
    }
  }

  async #addMissingRows(reader: Reader, batch: Batch): Promise<void> {
    const index = this.#index;
    const { compares, writes, problems } = batch;
    const needed = await this.#neededRows(batch);
    const rows = await reader.getMany(needed.map(({ rowKey }) => rowKey));
    /** The entry for which this batch writes each row. */
    const written = new Map<string, string>();
    for (const [at, { entry, rowKey }] of needed.entries()) {
      const row = rows[at] ?? null;
      const value = index.rowValue(entry.key);
      const isOwn = row !== null && isSameKey(row.value, value);
      if (isOwn && row.lease === entry.lease) continue;
      const [holder] = row === null || isOwn ? [] : await index.resolve(reader, [row]);
      const otherKey = holder?.isStale === false ? holder.row.valueText : written.get(toByteString(rowKey));
      if (otherKey !== undefined) {
        const message = `duplicate of the ${index.definition.fields.join(' and ')} of '${otherKey}'`;
        problems.push({ type: 'duplicate', key: toText(value), otherKey, message });
        continue;
      }
      compares.push(isUnchanged(entry.key, entry), isUnchanged(rowKey, row));
      if (holder !== undefined) compares.push(isUnchanged(holder.entryKey, holder.entry));
      writes.push(op.put(rowKey, value, { lease: entry.lease }));
      written.set(toByteString(rowKey), toText(value));
    }
    if (!batch.isRepair && this.#problemCount + problems.length === 0)
      writes.push(op.put(index.progressKey, batch.next));
  }

  async #neededRows({ kvs, problems }: Batch): Promise<{ entry: KeyValue; rowKey: Uint8Array }[]> {
    const needed = [];
    for (const entry of kvs) {
      if (await this.#codec.isLock(entry)) continue;
      const json = jsonOrText(entry);
      // An entry that fails this schema is indexed too, because another instance's schema may accept it.
      const parsed = await this.#codec.readListed(entry, () => {});
      const key = toText(this.#index.rowValue(entry.key));
      for (const { type, field, message } of this.#index.fieldProblems(json, parsed === null ? json : parsed.value))
        problems.push({ type, key, message: `${field}: ${message}` });
      for (const rowKey of this.#index.rowKeys(entry.key, json)) needed.push({ entry, rowKey });
    }
    return needed;
  }

  /** Resolves with false if the batch must be read again. */
  async #commit({ kvs, compares, writes }: Batch): Promise<boolean> {
    try {
      return writes.length === 0 || (await commitIf(this.#store, compares, writes, this.#options));
    } catch (error) {
      if (!(error instanceof RefusedError)) throw error;
      const isTooLarge = error.code === 'requestTooLarge' || error.code === 'tooManyOperations';
      if (error.code === 'leaseNotFound' || (isTooLarge && kvs.length > 1)) return false;
      throw error;
    }
  }

  #stateOf(stored: StoredDefinitions): 'building' | 'ready' {
    const state = this.#definitions.stateOf(this.#index, stored);
    if (state !== 'unregistered') return state;
    throw this.#index.error('indexBuildFailed', 'lost its stored definition during the build: build again');
  }
}

function isUnchanged(key: Bytes, read: KeyValue | null): Compare {
  return compare.modRevision(key).equals(read?.modRevision ?? 0);
}
