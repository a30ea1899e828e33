/**
 * Runs three instances of the shop and a store under faults, and checks that each order is charged exactly once.
 * Remove the idempotency key from `shop.js` to see a failure.
 *
 *     npm run -s example examples/shop/simulation.js
 */
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { simulate } from 'coterie/testing';
import { serveProvider } from './provider.js';

const SHOPS = ['shop-1', 'shop-2', 'shop-3'];
const ORDERS = ['o1', 'o2', 'o3', 'o4', 'o5', 'o6'];

/** Tries the instances in turn until one answers, as a load balancer and a patient customer would. */
async function request(path, options) {
  for (;;) {
    const shop = SHOPS[Math.floor(Math.random() * SHOPS.length)];
    try {
      const response = await fetch(`http://${shop}:3000${path}`, { ...options, signal: AbortSignal.timeout(2_000) });
      if (response.ok) return await response.json();
    } catch {}
    await setTimeout(100);
  }
}

async function buy(order, index) {
  await setTimeout(2_000 * index);
  const headers = { 'content-type': 'application/json' };
  await request(`/orders/${order}`, { method: 'PUT', headers, body: JSON.stringify({ cents: 500 }) });
  while ((await request(`/orders/${order}`)).state !== 'paid') await setTimeout(1_000);
}

await simulate({}, async ({ start, endpoints, healed }) => {
  const charges = await serveProvider(4000); // on the test's own machine, which never fails
  const env = { COTERIE_ENDPOINTS: endpoints, PAYMENTS_URL: 'http://observer:4000' };
  for (const shop of SHOPS) await start(shop, new URL('shop.js', import.meta.url), { env });
  await Promise.all(ORDERS.map(buy));
  await healed();
  for (const order of ORDERS) {
    const { length } = charges.filter((charge) => charge.order === order);
    assert.ok(length === 1, `order ${order} was charged ${length} times`);
  }
});
console.log('each order was charged exactly once, with every seed');
