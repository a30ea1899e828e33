/** One of Better Auth's tables, as a collection of rows by id. */
import {
  type Collection,
  type IndexDefinition,
  isCoterieError,
  type Namespace,
  type StandardSchema,
  type Transaction,
} from 'coterie';
import type { TableDefinition } from './schema.ts';
import { matches, type Row, type Where } from './where.ts';
import { PREFIX } from './writer.ts';

/** Better Auth validates its own data, so this schema accepts every row. */
const ANY_ROW: StandardSchema<unknown, unknown> = {
  '~standard': { version: 1, vendor: 'better-auth', validate: (value) => ({ value }) },
};
const INDEXED_STRING_BYTES_MAX = 2_048;
const CLEANUP_BATCH_ROWS = 100;

type Key = string | number | boolean;

/** Queries of one index, whose results include every row that meets the conditions. */
interface Lookup {
  readonly index: string;
  readonly isUnique: boolean;
  readonly queries: readonly object[];
}

export class Table {
  readonly definition: TableDefinition;
  readonly #store: Namespace;
  readonly #prefix: string;
  readonly #collection: Collection<unknown, unknown, Readonly<Record<string, IndexDefinition>>>;
  /** As in SQL, a field that was never written reads as null. */
  readonly #nulls: Row;

  constructor(store: Namespace, definition: TableDefinition) {
    this.definition = definition;
    this.#store = store.namespace(PREFIX);
    this.#prefix = `tables/${encodeURIComponent(definition.name)}/`;
    this.#collection = this.#store.collection(this.#prefix, ANY_ROW, { indexes: definition.indexes });
    this.#nulls = Object.fromEntries(definition.fields.map((field) => [field, null]));
  }

