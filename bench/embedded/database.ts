/** What the workloads need of a database: orders with a unique and a compound index, stock, and two queues. */
import type { Totals } from '../checkout/shop.ts';

export const PAGE_ORDERS = 50;
/** Concurrent callers of the workloads that have more than one, and the concurrency of a worker. */
export const CALLERS = 48;
/** The shop of the orders that checkouts place. */
export const CHECKOUT_SHOP = 'web';

export interface Order {
  readonly id: string;
  /** Unique. */
  readonly receipt: string;
  readonly shop: string;
  readonly state: 'placed' | 'paid';
  readonly placedAt: number;
  readonly product: number;
  readonly address: string;
}

/** SQLite's reads are synchronous. The workloads await them all the same. */
type Result<T> = T | Promise<T>;

/** Each write is one durable transaction. */
export interface Database {
  addProducts(products: readonly number[]): Promise<void>;
  putMany(orders: readonly Order[]): Promise<void>;
  put(order: Order): Promise<unknown>;
  get(id: string): Result<Order | undefined>;
  findByReceipt(receipt: string): Result<Order | undefined>;
  pageById(from: string): Result<Order[]>;
  pageOfPaid(shop: string, placedFrom: number): Result<Order[]>;
  count(shop: string, verify: boolean): Result<number>;
  scan(visit: (order: Order) => void): Result<void>;
  /** Takes an item from the stock, writes the order, and adds a job that will mark it as paid. */
  checkout(order: Order): Promise<void>;
  /** Adds a job that does nothing. */
  addJob(): Promise<unknown>;
  /** Starts the worker for the jobs of `checkout`, or for those of `addJob`. */
  work(queue: QueueName, onDone: () => void): void;
  /** Counts what the checkouts have written. */
  totals(): Result<Totals>;
}

export type QueueName = 'payments' | 'empty';
