/**
 * Changes an entry and its index rows in one transaction. A put normally takes two requests:
 *
 *   1. Read the definitions, the entry, and the unique rows that the new value needs.
 *   2. If none of these has changed, write the entry and its new rows, and delete its old rows.
 *
 * If a unique row names another entry, that entry is read too. The write is refused if the row is current. If the row is
 * stale, the write takes it over, and the commit compares the other entry's revision.
 *
 * An index needs each stored field to equal the schema's output. A writer that declares the index stores that output, or
 * is refused. A writer that does not declare it skips a non-unique index instead, so that a new index cannot fail the
 * writes of older code.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Bytes } from '../../../kv/bytes.ts';
import { InvalidValueError } from '../../../kv/errors.ts';
import type { KeyValue } from '../../../kv/key-value.ts';
import type { OpenTransaction } from '../../../kv/transact/transact.ts';
import { type EncodedValue, type EntryCodec, jsonOrText, type ParsedValue } from '../entry-codec.ts';
import { joinKey, keyAsText } from '../entry-key.ts';
import type { EntryPut, EntryWriter } from '../entry-writer.ts';
import type { IndexDefinitions } from './definitions.ts';
import { withOutputs } from './field-probes.ts';
import { type FieldProblem, fieldOf, type IndexLayout, isSameKey } from './layout.ts';
import { warnIfDefaultIsMissing, warnOfSkippedIndex } from './warnings.ts';

/** A write of one entry. */
interface EntryChange {
  readonly key: string;
  readonly entryKey: Uint8Array;
  /** The stored JSON, or undefined if there is no entry. */
  readonly before: unknown;
  /** Null for a delete. */
  readonly put: EntryPut | null;
}

/** What a write does to one index. */
interface RowChange {
  readonly index: IndexLayout;
  readonly oldRows: readonly Uint8Array[];
  readonly newRows: readonly Uint8Array[];
  /** Why the write skips the index. */
  readonly problem?: FieldProblem;
}

export class IndexedWriter implements EntryWriter {
  readonly #codec: EntryCodec<unknown, unknown>;
  readonly #definitions: IndexDefinitions;
  /** The indexes of the latest write. They only decide which rows are fetched early. */
  #expected: readonly IndexLayout[];

  constructor(codec: EntryCodec<unknown, unknown>, definitions: IndexDefinitions) {
    this.#codec = codec;
    this.#definitions = definitions;
    this.#expected = [...definitions.declared.values()];
  }

