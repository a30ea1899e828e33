/**
 * `migrate`. It works in batches, like `updateMany`, and records nothing. It is safe to repeat, and to run in several
 * instances at once, because it stores a value only if `change` would leave that value as it is.
 */
import type { OptionTypes } from '../../../kernel/options.ts';
import { describe } from '../../../kernel/text/describe-value.ts';
import { IndexError, InvalidArgumentError, InvalidValueError, MigrationError } from '../../client/kv/errors.ts';
import type { KeyValue } from '../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../client/kv/key-value-store.ts';
import { requireFunction } from '../../client/kv/options/check-options.ts';
import { asWrite } from '../../client/kv/transact/outside-writes.ts';
import type { OpenTransaction } from '../../client/kv/transact/transact.ts';
import { commitInBatches } from './batches.ts';
import { type BulkTarget, keyOfEntry, requireDefinedSelectors } from './bulk.ts';
import type { BulkOptions } from './bulk-types.ts';
import type { EncodedValue, EntryCodec } from './entry-codec.ts';
import type { EntryWriter } from './entry-writer.ts';
import { parseQuery, type QueryCall } from './parse-query.ts';
import type { Bounds } from './query-range.ts';
import { isSameJsonValue } from './values/exact-numbers.ts';

export interface MigrateOptions extends Omit<BulkOptions, 'all'> {
  /** Called, and awaited, for each problem. If it corrects or deletes the entry, the problem does not fail the migration. */
  readonly onProblem?: ((problem: MigrationProblem) => unknown) | undefined;
}

/** Why the entry `key` could not be migrated. */
export interface MigrationProblem {
  /**
   * - `threw`: the function or the schema has thrown `error`
   * - `invalid`: the schema or an index refuses the function's result
   * - `duplicate`: the entry `otherKey` has the same unique value
   */
  readonly type: 'threw' | 'invalid' | 'duplicate';
  readonly key: string;
  readonly otherKey?: string;
  readonly message: string;
  readonly error: unknown;
}

export type MigrationChange = (stored: unknown, key: string) => unknown;

const PROBLEMS_SHOWN = 10;
const OPTIONS: OptionTypes<MigrateOptions> = {
  signal: 'signal',
  entriesPerSecond: 'number',
  onProgress: 'function',
  onProblem: 'function',
};
const MIGRATE: QueryCall = { name: 'migrate', optionTypes: OPTIONS };

interface Failure {
  readonly entryKey: Uint8Array;
  readonly problem: MigrationProblem;
}

interface BatchOutcome {
  matched: number;
  changed: number;
  bytes: number;
  readonly failures: Failure[];
}

export class Migration {
  readonly #store: KeyValueStore;
  readonly #codec: EntryCodec<unknown, unknown>;
  readonly #writer: EntryWriter;
  readonly #change: MigrationChange;

  constructor(store: KeyValueStore, codec: EntryCodec<unknown, unknown>, writer: EntryWriter, change: MigrationChange) {
    requireFunction('the change of migrate()', change);
    this.#store = store;
    this.#codec = codec;
    this.#writer = writer;
    this.#change = change;
  }

