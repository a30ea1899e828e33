/**
 * Counts the commands for an order, with real members, clients and workers in virtual time. CPUs take no time here, so
 * it shows whether more shards add work, and not how fast a store is.
 */
import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { type Address, type NodeId, processOf, Random } from '../../src/exports/kernel.ts';
import { membershipOf } from '../../src/exports/protocols.ts';
import { Simulation } from '../../src/exports/sim.ts';
import type { Effect } from '../../src/kernel/process.ts';
import { FORMAT } from '../../src/kernel/version.ts';
import type { Store } from '../../src/store/client/store.ts';
import type { RunningMember } from '../../src/store/server/member/member.ts';
import { defineMemberNode } from '../../src/store/server/member/node-definition.ts';
import { commandsIn } from '../../src/store/sharding/by-hand.fixture.ts';
import { ROUTER, type StoreMap } from '../../src/store/sharding/map.ts';
import type { Settings } from '../../src/store/sharding/placement/settings.ts';
import type { RouterMessage } from '../../src/store/sharding/router/router.ts';
import { connectFrom } from '../../src/store/simulated/client.ts';
import { Incarnation } from '../../src/store/simulated/incarnation.ts';
import { HostingMachine, hostingNode } from '../../src/store/simulated/machine.ts';
import { clientAddress, simulatedMember } from '../../src/store/simulated/member.ts';
import { shopInNamespaces } from '../checkout/coterie-shop.ts';
import { inTurn, newOrder, numbersBelow, requireTotals } from '../checkout/shop.ts';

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

export const WORKERS_PER_NAMESPACE = 2;
const WORKER_CONCURRENCY = 8;
const PRODUCTS_PER_NAMESPACE = 100;
const VOTERS = 3;
const LATENCY_MS = 0.25;
const POLL_MS = 20;
const RUN_MS_MAX = 600_000;

/** @throws Error  unless stock, orders and payments add up */
export function simulateCheckouts(load: CheckoutLoad, seed = 1): Promise<CheckoutCost> {
  const store = new SimulatedStore(load.nodes, seed);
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

class SimulatedStore {
  commands = 0;
  readonly #names: readonly NodeId[];
  readonly #members = new Map<NodeId, RunningMember>();
  readonly #simulation: Simulation;
  /** Whether promise continuations may have to run before virtual time advances. */
  #isWoken = false;
  readonly #wake = (): void => {
    this.#isWoken = true;
  };

  constructor(nodes: number, seed: number) {
    this.#names = numbersBelow(nodes).map((index) => `n${index}`);
    this.#simulation = new Simulation({
      seed,
      machine: HostingMachine,
      nodes: new Map(this.#names.map((name) => [name, this.#defineMember(name)])),
      network: { fifo: true, latency: { minMs: LATENCY_MS, meanMs: LATENCY_MS, maxMs: LATENCY_MS } },
      observer: { onStep: (at, effects) => this.#countCommands(at, effects), onSend() {} },
      paranoid: false,
      checkDeterminism: false, // members and clients run outside the handlers
    });
  }

  get nowMs(): number {
    return this.#simulation.nowMs;
  }

  get map(): StoreMap {
    return this.#firstMember.core.machine.state.map;
  }

  get #firstMember(): RunningMember {
    return inTurn([...this.#members.values()], 0);
  }

  /** Advances virtual time until `body` has ended. */
  async run<Result>(body: () => Promise<Result>): Promise<Result> {
    const result = body();
    let isOver = false;
    void Promise.allSettled([result]).then(() => {
      isOver = true;
    });
    while (!isOver) {
      this.#isWoken = false;
      const end = this.#simulation.run({ until: () => this.#isWoken, untilMs: RUN_MS_MAX });
      assert.equal(end, 'condition', 'every order must be paid in the end');
      await setImmediate();
    }
    return result;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#simulation.after(ms, () => resolve(this.#wake())));
  }

  async until(holds: () => boolean): Promise<void> {
    while (!holds()) await this.sleep(POLL_MS);
  }

  async grow(settings: Partial<Settings>): Promise<void> {
    await this.until(() => this.#members.values().some(({ core }) => core.isLeader));
    const job = { type: 'wish', wish: { type: 'grow', settings } } as const;
    assert.equal(await this.#firstMember.run(job, { timeoutMs: RUN_MS_MAX }), null);
    await this.until(() => this.map.shards.length > 0 && this.map.splits.length === 0);
  }

  /** Returns a client on a machine of its own. Each lists another member first. */
  addClient(index: number): Store {
    const name = `client-${index}`;
    const incarnation = new Incarnation(name, 1, this.#simulation, this.#wake);
    this.#simulation.add(
      name,
      hostingNode(() => incarnation),
    );
    const addresses = this.#names.map((_, at) => clientAddress(inTurn(this.#names, index + at)));
    return connectFrom(incarnation, this.#names, { addresses, discover: true, timeoutMs: 30_000, user: null });
  }

  #defineMember(name: NodeId): ReturnType<typeof simulatedMember> {
    const names = this.#names;
    const initial = { ...membershipOf(names.slice(0, VOTERS)), learners: names.slice(VOTERS), format: FORMAT };
    return simulatedMember({
      name,
      members: names,
      wake: this.#wake,
      createIncarnation: (count) => new Incarnation(name, count, this.#simulation, this.#wake),
      define: (options) => defineMemberNode({ ...options, announces: false }, false, { initial }),
      onStart: (member) => this.#members.set(name, member),
    });
  }

  #countCommands(at: Address, effects: readonly Effect[]): void {
    if (processOf(at) !== ROUTER) return;
    for (const effect of effects)
      if (effect.type === 'send') this.commands += commandsIn(effect.message as RouterMessage).length;
  }
}
