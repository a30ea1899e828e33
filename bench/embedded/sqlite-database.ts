import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { DatabaseSync, type SQLOutputValue, type StatementSync } from 'node:sqlite';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { STOCK, type Totals } from '../checkout/shop.ts';
import { CALLERS, CHECKOUT_SHOP, type Database, type Order, PAGE_ORDERS, type QueueName } from './database.ts';

const SCHEMA = `
  PRAGMA journal_mode = WAL;
  PRAGMA synchronous = FULL;
  PRAGMA cache_size = -65536; -- 64 MiB
  CREATE TABLE IF NOT EXISTS orders (
    id TEXT PRIMARY KEY, receipt TEXT UNIQUE, shop TEXT, state TEXT, placed_at INTEGER, json TEXT
  ) WITHOUT ROWID;
  CREATE INDEX IF NOT EXISTS orders_by_shop ON orders (shop, state, placed_at);
  CREATE TABLE IF NOT EXISTS stock (product INTEGER PRIMARY KEY, items INTEGER CHECK (items >= 0));
  CREATE TABLE IF NOT EXISTS jobs (id INTEGER PRIMARY KEY, queue TEXT, state TEXT, value TEXT);
  CREATE INDEX IF NOT EXISTS jobs_by_state ON jobs (queue, state, id);`;

const CLAIM = `
  UPDATE jobs SET state = 'active'
  WHERE id IN (SELECT id FROM jobs WHERE queue = ? AND state = 'waiting' ORDER BY id LIMIT ${CALLERS})
  RETURNING id, value`;
const PAGE_BY_ID = `SELECT json FROM orders WHERE id >= ? ORDER BY id LIMIT ${PAGE_ORDERS}`;
const PAGE_OF_PAID = `
  SELECT json FROM orders WHERE shop = ? AND state = 'paid' AND placed_at >= ?
  ORDER BY placed_at LIMIT ${PAGE_ORDERS}`;

type Row = Record<string, SQLOutputValue>;

/**
 * A second way for SQLite to do a workload:
 * - `groups commits`: the transactions of one turn of the event loop share a commit, which is SQLite's best case.
 * - `checks each row`: a count reads and parses each order, as Coterie's exact count does.
 */
export type Variant = 'groups commits' | 'checks each row';

/** Its queue is minimal: a durable claim and a durable completion, without leases, retries or statistics. */
export class SqliteDatabase implements Database {
  variant: Variant | null = null;
  readonly #connection: DatabaseSync;
  readonly #statements = new Map<string, StatementSync>();
  /** Emits the name of a queue that has a new job. */
  readonly #jobs = new EventEmitter();
  /** The shared commit of this turn, or null. */
  #groupCommit: Promise<void> | null = null;

  constructor(file: string) {
    this.#connection = new DatabaseSync(file);
    this.#connection.exec(SCHEMA);
  }

  addProducts(products: readonly number[]): Promise<void> {
    return this.#transact(() => {
      for (const product of products) this.#sql('INSERT INTO stock VALUES (?, ?)').run(product, STOCK);
    });
  }

  putMany(orders: readonly Order[]): Promise<void> {
    return this.#transact(() => {
      for (const order of orders) this.#insert(order);
    });
  }

  put(order: Order): Promise<void> {
    return this.#transact(() => this.#insert(order));
  }

  get(id: string): Order | undefined {
    const row = this.#sql('SELECT json FROM orders WHERE id = ?').get(id);
    return row && toOrder(row);
  }

  findByReceipt(receipt: string): Order | undefined {
    const row = this.#sql('SELECT json FROM orders WHERE receipt = ?').get(receipt);
    return row && toOrder(row);
  }

  pageById(from: string): Order[] {
    return this.#sql(PAGE_BY_ID).all(from).map(toOrder);
  }

  pageOfPaid(shop: string, placedFrom: number): Order[] {
    return this.#sql(PAGE_OF_PAID).all(shop, placedFrom).map(toOrder);
  }

  count(shop: string): number {
    if (this.variant !== 'checks each row')
      return this.#number('SELECT count(*) AS n FROM orders WHERE shop = ?', shop);
    let count = 0;
    for (const row of this.#sql('SELECT json FROM orders WHERE shop = ?').iterate(shop)) {
      if (toOrder(row).shop === shop) count += 1;
    }
    return count;
  }

  scan(visit: (order: Order) => void): void {
    for (const row of this.#sql('SELECT json FROM orders ORDER BY id').iterate()) visit(toOrder(row));
  }

  checkout(order: Order): Promise<void> {
    return this.#transact(() => {
      this.#sql('UPDATE stock SET items = items - 1 WHERE product = ?').run(order.product);
      this.#insert(order);
      this.#insertJob('payments', order.id);
    });
  }

  addJob(): Promise<void> {
    return this.#transact(() => this.#insertJob('empty', 'nothing'));
  }

  async work(queue: QueueName, onDone: () => void): Promise<void> {
    const complete = (job: Row): void => {
      if (queue === 'payments') this.#markPaid(String(job['value']));
      this.#sql("UPDATE jobs SET state = 'done' WHERE id = ?").run(Number(job['id']));
    };
    for (;;) {
      const added = once(this.#jobs, queue);
      const jobs = await this.#transact(() => this.#sql(CLAIM).all(queue));
      await Promise.all(jobs.map((job) => this.#transact(() => complete(job)).then(onDone)));
      if (jobs.length < CALLERS) await added;
    }
  }

  totals(): Totals {
    return {
      sold: this.#number('SELECT sum(? - items) AS n FROM stock', STOCK),
      orders: this.count(CHECKOUT_SHOP),
      paid: this.#number("SELECT count(*) AS n FROM orders WHERE shop = ? AND state = 'paid'", CHECKOUT_SHOP),
    };
  }

  close(): void {
    this.#connection.close();
  }

  #insert(order: Order): void {
    const values = [order.id, order.receipt, order.shop, order.state, order.placedAt, JSON.stringify(order)];
    this.#sql('INSERT INTO orders VALUES (?, ?, ?, ?, ?, ?)').run(...values);
  }

  #insertJob(queue: QueueName, value: string): void {
    this.#sql("INSERT INTO jobs (queue, state, value) VALUES (?, 'waiting', ?)").run(queue, value);
    this.#jobs.emit(queue);
  }

  #markPaid(id: string): void {
    const order = this.get(id);
    assert(order !== undefined, 'a job must be committed together with its order');
    const json = JSON.stringify({ ...order, state: 'paid' });
    this.#sql("UPDATE orders SET state = 'paid', json = ? WHERE id = ?").run(json, id);
  }

  async #transact<R>(body: () => R): Promise<R> {
    if (this.#groupCommit === null) this.#sql('BEGIN IMMEDIATE').run();
    const result = body();
    if (this.variant === 'groups commits') this.#groupCommit ??= nextTurn().then(() => this.#commit());
    if (this.#groupCommit === null) this.#commit();
    else await this.#groupCommit;
    return result;
  }

  #commit(): void {
    this.#groupCommit = null;
    this.#sql('COMMIT').run();
  }

  #number(query: string, parameter: string | number): number {
    return Number(this.#sql(query).get(parameter)?.['n']);
  }

  /** Prepares each statement once. */
  #sql(text: string): StatementSync {
    let statement = this.#statements.get(text);
    if (statement === undefined) {
      statement = this.#connection.prepare(text);
      this.#statements.set(text, statement);
    }
    return statement;
  }
}

function toOrder(row: Row): Order {
  return JSON.parse(String(row['json']));
}
