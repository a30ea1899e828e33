/** The workload of the README: a checkout, and a job that marks its order as paid. */
import type { Random } from '../../src/exports/kernel.ts';

/** Initial stock of each product. No run sells out. */
export const STOCK = 1_000_000_000;
const CUSTOMERS = 10_000;
const ADDRESS = 'x'.repeat(100);

export interface Order {
  readonly id: string;
  readonly customer: string;
  readonly product: number;
  readonly placedAt: number;
  readonly state: 'placed' | 'paid';
  readonly address: string;
}

/** What the database holds. Once every job has run, each number equals that of the checkouts. */
export interface Totals {
  readonly sold: number;
  readonly orders: number;
  readonly paid: number;
}

/** One client of a database. */
export interface Shop {
  /** Prepares an empty database. */
  create(products: readonly number[]): Promise<void>;
  /** In one transaction, takes an item from the stock unless it is sold out, writes the order with two indexes, and adds a job. */
  checkout(order: Order): Promise<void>;
  /** Starts a worker. It calls `onPaid` when the order's new state is committed. */
  work(concurrency: number, onPaid: () => void): Promise<void>;
  totals(): Promise<Totals>;
}

export function newOrder(random: Random, product: number, placedAt: number): Order {
  const id = [0, 1, 2].map(() => random.integer(2 ** 24).toString(36)).join('-');
  return {
    id,
    customer: `customer-${random.integer(CUSTOMERS)}`,
    product,
    placedAt,
    state: 'placed',
    address: ADDRESS,
  };
}

/** Returns the item whose turn it is. */
export function inTurn<Item>(items: readonly Item[], turn: number): Item {
  const item = items[turn % items.length];
  if (item === undefined) throw new RangeError('there must be at least one item to choose from');
  return item;
}

/** @throws Error  unless stock, orders and payments all match the number of checkouts */
export function requireTotals({ sold, orders, paid }: Totals, checkouts: number): void {
  if (sold === checkouts && orders === checkouts && paid === checkouts) return;
  throw new Error(
    `${checkouts} checkouts must add up, but ${sold} items are sold, and ${paid} of ${orders} orders are paid`,
  );
}

export { numbersBelow } from '../../test/support/values.ts';
