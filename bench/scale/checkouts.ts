/**
 * Counts the commands for an order, with real members, clients and workers in virtual time. CPUs take no time here, so
 * it shows whether more shards add work, and not how fast a store is.
 */
import { Random } from '../../src/exports/kernel.ts';
import type { Settings } from '../../src/store/sharding/placement/settings.ts';
import { shopInNamespaces } from '../checkout/coterie-shop.ts';
import { inTurn, newOrder, numbersBelow, requireTotals } from '../checkout/shop.ts';
import { PRODUCTS_PER_NAMESPACE, WORKERS_PER_NAMESPACE } from './load.ts';
import { SimulatedStore } from './simulated-store.ts';

export interface CheckoutLoad {
  readonly nodes: number;
  readonly namespaces: number;
  /** Those of `shards grow`. */
  readonly settings: Partial<Settings>;
  /** Orders arrive at random times, and go to random namespaces. */
  readonly ordersPerSecond: number;
  readonly warmUpOrders: number;
  readonly orders: number;
}

export interface CheckoutCost {
  /** Commands that routers send to groups, for checkouts, claims, completions and leases, including retries. */
  readonly commandsPerOrder: number;
  /** The bounds between the shards at the end. */
  readonly bounds: readonly string[];
}

const WORKER_CONCURRENCY = 8;
const LATENCY_MS = 0.25;

/** @throws Error  unless stock, orders and payments add up */
export function simulateCheckouts(load: CheckoutLoad, seed = 1): Promise<CheckoutCost> {
  const store = new SimulatedStore({ nodes: load.nodes, seed, latencyMs: LATENCY_MS });
  return store.run(() => measure(store, load, new Random(seed)));
}

async function measure(store: SimulatedStore, load: CheckoutLoad, random: Random): Promise<CheckoutCost> {
  await store.grow(load.settings);
  const instances = Math.max(WORKERS_PER_NAMESPACE, load.nodes);
  const shops = numbersBelow(instances).map((index) => shopInNamespaces(store.addClient(index), load.namespaces));
  const products = PRODUCTS_PER_NAMESPACE * load.namespaces;
  await inTurn(shops, 0).create(numbersBelow(products));
  let [placed, paid] = [0, 0];
  const onPaid = (): void => {
    paid += 1;
  };
  for (const namespace of numbersBelow(load.namespaces))
    for (const worker of numbersBelow(WORKERS_PER_NAMESPACE))
      await inTurn(inTurn(shops, namespace + worker).parts, namespace).work(WORKER_CONCURRENCY, onPaid);

  const placeOrders = async (count: number): Promise<void> => {
    const checkouts: Promise<void>[] = [];
    for (const end = placed + count; placed < end; placed += 1) {
      checkouts.push(inTurn(shops, placed).checkout(newOrder(random, random.integer(products), store.nowMs)));
      await store.sleep(random.exponential(1_000 / load.ordersPerSecond));
    }
    await Promise.all(checkouts);
    await store.until(() => paid >= placed);
  };
  await placeOrders(load.warmUpOrders);
  const commandsBefore = store.commands;
  await placeOrders(load.orders);
  const commandsPerOrder = (store.commands - commandsBefore) / load.orders;
  requireTotals(await inTurn(shops, 0).totals(), placed);
  return { commandsPerOrder, bounds: store.map.shards.slice(1).map(({ from }) => from) };
}
