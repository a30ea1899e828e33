/** The tables of one Better Auth schema, and the changes to their rows. */
import { randomUUID } from 'node:crypto';
import type { Namespace } from 'coterie';
import type { TableDefinition } from './schema.ts';
import { Table } from './table.ts';
import { condition, type Row, type Where } from './where.ts';
import { currentWork, PREFIX, type UnitOfWork, withLock } from './writer.ts';

/** A delete of more rows removes their index keys after the commit. */
const SMALL_DELETE_ROWS_MAX = 100;

const databases = new WeakMap<Namespace, Map<string, Database>>();

export class Database {
  readonly #store: Namespace;
  readonly #tables: ReadonlyMap<string, Table>;
  readonly #hasSerialIds: boolean;
  #ready: Promise<void> | null = null;

  /** Adapters with the same store and schema share one object, so that the indexes are checked only once. */
  static of(store: Namespace, definitions: readonly TableDefinition[], hasSerialIds: boolean): Database {
    const bySchema = databases.get(store) ?? new Map<string, Database>();
    const schema = JSON.stringify([definitions, hasSerialIds]);
    const database = bySchema.get(schema) ?? new Database(store, definitions, hasSerialIds);
    databases.set(store, bySchema.set(schema, database));
    return database;
  }

  private constructor(store: Namespace, definitions: readonly TableDefinition[], hasSerialIds: boolean) {
    this.#store = store;
    this.#tables = new Map(definitions.map((definition) => [definition.name, new Table(store, definition)]));
    this.#hasSerialIds = hasSerialIds;
  }

  /** Builds the new indexes, once. After a failure, the next call tries again. */
  ready(): Promise<void> {
    this.#ready ??= this.#buildIndexes().catch((error) => {
      this.#ready = null;
      throw error;
    });
    return this.#ready;
  }

  table(name: string): Table {
    const table = this.#tables.get(name);
    if (table === undefined) throw new Error(`Better Auth's schema has no table "${name}"`);
    return table;
  }

  async insert(work: UnitOfWork, table: Table, data: Row): Promise<Row> {
    const id = data['id'] ?? (this.#hasSerialIds ? await this.#nextSerialId(work, table) : randomUUID());
    work.writtenTables.add(table.definition.name);
    return table.insert(work.tx, { ...data, id });
  }

  /** Returns the rows as they are after the change. */
  async update(work: UnitOfWork, table: Table, rows: readonly Row[], change: Row): Promise<Row[]> {
    const updateRow = async (row: Row): Promise<void> => {
      const updated = { ...row, ...change };
      if (updated['id'] === row['id']) return table.replace(work.tx, updated);
      await table.insert(work.tx, updated);
      await table.delete(work.tx, [row]);
    };
    const updateAll = async (): Promise<void> => {
      await Promise.all(rows.map(updateRow));
    };
    work.writtenTables.add(table.definition.name);
    await (rows.length > 1 ? work.allOrNothing(updateAll) : updateAll());
    return rows.map((row) => ({ ...row, ...change }));
  }

  /** Also deletes the rows that refer to the deleted ones, as a SQL database does. Returns the deleted rows of `table`. */
  async delete(work: UnitOfWork, table: Table, where: Where, limit?: number): Promise<Row[]> {
    const rows = await this.#findRowsToDelete(work, table, where, limit);
    if (rows.length === 0) return rows;
    for (const row of rows) work.deletedRows.add(nameOf(table, row));
    await work.allOrNothing(async () => {
      if (rows.length <= SMALL_DELETE_ROWS_MAX) {
        await table.delete(work.tx, rows);
      } else {
        table.deleteWithoutIndexKeys(work.tx, rows);
        work.cleanups.push(() => table.deleteIndexKeys(rows));
      }
      await this.#applyForeignKeys(work, table, rows);
    });
    return rows;
  }

  /**
   * Each row that is read through `tx` adds its keys to the commit, which would make a large delete too large. The lock
   * already keeps the rows from changing, so this reads the committed rows unless it needs the transaction's own writes.
   */
  async #findRowsToDelete(work: UnitOfWork, table: Table, where: Where, limit?: number): Promise<Row[]> {
    if (limit !== undefined || work.writtenTables.has(table.definition.name)) return table.find(work.tx, where, limit);
    return (await table.find(null, where)).filter((row) => !work.deletedRows.has(nameOf(table, row)));
  }

  async #applyForeignKeys(work: UnitOfWork, table: Table, deleted: readonly Row[]): Promise<void> {
    for (const { table: name, field, referencedField, onDelete } of table.definition.referencedBy) {
      const referrer = this.table(name);
      const values = deleted.map((row) => row[referencedField]).filter((value) => value !== null);
      const where = [condition(field, 'in', values)];
      if (onDelete === 'cascade') {
        await this.delete(work, referrer, where);
        continue;
      }
      const rows = await referrer.find(work.tx, where);
      if (onDelete === 'set null') await this.update(work, referrer, rows, { [field]: null });
      else if (rows.length > 0)
        throw new Error(`cannot delete from "${table.definition.name}" while "${name}.${field}" refers to the row`);
    }
  }

  /** Skips the ids that callers have chosen themselves. */
  async #nextSerialId({ tx }: UnitOfWork, table: Table): Promise<number> {
    for (;;) {
      const id = await tx.increment(`${PREFIX}serial/${table.definition.name}`);
      if ((await table.count(tx, [condition('id', 'eq', id)])) === 0) return id;
    }
  }

  async #buildIndexes(): Promise<void> {
    const tables = [...this.#tables.values()];
    const unbuilt = await Promise.all(tables.map(async (table) => ({ table, names: await table.unbuiltIndexes() })));
    if (unbuilt.every(({ names }) => names.length === 0)) return;
    const build = async (): Promise<void> => {
      for (const { table, names } of unbuilt) for (const name of names) await table.buildIndex(name);
    };
    // A build writes too, and so could make another process run its callback twice.
    await (currentWork(this.#store) === undefined ? withLock(this.#store, build) : build());
  }
}

function nameOf(table: Table, row: Row): string {
  return `${table.definition.name}/${row['id']}`;
}