  async run(target: BulkTarget, query: Bounds & MigrateOptions): Promise<number> {
    const { range, options } = parseQuery(target, MIGRATE, query);
    requireDefinedSelectors(MIGRATE.name, query);
    if (query.prefix === '')
      throw new InvalidArgumentError(
        'in migrate(), "prefix" is empty: give it a value, or leave it out for all entries',
      );
    const entryKeys = range.keys === null ? [] : target.entryKeys(range.keys, { signal: options.signal });
    return await asWrite(this.#store, 'collection.migrate()', () => this.#migrateAll(entryKeys, options));
  }

  async #migrateAll(entryKeys: AsyncIterable<Uint8Array> | Uint8Array[], options: MigrateOptions): Promise<number> {
    const { signal, entriesPerSecond, onProgress, onProblem } = options;
    const batchesOf = (keys: typeof entryKeys): AsyncIterable<BatchOutcome> =>
      commitInBatches(this.#store, keys, (tx, batch) => this.#migrateBatch(tx, batch), { signal, entriesPerSecond });
    const firstProblems: MigrationProblem[] = [];
    let [matched, changed, problemCount] = [0, 0, 0];
    for await (const batch of batchesOf(entryKeys)) {
      const outcomes = [batch];
      if (onProblem !== undefined) {
        const reported = batch.failures.splice(0);
        for (const { problem } of reported) await onProblem(problem);
        for await (const retried of batchesOf(reported.map(({ entryKey }) => entryKey))) outcomes.push(retried);
      }
      matched += batch.matched;
      for (const outcome of outcomes) {
        changed += outcome.changed;
        problemCount += outcome.failures.length;
        for (const { problem } of outcome.failures)
          if (firstProblems.length < PROBLEMS_SHOWN) firstProblems.push(problem);
      }
      await onProgress?.({ matched, changed });
    }
    if (problemCount === 0) return changed;
    const counts = `migrate() of '${this.#codec.prefix}' changed ${changed} entries, and could not change ${problemCount}`;
    const problems = firstProblems.map(({ key, message }) => `'${key}': ${message}`).join('; ');
    const remedy = 'Correct the entries or the function, and call it again; the option onProblem gets each problem';
    const keys = firstProblems.map(({ key }) => key);
    throw new MigrationError(keys, `${counts}: ${problems}. ${remedy}`, { cause: firstProblems[0]?.error });
  }

  async #migrateBatch(transaction: OpenTransaction, entryKeys: readonly Uint8Array[]): Promise<BatchOutcome> {
    const outcome: BatchOutcome = { matched: 0, changed: 0, bytes: 0, failures: [] };
    const fail = ({ key: entryKey, keyText }: KeyValue, error: unknown): void => {
      outcome.failures.push({ entryKey, problem: problemOf(keyText.slice(this.#codec.prefix.length), error) });
    };
    const writes: { kv: KeyValue; key: string; value: EncodedValue }[] = [];
    for (const kv of await this.#writer.readMany(transaction, entryKeys)) {
      outcome.bytes += kv?.value.length ?? 0;
      if (kv === null || (await this.#codec.isLock(kv))) continue;
      outcome.matched += 1;
      try {
        const key = keyOfEntry(this.#codec.prefix, kv);
        const value = await transaction.runFunction(() => this.#convert(key, kv.valueText));
        if (!isSameJsonValue(value.text, kv.valueText)) writes.push({ kv, key, value });
      } catch (error) {
        fail(kv, error);
      }
    }
    for (const { key, value } of writes) await transaction.runFunction(() => this.#requireRepeatable(key, value));

    await Promise.all(writes.map(({ key, value }) => this.#writer.prefetch(transaction, key, value.json)));
    for (const { kv, key, value } of writes) {
      try {
        await this.#writer.write(transaction, key, { ...value, expiry: await transaction.expiryOf(kv) });
        outcome.changed += 1;
      } catch (error) {
        if (!(error instanceof InvalidValueError || isDuplicate(error))) throw error;
        fail(kv, error);
      }
    }
    return outcome;
  }

  #convert(key: string, text: string): Promise<EncodedValue> {
    return this.#codec.migrated(key, text, async (stored) => {
      const changed = await this.#change(stored, key);
      if (changed !== undefined) return changed;
      throw new InvalidArgumentError(
        'the function must return the value to store, also if that is unchanged: got undefined',
      );
    });
  }

  async #requireRepeatable(key: string, { text }: EncodedValue): Promise<void> {
    const refusal = (what: string, cause?: unknown): InvalidArgumentError =>
      new InvalidArgumentError(
        `the function of migrate() must leave a migrated entry unchanged, so that the call is safe to repeat. But it would ${what} its own result for '${this.#codec.prefix}${key}', which was not stored. Distinguish old entries from new ones, for example by the name of a field`,
        { cause },
      );
    const again = await this.#convert(key, text).catch((cause: unknown) => Promise.reject(refusal('fail on', cause)));
    if (!isSameJsonValue(again.text, text)) throw refusal('change');
  }
}

function isDuplicate(error: unknown): error is IndexError & { readonly otherKey: string } {
  return error instanceof IndexError && error.code === 'uniqueViolation';
}

function problemOf(key: string, error: unknown): MigrationProblem {
  const message = error instanceof Error ? error.message : describe(error);
  if (isDuplicate(error)) return { type: 'duplicate', key, otherKey: error.otherKey, message, error };
  return { type: error instanceof InvalidValueError ? 'invalid' : 'threw', key, message, error };
}
