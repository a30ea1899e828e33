/**
 * `deleteMany` and `updateMany`.
 *
 *   1. Scan a snapshot for the keys of the matching entries. So the call ends however fast entries are added, and an entry
 *      that moves in the index is found once. After a compaction, the scan continues at the latest revision.
 *   2. If there is a filter, read those entries, and keep the keys of the ones that it accepts.
 *   3. In a transaction for each batch of keys, read the entries again, and change those that still match both the query
 *      and the filter.
 */

import type { OptionTypes } from '../../../kernel/options.ts';
import { describe } from '../../../kernel/text/describe-value.ts';
import { toByteString } from '../../api/byte-string.ts';
import { toKey } from '../../client/kv/bytes.ts';
import type { RawKeyValue } from '../../client/kv/direct-reads.ts';
import { InvalidArgumentError, InvalidValueError } from '../../client/kv/errors.ts';
import type { KeyValue } from '../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../client/kv/key-value-store.ts';
import type { CallOptions } from '../../client/kv/options/call-options.ts';
import type { Selection } from '../../client/kv/selection.ts';
import { asWrite } from '../../client/kv/transact/outside-writes.ts';
import type { OpenTransaction } from '../../client/kv/transact/transact.ts';
import { commitInBatches } from './batches.ts';
import { type EntryTest, entryTest, keysOfKeptEntries } from './bulk-filter.ts';
import type { BulkFilterOptions, BulkOptions, BulkUpdateOptions, BulkWriter } from './bulk-types.ts';
import { type Entry, type EntryCodec, jsonOrText } from './entry-codec.ts';
import type { EntryPut, EntryWriter } from './entry-writer.ts';
import { isSameKey } from './indexes/layout.ts';
import { isFields } from './json-parts.ts';
import { parseQuery, type QueryCall, type QueryTarget } from './parse-query.ts';
import type { UncheckedQuery } from './query-range.ts';
import { isSameJsonValue } from './values/exact-numbers.ts';

/** The entries of a collection, selected by key or by an index. */
export interface BulkTarget extends QueryTarget {
  /** Whether `entryKeys` can yield a key twice. */
  readonly mayRepeat: boolean;
  /** Yields the full store keys of the entries in the range. May also yield keys of entries outside it. */
  entryKeys(keys: Selection, options: CallOptions): AsyncIterable<Uint8Array>;
  isInRange(entry: RawKeyValue, keys: Selection): boolean | Promise<boolean>;
}

/** The effect of a batch on one entry. `put: null` deletes the entry. */
type Outcome = { readonly put: EntryPut | null } | 'unchanged' | InvalidValueError;

interface BulkCall {
  readonly keys: Selection | null;
  readonly options: BulkUpdateOptions;
  /** Whether the call must deduplicate keys, so that no entry is changed twice. */
  readonly skipsRepeats: boolean;
  readonly hasFilter: boolean;
  /** The filter's predicate. Without a filter, every entry matches. */
  readonly test: EntryTest;
  decide(transaction: OpenTransaction, key: string, kv: KeyValue): Promise<Outcome>;
}

type BulkQuery<Output> = UncheckedQuery & BulkUpdateOptions & BulkFilterOptions<Output>;

const SELECTORS = ['from', 'to', 'prefix', 'where'] as const;
const BULK_OPTIONS: OptionTypes<BulkOptions & BulkFilterOptions<unknown>> = {
  filter: 'function',
  all: 'boolean',
  onProgress: 'function',
  signal: 'signal',
  entriesPerSecond: 'number',
};
const UPDATE_OPTIONS: OptionTypes<BulkUpdateOptions> = { ...BULK_OPTIONS, onInvalid: 'function', repair: 'function' };
const DELETE_MANY: QueryCall = { name: 'deleteMany', optionTypes: BULK_OPTIONS };
const UPDATE_MANY: QueryCall = { name: 'updateMany', optionTypes: UPDATE_OPTIONS };

export class BulkWrites<Input, Output> implements BulkWriter<Input, Output, UncheckedQuery> {
  readonly #store: KeyValueStore;
  readonly #codec: EntryCodec<Input, Output>;
  readonly #writer: EntryWriter;
  readonly #target: BulkTarget;

