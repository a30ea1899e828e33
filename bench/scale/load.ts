/** The load and its measurement, which are the same in the simulator and against real processes. */
import { op, type Store } from '../../src/exports/coterie.ts';
import { Random } from '../../src/exports/kernel.ts';
import type { CpuUsage } from '../../test/support/simulated-cpu.ts';
import { boundsBetweenNamespaces, shopInNamespaces } from '../checkout/coterie-shop.ts';
import { inTurn, newOrder, numbersBelow, requireTotals } from '../checkout/shop.ts';

export interface Load {
  readonly nodes: number;
  /** Each shard has one namespace. Null for a store of one group, which has one namespace too. */
  readonly shards: number | null;
  /** Callers in total, each with one request in flight. */
  readonly callers: number;
  /** Null for checkouts. Otherwise the load is puts, of which this percentage are two-shard transactions. */
  readonly across: number | null;
  readonly warmUpOperations: number;
  readonly operations: number;
}

/** The members' cumulative counters at one moment. */
export interface Reading {
  readonly atMs: number;
  readonly members: readonly CpuUsage[];
}

export interface Point extends Load {
  readonly perSecond: number;
  /** CPU time for an operation, on the main threads of all members. */
  readonly cpuUs: number;
  /** The busiest member's part of `cpuUs`. */
  readonly busiestCpuUs: number;
  /** Messages between members for an operation. */
  readonly peerMessages: number;
}

interface Workload {
  /** Makes a caller's next request. */
  call(caller: number): Promise<void>;
  /** Waits for the work that the calls have left, and checks the result. */
  finish?(): Promise<void>;
}

export const WORKERS_PER_NAMESPACE = 2;
export const PRODUCTS_PER_NAMESPACE = 100;
/** Callers wait above this, so that checkouts cannot outrun their jobs. */
const UNPAID_PER_CALLER_MAX = 2;
const KEYS_PER_SHARD = 100_000;
const VALUE = new Uint8Array(256);

export function nameOf({ nodes, shards }: Load): string {
  return `${nodes} ${nodes === 1 ? 'node' : 'nodes'}, ${shards === null ? 'one group' : `${shards} shards`}`;
}

/**
 * Runs the load, and reads the counters before and after its measured operations. Callers go on meanwhile, so that the
 * interval has no ramp at either end.
 *
 * @throws Error  if a request fails, or stock, orders and payments do not add up
 */
export async function runLoad<Counters extends Reading>(
  load: Load,
  clients: readonly Store[],
  read: () => Promise<Counters>,
): Promise<readonly [from: Counters, to: Counters]> {
  const [from, to] = [Promise.withResolvers<Counters>(), Promise.withResolvers<Counters>()];
  const total = load.warmUpOperations + load.operations;
  let completed = 0;
  const onCompleted = (): void => {
    completed += 1;
    if (completed === load.warmUpOperations) from.resolve(read());
    if (completed === total) to.resolve(read());
  };
  const workload =
    load.across === null ? await checkouts(load, clients, onCompleted) : puts(load, clients, onCompleted);
  const callers = numbersBelow(load.callers).map(async (caller) => {
    while (completed < total) await workload.call(caller);
  });
  const [first, last] = await Promise.all([from.promise, to.promise, ...callers]);
  await workload.finish?.();
  return [first, last];
}

export function pointBetween(load: Load, from: Reading, to: Reading): Point {
  const perOperation = (counter: keyof CpuUsage): number[] =>
    to.members.map((usage, index) => (usage[counter] - inTurn(from.members, index)[counter]) / load.operations);
  const sum = (numbers: number[]): number => numbers.reduce((total, number) => total + number, 0);
  return {
    ...load,
    perSecond: (1_000 * load.operations) / (to.atMs - from.atMs),
    cpuUs: sum(perOperation('busyUs')),
    busiestCpuUs: Math.max(...perOperation('busyUs')),
    peerMessages: sum(perOperation('peerMessages')),
  };
}

/** An order is complete when its job has marked it as paid. */
async function checkouts(load: Load, clients: readonly Store[], onCompleted: () => void): Promise<Workload> {
  const namespaces = load.shards ?? 1;
  const products = PRODUCTS_PER_NAMESPACE * namespaces;
  const workers = WORKERS_PER_NAMESPACE * namespaces;
  const shops = clients.map((client) => shopInNamespaces(client, namespaces));
  const random = new Random(1);
  const waitingForPayment: (() => void)[] = [];
  const nextPayment = () => new Promise<void>((resolve) => waitingForPayment.push(resolve));
  let [placed, paid] = [0, 0];
  const onPaid = (): void => {
    paid += 1;
    onCompleted();
    waitingForPayment.shift()?.();
  };
  const place = (caller: number, product: number): Promise<void> => {
    placed += 1;
    return inTurn(shops, caller).checkout(newOrder(random, product, placed));
  };

  await inTurn(shops, 0).create(numbersBelow(products));
  // The first order of a namespace creates its indexes.
  await Promise.all(numbersBelow(namespaces).map((product) => place(0, product)));
  for (const worker of numbersBelow(workers)) {
    const shop = inTurn(inTurn(shops, worker).parts, Math.floor(worker / WORKERS_PER_NAMESPACE));
    await shop.work(Math.ceil(load.callers / workers), onPaid);
  }
  return {
    call: (caller) =>
      placed - paid < UNPAID_PER_CALLER_MAX * load.callers ? place(caller, random.integer(products)) : nextPayment(),
    async finish() {
      while (paid < placed) await nextPayment();
      requireTotals(await inTurn(shops, 0).totals(), placed);
    },
  };
}

function puts({ shards, across }: Load, clients: readonly Store[], onCompleted: () => void): Workload {
  const prefixes = shards === null ? ['a', 'b'] : ['', ...boundsBetweenNamespaces(shards, shards)];
  const random = new Random(1);
  const keyIn = (shard: number): string => inTurn(prefixes, shard) + random.integer(KEYS_PER_SHARD);
  return {
    async call(caller) {
      const client = inTurn(clients, caller);
      const first = random.integer(prefixes.length);
      if (across !== null && random.chance(across / 100)) {
        const second = first + 1 + random.integer(prefixes.length - 1);
        await client.commit({ success: [first, second].map((shard) => op.put(keyIn(shard), VALUE)) });
      } else await client.put(keyIn(first), VALUE);
      onCompleted();
    },
  };
}