  /** @param tx  null to read what is committed */
  async find(tx: Transaction | null, where: Where, limit: number = Number.POSITIVE_INFINITY): Promise<Row[]> {
    const rows: Row[] = [];
    if (limit <= 0) return rows;
    for await (const entry of this.#candidates(tx, where)) {
      const row = { ...this.#nulls, ...(entry.value as Row) };
      if (matches(row, where)) rows.push(row);
      if (rows.length >= limit) break;
    }
    return rows;
  }

  async count(tx: Transaction | null, where: Where): Promise<number> {
    if (tx === null && where.length === 0) return this.#collection.count();
    return (await this.find(tx, where)).length;
  }

  async insert(tx: Transaction, row: Row): Promise<Row> {
    if (!(await this.#put(tx, row, { ifAbsent: true }))) throw this.#duplicate('id');
    return { ...this.#nulls, ...row };
  }

  async replace(tx: Transaction, row: Row): Promise<void> {
    await this.#put(tx, row, {});
  }

  async delete(tx: Transaction, rows: readonly Row[]): Promise<void> {
    await Promise.all(rows.map((row) => this.#collection.in(tx).delete(keyOf(row))));
  }

  /**
   * Takes one short write for each row, so that thousands fit in a transaction. Lookups and unique indexes ignore the
   * index keys that stay behind. Call `deleteIndexKeys` after the commit, to free their space.
   */
  deleteWithoutIndexKeys(tx: Transaction, rows: readonly Row[]): void {
    for (const row of rows) tx.delete(PREFIX + this.#prefix + keyOf(row));
  }

  /** To put a row and delete it in the same transaction removes its index keys, and nobody sees the row. */
  async deleteIndexKeys(rows: readonly Row[]): Promise<void> {
    for (let start = 0; start < rows.length; start += CLEANUP_BATCH_ROWS) {
      await this.#store.transact(async (tx) => {
        const collection = this.#collection.in(tx);
        const batch = rows.slice(start, start + CLEANUP_BATCH_ROWS);
        const putAndDelete = async (row: Row): Promise<void> => {
          try {
            if (await collection.put(keyOf(row), row, { ifAbsent: true })) await collection.delete(keyOf(row));
          } catch (error) {
            // A new row has taken a unique value of the deleted one.
            if (!isCoterieError(error, 'uniqueViolation')) throw error;
          }
        };
        await Promise.all(batch.map(putAndDelete));
      });
    }
  }

  /**
   * Returns the indexes that are new, as after you add a plugin. Those of an empty table count too: their build saves
   * their definitions, so that instances with the older schema maintain them.
   */
  async unbuiltIndexes(): Promise<string[]> {
    const names = Object.keys(this.definition.indexes);
    if ((await this.#collection.page({ limit: 1 })).entries.length === 0) return names;
    const unbuilt: string[] = [];
    for (const name of names) {
      try {
        await this.#collection.index(name).page({ limit: 1 });
      } catch (error) {
        if (!isCoterieError(error, 'indexNotReady')) throw error;
        unbuilt.push(name);
      }
    }
    return unbuilt;
  }

  buildIndex(name: string): Promise<void> {
    return this.#collection.index(name).build();
  }

  /** Finds rows by their id or through an index. Only if no condition allows that, it scans the table. */
  async *#candidates(tx: Transaction | null, where: Where): AsyncGenerator<{ readonly value: unknown }> {
    const collection = tx === null ? this.#collection : this.#collection.in(tx);
    const required = where.filter(({ connector, mode }) => connector !== 'OR' && mode !== 'insensitive');
    const ids = allowedValues(required, 'id');
    if (ids !== null) {
      const entries = await collection.getMany(ids.map(String).filter((id) => id !== ''));
      yield* entries.filter((entry) => entry !== null);
      return;
    }
    const lookup = await this.#chooseLookup(required);
    if (lookup === undefined) yield* collection.list();
    else for (const query of lookup.queries) yield* collection.index(lookup.index).list(query);
  }

  /** Chooses the index with the fewest rows to read: for a member, that is its user's, and not its organization's. */
  async #chooseLookup(required: Where): Promise<Lookup | undefined> {
    const indexes = Object.entries(this.definition.indexes);
    const lookups = indexes.flatMap(([name, definition]) => lookupByValues(name, definition, required) ?? []);
    if (lookups.length === 0) return indexes.flatMap(([name, index]) => lookupBelow(name, index, required) ?? [])[0];
    const unique = lookups.find(({ isUnique }) => isUnique);
    if (unique !== undefined || lookups.length === 1) return unique ?? lookups[0];
    const sizes = await Promise.all(lookups.map((lookup) => this.#estimateRows(lookup)));
    return lookups[sizes.indexOf(Math.min(...sizes))];
  }

  async #estimateRows({ index, queries }: Lookup): Promise<number> {
    let rows = 0;
    for (const query of queries) rows += await this.#collection.index(index).count({ ...query, verify: false });
    return rows;
  }

  async #put(tx: Transaction, row: Row, options: { ifAbsent?: true }): Promise<boolean> {
    try {
      return await this.#collection.in(tx).put(keyOf(row), row, options);
    } catch (error) {
      throw isCoterieError(error, 'uniqueViolation') ? this.#duplicate(error.index) : error;
    }
  }

  /** Better Auth recognizes the words "duplicate key", but only in an error without `code` and `cause`. */
  #duplicate(index: string): Error {
    return new Error(`duplicate key in the table "${this.definition.name}" (${index})`);
  }
}

function keyOf(row: Row): string {
  return String(row['id']);
}

function lookupByValues(index: string, { fields, unique = false }: IndexDefinition, required: Where): Lookup | null {
  let combinations: Record<string, Key>[] = [{}];
  for (const field of fields) {
    const values = allowedValues(required, field);
    if (values === null) return null;
    combinations = combinations.flatMap((others) => values.map((value) => ({ ...others, [field]: value })));
  }
  return { index, isUnique: unique, queries: combinations.map((where) => ({ where })) };
}

/** Better Auth deletes expired rows with such a condition. */
function lookupBelow(index: string, { fields }: IndexDefinition, required: Where): Lookup | null {
  const bound = required.find(({ field, operator }) => field === fields[0] && operator === 'lt')?.value;
  return fields.length === 1 && isKey(bound) ? { index, isUnique: false, queries: [{ to: bound }] } : null;
}

/** Returns the values to which the conditions restrict a field. Returns null if they allow any, or null itself. */
function allowedValues(required: Where, field: string): Key[] | null {
  const found = required.find((one) => one.field === field && (one.operator === 'eq' || one.operator === 'in'));
  if (found === undefined) return null;
  const values: unknown[] = [found.value].flat();
  // A value that no index can hold, such as an overlong token from a browser, matches no row.
  return values.includes(null) ? null : [...new Set(values.filter(isKey))];
}

function isKey(value: unknown): value is Key {
  if (typeof value === 'string') return value.isWellFormed() && Buffer.byteLength(value) <= INDEXED_STRING_BYTES_MAX;
  return typeof value === 'boolean' || Number.isFinite(value);
}
