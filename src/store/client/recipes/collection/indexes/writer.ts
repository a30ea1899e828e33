/**
 * Changes an entry and its index rows in one transaction. A put normally takes two requests:
 *
 *   1. Read the definitions, the entry, and the unique rows that the new value needs.
 *   2. If none of these has changed, write the entry and its new rows, and delete its old rows.
 *
 * If a unique row names another entry, that entry is read too. The write is refused if the row is current. If the row is
 * stale, the write takes it over, and the commit compares the other entry's revision.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Bytes } from '../../../kv/bytes.ts';
import { InvalidValueError } from '../../../kv/errors.ts';
import type { KeyValue } from '../../../kv/key-value.ts';
import type { OpenTransaction } from '../../../kv/transact/transact.ts';
import { jsonOrText } from '../entry-codec.ts';
import { joinKey, keyAsText } from '../entry-key.ts';
import type { EntryPut, EntryWriter } from '../entry-writer.ts';
import type { IndexDefinitions } from './definitions.ts';
import { fieldOf, type IndexLayout, isSameKey } from './layout.ts';

export class IndexedWriter implements EntryWriter {
  readonly #prefix: string;
  readonly #definitions: IndexDefinitions;
  /** The indexes of the latest write. They only decide which rows are fetched early. */
  #expected: readonly IndexLayout[];

  constructor(prefix: string, definitions: IndexDefinitions) {
    this.#prefix = prefix;
    this.#definitions = definitions;
    this.#expected = [...definitions.declared.values()];
  }

  read(transaction: OpenTransaction, key: Bytes, put: EntryPut | null): Promise<KeyValue | null> {
    return this.#read(transaction, key, put?.json, this.#expected);
  }

  async prefetch(transaction: OpenTransaction, key: string, json: unknown): Promise<void> {
    await this.#read(transaction, key, json, this.#expected);
    // The store may have unique indexes that this writer has not seen yet. As for a delete, this call stores nothing.
    await this.#read(transaction, key, json, await this.#definitions.register(transaction, true));
  }

  async #read(
    transaction: OpenTransaction,
    key: Bytes,
    json: unknown,
    indexes: readonly IndexLayout[],
  ): Promise<KeyValue | null> {
    const entryKey = joinKey(this.#prefix, key);
    const rowKeys = indexes
      .filter(({ definition }) => definition.unique)
      .flatMap((index) => index.rowKeys(entryKey, json));
    const [entry = null] = await transaction.getMany([entryKey, ...this.#definitions.keys, ...rowKeys]);
    return entry;
  }

  async write(transaction: OpenTransaction, given: Bytes, put: EntryPut | null): Promise<void> {
    const entryKey = joinKey(this.#prefix, given);
    const key = keyAsText(given);
    const entry = await this.read(transaction, given, put);
    const before = entry === null ? undefined : jsonOrText(entry);
    const indexes = await this.#definitions.register(transaction, put === null);
    this.#expected = indexes;
    const changes = [];
    for (const index of indexes) {
      if (put !== null) this.#checkFields(index, key, before, put);
      const [oldRows, newRows] = [index.rowKeys(entryKey, before), index.rowKeys(entryKey, put?.json)];
      const [newRow = null] = newRows;
      const otherKey = newRow && (await otherHolder(transaction, index, newRow, entryKey));
      if (otherKey === null) {
        changes.push({ index, oldRows, newRows });
      } else if (index.definition.state === 'ready' || !isSameKey(oldRows[0] ?? null, newRow)) {
        // A duplicate that is older than the index stays writable, and the build reports it.
        const problem = `'${key}' would have the same ${index.definition.fields.join(' and ')} as '${otherKey}'`;
        throw index.error('uniqueViolation', `is unique, but ${problem}`, otherKey);
      }
    }

    // All checks come first, because the transaction's body may catch an error and still commit.
    if (put === null) transaction.delete(entryKey);
    else transaction.put(entryKey, put.text, put.expiry);
    for (const { index, oldRows, newRows } of changes) {
      const value = index.rowValue(entryKey);
      for (const row of oldRows) {
        // The old unique row may belong to a duplicate.
        if (index.definition.unique) transaction.deleteIfValue(row, value);
        else transaction.delete(row);
      }
      for (const row of newRows) transaction.put(row, value, put?.expiry);
    }
  }

  #checkFields(index: IndexLayout, key: string, before: unknown, { json, output }: EntryPut): void {
    const { state } = index.definition;
    const isDeclared = this.#definitions.isDeclared(index);
    for (const { type, field, message } of index.fieldProblems(json, output)) {
      // An older schema may not know the field, or its value. And the build reports values that are older than the index.
      const isUnknown = !isDeclared && type === 'changedBySchema' && fieldOf(output, field) === undefined;
      const isKept = before !== undefined && isDeepStrictEqual(fieldOf(before, field), fieldOf(json, field));
      if (isUnknown || (isKept && (!isDeclared || state === 'building'))) continue;
      throw new InvalidValueError(this.#prefix + key, [{ path: field.split('.'), message }]);
    }
  }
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