  constructor(store: KeyValueStore, codec: EntryCodec<Input, Output>, writer: EntryWriter, target: BulkTarget) {
    this.#store = store;
    this.#codec = codec;
    this.#writer = writer;
    this.#target = target;
  }

  async deleteMany(query: BulkQuery<Output> = {}, extra?: unknown): Promise<number> {
    refuseExtraArgument(DELETE_MANY, extra);
    const parsed = this.#parse(DELETE_MANY, query);
    // An entry that fails the schema does not match a filter, and `deleteMany` does not report it.
    const test: EntryTest = async (kv) => (await parsed.test(kv)) === true;
    const call = { ...parsed, test, skipsRepeats: false, decide: async () => ({ put: null }) };
    return await asWrite(this.#store, 'deleteMany() or updateMany()', () => this.#run(call));
  }

  async updateMany(
    query: BulkQuery<Output> = {},
    change: (value: Output, key: string) => Input | Promise<Input>,
    extra?: unknown,
  ): Promise<number> {
    if (typeof change !== 'function')
      throw new InvalidArgumentError(
        `updateMany() takes a query, and a function that returns an entry's new value: got ${describe(change)}`,
      );
    refuseExtraArgument(UPDATE_MANY, extra);
    const parsed = this.#parse(UPDATE_MANY, query);
    const { onInvalid, repair } = parsed.options;
    const decide: BulkCall['decide'] = async (transaction, key, kv) => {
      let isStoredValueValid = false;
      const changeValue = (value: Output | null): Input | Promise<Input> => {
        isStoredValueValid = true;
        return change(value as Output, key); // `value` is null only if the schema accepts null
      };
      try {
        const encoded = await this.#codec.updated(key, kv, changeValue, repair);
        if (isSameJsonValue(encoded.text, kv.valueText)) return 'unchanged';
        return { put: { ...encoded, expiry: await transaction.expiryOf(kv) } };
      } catch (error) {
        if (error instanceof InvalidValueError && !isStoredValueValid && onInvalid !== undefined) return error;
        throw error;
      }
    };
    const call = { ...parsed, skipsRepeats: this.#target.mayRepeat, decide };
    return await asWrite(this.#store, 'deleteMany() or updateMany()', () => this.#run(call));
  }

  #parse(call: QueryCall, query: BulkQuery<Output>): Omit<BulkCall, 'skipsRepeats' | 'decide'> {
    const { range, options } = parseQuery(this.#target, call, query);
    requireExplicitSelection(call.name, query);
    const test = entryTest(this.#codec, options.filter, options.repair);
    return { keys: range.keys, options, hasFilter: options.filter !== undefined, test };
  }

  async #run(call: BulkCall): Promise<number> {
    const { keys, options } = call;
    const { signal, entriesPerSecond, onProgress, onInvalid } = options;
    if (keys === null) return 0;
    const body = async (transaction: OpenTransaction, batch: readonly Uint8Array[]) => {
      const outcomes: { kv: KeyValue; outcome: Outcome }[] = [];
      let bytes = 0;
      for (const kv of await this.#writer.readMany(transaction, withoutRepeats(batch))) {
        bytes += kv?.value.length ?? 0;
        if (kv === null) continue;
        const match = await transaction.runFunction(() => this.#match(call, keys, kv));
        if (match === false) continue;
        if (match instanceof InvalidValueError && onInvalid === undefined) throw match;
        const decide = () => call.decide(transaction, keyOfEntry(this.#codec.prefix, kv), kv);
        outcomes.push({ kv, outcome: match === true ? await transaction.runFunction(decide) : match });
      }
      await this.#write(transaction, outcomes);
      return { outcomes, bytes };
    };
    let matched = 0;
    let changed = 0;
    const entryKeys = this.#candidates(call, keys);
    for await (const { outcomes } of commitInBatches(this.#store, entryKeys, body, { signal, entriesPerSecond })) {
      for (const { kv, outcome } of outcomes) {
        if (!call.hasFilter || !(outcome instanceof InvalidValueError)) matched += 1;
        if (outcome instanceof InvalidValueError) await onInvalid?.(outcome, this.#invalidEntry(kv));
        else if (outcome !== 'unchanged') changed += 1;
      }
      await onProgress?.({ matched, changed });
    }
    return changed;
  }

  /** Yields the keys to process: those of matching entries, and of invalid entries that must be reported. */
  #candidates(call: BulkCall, keys: Selection): AsyncIterable<Uint8Array> {
    const found = this.#target.entryKeys(keys, { signal: call.options.signal });
    const distinct = call.skipsRepeats ? firstOccurrences(found) : found;
    if (!call.hasFilter) return distinct;
    const keeps = async (kv: RawKeyValue): Promise<boolean> => (await this.#match(call, keys, kv)) !== false;
    return keysOfKeptEntries(this.#store, distinct, keeps, call.options);
  }

  async #match(call: BulkCall, keys: Selection, kv: RawKeyValue): ReturnType<EntryTest> {
    if (!(await this.#target.isInRange(kv, keys)) || (await this.#codec.isLock(kv))) return false;
    return await call.test(kv);
  }

  async #write(transaction: OpenTransaction, outcomes: readonly { kv: KeyValue; outcome: Outcome }[]): Promise<void> {
    const writes = outcomes.flatMap(({ kv, outcome }) =>
      outcome === 'unchanged' || outcome instanceof InvalidValueError
        ? []
        : [{ key: keyOfEntry(this.#codec.prefix, kv), ...outcome }],
    );
    await this.#writer.writeMany(transaction, writes);
  }

  #invalidEntry(kv: KeyValue): Entry<unknown> {
    return { key: keyOfEntry(this.#codec.prefix, kv), value: jsonOrText(kv), revision: kv.modRevision };
  }
}

export function keyOfEntry(prefix: string, { key, keyText }: KeyValue): string {
  if (isSameKey(toKey(keyText), key)) return keyText.slice(prefix.length);
  throw new InvalidValueError(keyText, [{ message: 'the key is not valid UTF-8: delete it with store.delete()' }]);
}

/**
 * Rejects an argument after the query. Other libraries take options such as a limit there, and ignoring them would
 * change more entries than intended.
 */
function refuseExtraArgument({ name }: QueryCall, extra: unknown): void {
  if (extra === undefined) return;
  throw new InvalidArgumentError(
    `${name}() takes its options in the query, as in { prefix, signal }: got ${describe(extra)} as a further argument`,
  );
}

/** Rejects undefined selectors such as `{ to: undefined }`, so that an unset variable cannot widen a bulk operation. */
export function requireDefinedSelectors(call: string, query: UncheckedQuery): void {
  for (const name of [...SELECTORS, 'filter'] as const)
    if (name in query && (query[name] === undefined || query[name] === null))
      throw new InvalidArgumentError(
        `in ${call}(), "${name}" is ${query[name]}: give it a value, or leave it out to select without it`,
      );
}

/** Rejects a query that selects every entry without `all: true`, such as `{ prefix: '' }` from an empty variable. */
function requireExplicitSelection(call: string, query: UncheckedQuery & BulkOptions): void {
  requireDefinedSelectors(call, query);
  const { all = false, from = '', to, prefix = '', where = {} } = query;
  const hasFields = isFields(where) && Object.keys(where).length > 0;
  if (all || from !== '' || to !== undefined || prefix !== '' || hasFields) return;
  // A filter without bounds counts as an explicit selection. A filter with an empty bound does not, because the bound
  // may have been meant to name a tenant.
  const hasFilter = query.filter !== undefined;
  if (hasFilter && !SELECTORS.some((name) => name in query)) return;
  const problem = hasFilter ? 'applies its filter to every entry, because its bounds are empty' : 'selects every entry';
  throw new InvalidArgumentError(
    `this query of ${call}() ${problem}: narrow it, or pass { all: true } if you mean that`,
  );
}

function withoutRepeats(keys: readonly Uint8Array[]): Uint8Array[] {
  return [...new Map(keys.map((key) => [toByteString(key), key])).values()];
}

async function* firstOccurrences(keys: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const seen = new Set<string>();
  for await (const key of keys) {
    const name = toByteString(key);
    if (seen.has(name)) continue;
    seen.add(name);
    yield key;
  }
}
