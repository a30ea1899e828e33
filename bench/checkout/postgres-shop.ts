/**
 * The shop on PostgreSQL, with prepared statements and graphile-worker's batching. The job's handler is one `update`.
 * graphile-worker completes the job afterwards, because it cannot do that in the handler's transaction.
 */
import { createRequire } from 'node:module';
import { inTurn, type Order, type Shop, STOCK, type Totals } from './shop.ts';

export const POSTGRES_USER = 'shop';
const CONNECTIONS = 10;
const WORKER_SETTINGS = { pollInterval: 500, localQueue: { size: 50 }, completeJobBatchDelay: 0 };

const SCHEMA = `
  create table stock (product int primary key, count int not null check (count >= 0));
  create table orders (id text primary key, customer text, product int, placed_at bigint, state text, address text);
  create index on orders (customer, placed_at);
  create index on orders (state, placed_at)`;
/** One round trip, like Coterie's checkout. The stock comes last, so that its row is locked as briefly as possible. */
const CHECKOUT = {
  name: 'checkout',
  text: `
    with placed as (insert into orders values ($1, $2, $3, $4, $5, $6) returning id),
      job as (select graphile_worker.add_job('pay', json_build_object('id', id)) from placed)
    update stock set count = count - 1 from job where product = $3`,
};
const TAKE_ITEM = { name: 'take item', text: 'update stock set count = count - 1 where product = $1' };
const ADD_ORDER = { name: 'add order', text: 'insert into orders values ($1, $2, $3, $4, $5, $6)' };
const ADD_JOB = { name: 'add job', text: `select 1 from graphile_worker.add_job('pay', $1)` };
const PAY = { name: 'pay', text: `update orders set state = 'paid' where id = $1` };
const TOTALS = `
  select (select sum(${STOCK} - count)::int from stock) as sold, count(*)::int as orders,
    count(*) filter (where state = 'paid')::int as paid
  from orders`;

/** The parts of the APIs of pg and graphile-worker that are used here. Their own types may not be installed. */
interface Connection {
  query<Row>(statement: string | typeof PAY, values?: readonly unknown[]): Promise<{ readonly rows: readonly Row[] }>;
}

interface Pool extends Connection {
  connect(): Promise<Connection & { release(): void }>;
  on(event: 'error', listener: (error: Error) => void): Pool;
  on(event: 'connect', listener: (connection: Pick<Pool, 'on'>) => void): Pool;
}

interface GraphileWorker {
  Logger: new (factory: () => (level: string, message: string) => void) => object;
  runMigrations(options: object): Promise<void>;
  run(options: object): Promise<unknown>;
}

/** @param hasSeparateStatements  sends a checkout as five statements from `begin` to `commit`, as an ORM would */
export function postgresShop(port: number, hasSeparateStatements: boolean): Shop {
  const require = createRequire(import.meta.filename);
  const pg: { Pool: new (options: object) => Pool } = require('pg');
  const { Logger, run, runMigrations }: GraphileWorker = require('graphile-worker');
  const address = { host: '127.0.0.1', port, user: POSTGRES_USER, database: 'postgres', ssl: false };
  const pgPool = new pg.Pool({ ...address, max: CONNECTIONS, idleTimeoutMillis: 0 });
  const report = (error: Error): void => console.error(`PostgreSQL: ${error.message}`);
  pgPool.on('error', report).on('connect', (connection) => connection.on('error', report));
  const logger = new Logger(() => (level, message) => {
    if (level === 'error') console.error(`graphile-worker: ${message}`);
  });
  return {
    async create(products) {
      await runMigrations({ pgPool, logger });
      await pgPool.query(SCHEMA);
      await pgPool.query(`insert into stock select unnest($1::int[]), ${STOCK}`, [products]);
      await pgPool.query('analyze stock');
    },
    async checkout(order) {
      if (hasSeparateStatements) await checkoutInSteps(pgPool, order);
      else await pgPool.query(CHECKOUT, columnsOf(order));
    },
    async work(concurrentJobs, onPaid) {
      const pay = ({ id }: Pick<Order, 'id'>): Promise<void> => pgPool.query(PAY, [id]).then(onPaid);
      const preset = { worker: { ...WORKER_SETTINGS, concurrentJobs } };
      await run({ pgPool, logger, preset, taskList: { pay }, crontab: '', noHandleSignals: true });
    },
    totals: async () => inTurn((await pgPool.query<Totals>(TOTALS)).rows, 0),
  };
}

/** An error ends the benchmark, so nothing is rolled back. */
async function checkoutInSteps(pool: Pool, order: Order): Promise<void> {
  const connection = await pool.connect();
  await connection.query('begin');
  await connection.query(TAKE_ITEM, [order.product]);
  await connection.query(ADD_ORDER, columnsOf(order));
  await connection.query(ADD_JOB, [{ id: order.id }]);
  await connection.query('commit');
  connection.release();
}

function columnsOf({ id, customer, product, placedAt, state, address }: Order): unknown[] {
  return [id, customer, product, placedAt, state, address];
}
