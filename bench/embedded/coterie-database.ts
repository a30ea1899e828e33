import assert from 'node:assert/strict';
import type { Page, Store } from '../../src/exports/coterie.ts';
import { markPaid, uncheckedSchema } from '../checkout/coterie-shop.ts';
import { STOCK } from '../checkout/shop.ts';
import { CALLERS, CHECKOUT_SHOP, type Database, type Order, PAGE_ORDERS } from './database.ts';

export function coterieDatabase(store: Store): Database {
  const orders = store.collection('orders/', uncheckedSchema<Order>(), {
    indexes: { byReceipt: { fields: ['receipt'], unique: true }, byShop: { fields: ['shop', 'state', 'placedAt'] } },
  });
  assert('index' in orders, 'the workloads need indexes, which came with release 0.5');
  const queues = { payments: store.queue<string>('payments'), empty: store.queue<string>('empty') };
  return {
    addProducts: (products) =>
      store.transact((tx) => {
        for (const product of products) tx.put(`stock/${product}`, String(STOCK));
      }),
    putMany: (batch) =>
      store.transact(async (tx) => {
        await Promise.all(batch.map((order) => orders.in(tx).put(order.id, order)));
      }),
    put: (order) => orders.put(order.id, order),
    get: async (id) => (await orders.get(id))?.value,
    findByReceipt: async (receipt) => (await orders.index('byReceipt').get(receipt))?.value,
    pageById: async (from) => valuesOf(await orders.page({ from, limit: PAGE_ORDERS })),
    pageOfPaid: async (shop, from) =>
      valuesOf(await orders.index('byShop').page({ where: { shop, state: 'paid' }, from, limit: PAGE_ORDERS })),
    count: (shop, verify) => orders.index('byShop').count({ where: { shop }, verify }),
    async scan(visit) {
      for await (const { value } of orders.list()) visit(value);
    },
    checkout: (order) =>
      store.transact(async (tx) => {
        const stock = `stock/${order.product}`;
        // Release 0.5 lacks `add`.
        if (tx.add === undefined) await tx.increment(stock, -1);
        else tx.add(stock, -1, { min: 0 });
        await orders.in(tx).put(order.id, order);
        queues.payments.in(tx).add(order.id);
      }),
    addJob: () => queues.empty.add('nothing'),
    work(queue, onDone) {
      queues[queue].work(
        async (job) => {
          if (queue === 'payments') await job.transact((tx) => orders.in(tx).update(job.value, markPaid));
          else await job.done();
          onDone();
        },
        { concurrency: CALLERS },
      );
    },
    async totals() {
      let sold = 0;
      for await (const { valueText } of store.range({ prefix: 'stock/' })) sold += STOCK - Number(valueText);
      const byShop = orders.index('byShop');
      const paid = await byShop.count({ where: { shop: CHECKOUT_SHOP, state: 'paid' } });
      return { sold, orders: await byShop.count({ where: { shop: CHECKOUT_SHOP } }), paid };
    },
  };
}

function valuesOf({ entries }: Page<Order>): Order[] {
  return entries.map(({ value }) => value);
}
