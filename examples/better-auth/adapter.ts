/** A database adapter for Better Auth. See README.md. */
import type { BetterAuthOptions } from 'better-auth';
import { type CustomAdapter, createAdapterFactory, type DBAdapter } from 'better-auth/adapters';
import { getAuthTables } from 'better-auth/db';
import type { Namespace, Transaction } from 'coterie';
import { Database } from './database.ts';
import { defineTables } from './schema.ts';
import { type Row, sortRows, type Where } from './where.ts';
import { currentWork, transact, type UnitOfWork } from './writer.ts';

export { addJob } from './jobs.ts';

/**
 * Use it as `betterAuth({ database: coterieAdapter(store) })`. All its keys start with `auth/`.
 * @param store  the result of `open()` or `connect()`, or a namespace
 */
export function coterieAdapter(store: Namespace): (options: BetterAuthOptions) => DBAdapter {
  return (options) => {
    const hasSerialIds = options.advanced?.database?.generateId === 'serial';
    const database = Database.of(store, defineTables(getAuthTables(options)), hasSerialIds);
    return createAdapter(store, database, options, null);
  };
}

/** @param own  the transaction whose `trx` this adapter is, or null for the main adapter */
function createAdapter(
  store: Namespace,
  database: Database,
  options: BetterAuthOptions,
  own: UnitOfWork | null,
): DBAdapter {
  /** Calls `join` with the open transaction that this call belongs to, or `alone` if there is none. */
  async function dispatch<R>(join: (work: UnitOfWork) => Promise<R>, alone: () => Promise<R>): Promise<R> {
    if (own?.isOpen) return join(own);
    // After a rollback, a task that goes on with `trx` must not write the rest of the transaction.
    if (own !== null && !(await own.isCommitted)) throw new Error('this transaction has failed, and cannot be used');
    await database.ready();
    const work = currentWork(store);
    return work === undefined ? alone() : join(work);
  }

  const access: Access = {
    read: (query) =>
      dispatch(
        (work) => work.enqueue(() => query(work.tx)),
        () => query(null),
      ),
    write: (change) =>
      dispatch(
        (work) => work.enqueue(() => change(work)),
        () => transact(store, change),
      ),
  };

  function transaction<R>(callback: (trx: DBAdapter) => Promise<R>): Promise<R> {
    const run = (work: UnitOfWork): Promise<R> => callback(createAdapter(store, database, options, work));
    return dispatch(
      (work) => work.allOrNothing(() => run(work)),
      () => transact(store, run),
    );
  }

  return createAdapterFactory({
    config: { adapterId: 'coterie', adapterName: 'Coterie', supportsDates: false, transaction },
    adapter: ({ getFieldName }) => operations(database, access, getFieldName),
  })(options);
}

interface Access {
  /** Outside a transaction, a read takes no lock, and `tx` is null. */
  read<R>(query: (tx: Transaction | null) => Promise<R>): Promise<R>;
  write<R>(change: (work: UnitOfWork) => Promise<R>): Promise<R>;
}

/** Better Auth does the joins itself. The casts are there because it lets each caller name the row's type. */
function operations(
  database: Database,
  { read, write }: Access,
  storedName: (field: { model: string; field: string }) => string,
): CustomAdapter {
  const update = (model: string, where: Where, change: Row): Promise<Row[]> =>
    write(async (work) => {
      const table = database.table(model);
      return database.update(work, table, await table.find(work.tx, where), change);
    });
  const remove = (model: string, where: Where, limit?: number): Promise<Row[]> =>
    write((work) => database.delete(work, database.table(model), where, limit));

  return {
    async create({ model, data }) {
      return (await write((work) => database.insert(work, database.table(model), data))) as typeof data;
    },
    async findOne({ model, where }) {
      return first(await read((tx) => database.table(model).find(tx, where, 1)));
    },
    async findMany({ model, modelKey = model, where = [], select = [], sortBy, limit, offset = 0 }) {
      const nameOf = (field: string): string => storedName({ model: modelKey, field });
      const end = offset + limit;
      const found = await read((tx) => database.table(model).find(tx, where, sortBy === undefined ? end : undefined));
      const sorted = sortBy === undefined ? found : sortRows(found, nameOf(sortBy.field), sortBy.direction);
      const rows = sorted.slice(offset, end);
      return (select.length === 0 ? rows : rows.map((row) => pick(row, select.map(nameOf)))) as never[];
    },
    count: ({ model, where = [] }) => read((tx) => database.table(model).count(tx, where)),
    update: async ({ model, where, update: change }) => first(await update(model, where, change as Row)),
    updateMany: async ({ model, where, update: change }) => (await update(model, where, change)).length,
    async delete({ model, where }) {
      if (where.length > 0) await remove(model, where);
    },
    deleteMany: async ({ model, where }) => (await remove(model, where)).length,
    consumeOne: async ({ model, where }) => first(await remove(model, where, 1)),
    incrementOne: ({ model, where, increment, set }) =>
      write(async (work) => {
        const table = database.table(model);
        const [row] = await table.find(work.tx, where, 1);
        if (row === undefined) return null;
        const sums = Object.entries(increment).map(([field, by]) => [field, Number(row[field] ?? 0) + by]);
        return first(await database.update(work, table, [row], { ...set, ...Object.fromEntries(sums) }));
      }),
  };
}

function first<T>(rows: readonly Row[]): T | null {
  return (rows[0] ?? null) as T | null;
}

function pick(row: Row, fields: readonly string[]): Row {
  return Object.fromEntries(fields.map((field) => [field, row[field] ?? null]));
}
