/**
 * Counts the commands for an order, with real members, clients and workers in virtual time. CPUs take no time here, so
 * it shows whether more shards add work, and not how fast a store is.
 */
import { type Address, processOf, Random } from '../../src/exports/kernel.ts';
import type { Effect } from '../../src/kernel/process.ts';
import type { RunObserver } from '../../src/runtimes/sim/options.ts';
import { commandsIn } from '../../src/store/sharding/by-hand.fixture.ts';
import { ROUTER } from '../../src/store/sharding/map.ts';
import type { Settings } from '../../src/store/sharding/placement/settings.ts';
import type { RouterMessage } from '../../src/store/sharding/router/router.ts';
import type { SimulatedStore } from '../../test/support/simulated-store.ts';
import { shopInNamespaces } from '../checkout/coterie-shop.ts';
import { inTurn, newOrder, numbersBelow, requireTotals } from '../checkout/shop.ts';
import { addClient, createStore } from './cluster-settings.ts';
import { PRODUCTS_PER_NAMESPACE, WORKERS_PER_NAMESPACE } from './workloads.ts';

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

/** Counts the commands that routers send to groups. */
class CommandCounter implements RunObserver {
  commands = 0;

  onStep(at: Address, effects: readonly Effect[]): void {
    if (processOf(at) !== ROUTER) return;
    for (const effect of effects)
      if (effect.type === 'send') this.commands += commandsIn(effect.message as RouterMessage).length;
  }

  onSend(): void {}
}

/** @throws Error  unless stock, orders and payments add up */
export function simulateCheckouts(load: CheckoutLoad, seed = 1): Promise<CheckoutCost> {
  const counter = new CommandCounter();
  const store = createStore({ nodes: load.nodes, seed, latencyMs: LATENCY_MS, observer: counter });
  return store.run(() => measure(store, counter, load, new Random(seed)));
}

async function measure(
  store: SimulatedStore,
  counter: CommandCounter,
  load: CheckoutLoad,
  random: Random,
): Promise<CheckoutCost> {
  await store.grow(load.settings);
  const instances = Math.max(WORKERS_PER_NAMESPACE, load.nodes);
  const shops = numbersBelow(instances).map((index) => shopInNamespaces(addClient(store, index), load.namespaces));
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
      checkouts.push(
        inTurn(shops, placed).checkout(newOrder(random, random.integer(products), store.simulation.nowMs)),
      );
      await store.sleep(random.exponential(1_000 / load.ordersPerSecond));
    }
    await Promise.all(checkouts);
    await store.until('all orders are paid', () => paid >= placed);
  };
  await placeOrders(load.warmUpOrders);
  const commandsBefore = counter.commands;
  await placeOrders(load.orders);
  const commandsPerOrder = (counter.commands - commandsBefore) / load.orders;
  requireTotals(await inTurn(shops, 0).totals(), placed);
  return { commandsPerOrder, bounds: store.map.shards.slice(1).map(({ from }) => from) };
}
