/**
 * A process of the README's shop. It places orders and pays them until its parent says `stop`, and prints a line of JSON
 * for each acknowledged order. Its argument is a `ServiceSettings` in JSON.
 */
import { randomInt } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { coterieShop } from '../../bench/checkout/coterie-shop.ts';
import { newOrder, numbersBelow } from '../../bench/checkout/shop.ts';
import { connect, open } from '../../src/exports/coterie.ts';
import { Random } from '../../src/exports/kernel.ts';
import { PRODUCTS, readKeys, type ServiceSettings } from './shop.ts';

const PAUSE_MS = 100;
const settings: ServiceSettings = JSON.parse(process.argv[2] ?? '');
if ('options' in settings && settings.hasRole) {
  const { defaultProvider } = await import('@aws-sdk/credential-provider-node');
  Object.assign(settings.options.backup ?? {}, { credentials: () => defaultProvider({ ignoreCache: true })() });
}
const store = 'endpoints' in settings ? connect(settings.endpoints) : await open(settings.directory, settings.options);
const shop = coterieShop(store);
const random = new Random(randomInt(2 ** 31));
let isStopped = false;

process.on('disconnect', () => process.exit());
process.on('message', async (request: 'stock' | 'start' | 'stop' | { readonly revision: number }) => {
  if (request === 'stock') await shop.create(numbersBelow(PRODUCTS));
  else if (request === 'start') void run();
  else if (request === 'stop') isStopped = true;
  process.send?.(typeof request === 'object' ? await readKeys(store, request.revision) : 'done');
});
process.send?.('ready');

async function run(): Promise<void> {
  await shop.work(4, () => {});
  while (!isStopped) {
    await placeOrder().catch(() => {}); // the store may be down
    await setTimeout(PAUSE_MS);
  }
}

async function placeOrder(): Promise<void> {
  const order = newOrder(random, random.integer(PRODUCTS), Date.now());
  await shop.checkout(order);
  console.log(JSON.stringify({ id: order.id, acknowledgedAtMs: Date.now() }));
  await store.put(`sessions/${random.integer(5)}`, order.id, { ttlMs: 3_600_000 });
}
