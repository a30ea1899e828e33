import assert from 'node:assert/strict';
import type { Collection, Namespace, StandardSchema, WorkOptions } from '../../src/exports/coterie.ts';
import { inTurn, numbersBelow, type Order, type Shop, STOCK, type Totals } from './shop.ts';

/** Puts the indexes, the orders, the queue and the stock into a shard each. */
export const BOUNDS_ACROSS_SHARDS: readonly string[] = ['orders/', 'queue/', 'stock/'];
const PRODUCTS_PER_TRANSACTION = 100;

/** Accepts every value, because the applications of PostgreSQL and SQLite validate none either. */
export function uncheckedSchema<T>(): StandardSchema<T, T> {
  return { '~standard': { version: 1, vendor: 'bench', validate: (value) => ({ value: value as T }) } };
}

const INDEXES = {
  byCustomer: { fields: ['customer', 'placedAt'] },
  byState: { fields: ['state', 'placedAt'] },
} as const;

export function ordersIn(store: Namespace): Collection<Order, Order, typeof INDEXES> {
  return store.collection('orders/', uncheckedSchema<Order>(), { indexes: INDEXES });
}

export function coterieShop(store: Namespace, workOptions: WorkOptions = {}): Shop {
  const orders = ordersIn(store);
  const payments = store.queue<{ readonly id: string }>('payments');
  return {
    async create(products) {
      for (let from = 0; from < products.length; from += PRODUCTS_PER_TRANSACTION) {
        await store.transact((tx) => {
          for (const product of products.slice(from, from + PRODUCTS_PER_TRANSACTION))
            tx.put(`stock/${product}`, String(STOCK));
        });
      }
    },
    checkout: (order) =>
      store.transact(async (tx) => {
        tx.add(`stock/${order.product}`, -1, { min: 0 });
        await orders.in(tx).put(order.id, order);
        payments.in(tx).add({ id: order.id });
      }),
    async work(concurrency, onPaid) {
      payments.work(
        async (job) => {
          await job.transact((tx) => orders.in(tx).update(job.value.id, markPaid));
          onPaid();
        },
        { ...workOptions, concurrency },
      );
    },
    async totals() {
      let sold = 0;
      for await (const { valueText } of store.range({ prefix: 'stock/' })) sold += STOCK - Number(valueText);
      const paid = await orders.index('byState').count({ where: { state: 'paid' } });
      return { sold, orders: await orders.count(), paid };
    },
  };
}

export function markPaid<T extends Pick<Order, 'state'>>(order: T | null): T {
  assert(order !== null, 'a job must be committed together with its order');
  return { ...order, state: 'paid' };
}

/** Divides the products, and a worker's concurrency, among `count` namespaces. An order goes to that of its product. */
export function shopInNamespaces(store: Namespace, count: number): Shop & { readonly parts: readonly Shop[] } {
  const parts = numbersBelow(count).map((index) => coterieShop(store.namespace(namespacePrefix(index))));
  return {
    parts,
    async create(products) {
      for (const [index, part] of parts.entries())
        await part.create(products.filter((product) => product % count === index));
    },
    checkout: (order) => inTurn(parts, order.product).checkout(order),
    async work(concurrency, onPaid) {
      for (const part of parts) await part.work(Math.ceil(concurrency / count), onPaid);
    },
    async totals() {
      const all = await Promise.all(parts.map((part) => part.totals()));
      const sum = (of: keyof Totals): number => all.reduce((total, totals) => total + totals[of], 0);
      return { sold: sum('sold'), orders: sum('orders'), paid: sum('paid') };
    },
  };
}

/** Returns the bounds that divide the namespaces evenly among the shards. */
export function boundsBetweenNamespaces(namespaces: number, shards: number): string[] {
  return numbersBelow(shards)
    .slice(1)
    .map((shard) => namespacePrefix(Math.floor((shard * namespaces) / shards)));
}

export function namespacePrefix(index: number): string {
  return `shops/${String(index).padStart(4, '0')}/`;
}