  normalize(value: EncodedValue): Promise<EncodedValue> {
    const problems = [...this.#definitions.declared.values()].flatMap((index) => this.#problems(index, value));
    return withOutputs(this.#codec.parse, value, problems);
  }

  read(transaction: OpenTransaction, key: Bytes, put: EntryPut | null): Promise<KeyValue | null> {
    return this.#read(transaction, key, put, this.#expected);
  }

  async prefetch(transaction: OpenTransaction, key: string, json: unknown, output: unknown = json): Promise<void> {
    const value = { json, output };
    await this.#read(transaction, key, value, this.#expected);
    // The store may have unique indexes that this writer has not seen yet. As for a delete, this call stores nothing.
    await this.#read(
      transaction,
      key,
      value,
      this.#definitions.live(await transaction.getMany(this.#definitions.keys)),
    );
  }

  async write(transaction: OpenTransaction, key: Bytes, given: EntryPut | null): Promise<void> {
    const entry = await this.read(transaction, key, given);
    if (given !== null) await this.#definitions.warnings.probeSchema(given);
    const stored = await transaction.getMany(this.#definitions.keys);
    // A delete stores no definitions, because it must work on a full store.
    const indexes =
      given === null ? this.#definitions.live(stored) : await this.#definitions.register(transaction, stored);
    this.#expected = indexes;
    const before = entry === null ? undefined : jsonOrText(entry);
    const put = given && (await this.#avoidRefusals(indexes, before, given));
    const change: EntryChange = { key: keyAsText(key), entryKey: joinKey(this.#codec.prefix, key), before, put };
    const rowChanges: RowChange[] = [];
    for (const index of indexes) rowChanges.push(await this.#plan(transaction, index, change));

    // All checks come first, because the transaction's body may catch an error and still commit.
    if (put === null) transaction.delete(change.entryKey);
    else transaction.put(change.entryKey, put.text, put.expiry);
    for (const rowChange of rowChanges) this.#apply(transaction, change, rowChange);
    if (put === null) return;
    transaction.afterCommit(() => {
      for (const rowChange of rowChanges) this.#warn(change.key, put.json, rowChange);
    });
  }

  async #read(
    transaction: OpenTransaction,
    key: Bytes,
    value: ParsedValue | null,
    indexes: readonly IndexLayout[],
  ): Promise<KeyValue | null> {
    const entryKey = joinKey(this.#codec.prefix, key);
    const rowKeys = indexes
      .filter(({ definition }) => definition.unique)
      .flatMap((index) => index.rowKeys(entryKey, this.#definitions.isDeclared(index) ? value?.output : value?.json));
    const [entry = null] = await transaction.getMany([entryKey, ...this.#definitions.keys, ...rowKeys]);
    return entry;
  }

  /** Stores the schema's output for the fields for which a declared index would refuse the write. */
  async #avoidRefusals(indexes: readonly IndexLayout[], before: unknown, put: EntryPut): Promise<EntryPut> {
    const declared = indexes.filter((index) => this.#definitions.isDeclared(index));
    const refusals = declared.flatMap((index) => this.#refusals(index, before, put));
    return { ...put, ...(await withOutputs(this.#codec.parse, put, refusals)) };
  }

  async #plan(transaction: OpenTransaction, index: IndexLayout, change: EntryChange): Promise<RowChange> {
    const { key, entryKey, before, put } = change;
    const rows = { index, oldRows: index.rowKeys(entryKey, before), newRows: index.rowKeys(entryKey, put?.json) };
    if (put === null) return rows;
    if (this.#maySkip(index)) return this.#skipIfUnfit(transaction, rows, before, put);
    const [problem] = this.#refusals(index, before, put);
    if (problem !== undefined) throw refusalOf(this.#codec.prefix + key, problem);
    const [oldRow = null, newRow = null] = [rows.oldRows[0], rows.newRows[0]];
    const otherKey = newRow && (await otherHolder(transaction, index, newRow, entryKey));
    if (otherKey === null) return rows;
    // A duplicate that is older than the index stays writable, and the build reports it.
    if (index.definition.state === 'building' && isSameKey(oldRow, newRow)) return { index, oldRows: [], newRows: [] };
    const duplicate = `'${key}' would have the same ${index.definition.fields.join(' and ')} as '${otherKey}'`;
    throw index.error('uniqueViolation', `is unique, but ${duplicate}`, otherKey);
  }

  async #skipIfUnfit(
    transaction: OpenTransaction,
    rows: RowChange,
    before: unknown,
    put: ParsedValue,
  ): Promise<RowChange> {
    const { index, oldRows } = rows;
    const [problem] = this.#problems(index, put);
    if (problem === undefined || index.leavesOut(put.json, put.output)) return rows;
    const [refusal] = this.#refusals(index, before, put);
    if (refusal !== undefined) return { ...rows, newRows: [], problem: refusal };
    // The field is unchanged, so the entry stays in the index if it is there.
    const [oldRow = null] = await transaction.getMany(oldRows.slice(0, 1));
    return oldRow === null ? { ...rows, newRows: [], problem } : rows;
  }

  #apply(transaction: OpenTransaction, { key, entryKey, put }: EntryChange, change: RowChange): void {
    const { index, oldRows, newRows } = change;
    const value = index.rowValue(entryKey);
    for (const row of oldRows) {
      // The old unique row may belong to a duplicate.
      if (index.definition.unique) transaction.deleteIfValue(row, value);
      else transaction.delete(row);
    }
    for (const row of newRows) transaction.put(row, value, put?.expiry);
    if (this.#maySkip(index))
      transaction.markOptional([...oldRows, ...newRows], () =>
        warnOfSkippedIndex(index, key, 'the transaction is too large with it'),
      );
  }

  #warn(key: string, json: unknown, { index, problem }: RowChange): void {
    if (problem !== undefined) {
      const reason = problem.type === 'notIndexable' ? 'it cannot hold the value of' : 'the schema changes';
      warnOfSkippedIndex(index, key, `${reason} "${problem.field}"`);
    } else if (this.#definitions.isDeclared(index)) {
      this.#definitions.warnings.onWritten(index, key, json);
    } else {
      warnIfDefaultIsMissing(index, key, json);
    }
  }

  #maySkip(index: IndexLayout): boolean {
    return !index.definition.unique && !this.#definitions.isDeclared(index);
  }

  /** An older schema may not know an indexed field. That is no problem: the index uses what is stored. */
  #problems(index: IndexLayout, { json, output }: ParsedValue): FieldProblem[] {
    const problems = index.fieldProblems(json, output);
    if (this.#definitions.isDeclared(index)) return problems;
    return problems.filter(({ type, field }) => type === 'notIndexable' || fieldOf(output, field) !== undefined);
  }

  /** Leaves out the problems of values that may be older than the index, which the build reports. */
  #refusals(index: IndexLayout, before: unknown, put: ParsedValue): FieldProblem[] {
    const problems = this.#problems(index, put);
    if (before === undefined || (this.#definitions.isDeclared(index) && index.definition.state === 'ready'))
      return problems;
    return problems.filter(({ field }) => !isDeepStrictEqual(fieldOf(before, field), fieldOf(put.json, field)));
  }
}

function refusalOf(key: string, { type, field, message }: FieldProblem): InvalidValueError {
  const remedy = type === 'changedBySchema' ? ': normalize the value first, as in put(key, schema.parse(value))' : '';
  return new InvalidValueError(key, [{ path: field.split('.'), message: message + remedy }]);
}

/** Returns the key of another entry that has the unique value of `rowKey`, or null. */
async function otherHolder(
  transaction: OpenTransaction,
  index: IndexLayout,
  rowKey: Uint8Array,
  entryKey: Uint8Array,
): Promise<string | null> {
  const row = index.definition.unique ? await transaction.get(rowKey) : null;
  if (row === null || isSameKey(row.value, index.rowValue(entryKey))) return null;
  const [holder] = await index.resolve(transaction, [row]);
  return holder?.isStale ? null : row.valueText;
}
