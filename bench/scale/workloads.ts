/** What the callers do. */
import assert from 'node:assert/strict';
import type { Store } from '../../src/exports/coterie.ts';
import { Random } from '../../src/exports/kernel.ts';
import { namespacePrefix, shopInNamespaces } from '../checkout/coterie-shop.ts';
import { inTurn, newOrder, numbersBelow, requireTotals } from '../checkout/shop.ts';

export interface Workload {
  /** Resolves when one operation is complete. */
  call(caller: number): Promise<unknown>;
  /** Checks the result, once the last call has ended. */
  verify?(): Promise<void>;
}

/** What a `Store` and a gRPC connection can both do. */
export interface KeyClient {
  put(key: string, value: Uint8Array): Promise<unknown>;
  get(key: string): Promise<{ readonly value: Uint8Array } | null>;
}

export const WORKERS_PER_NAMESPACE = 2;
export const PRODUCTS_PER_NAMESPACE = 100;
const KEYS_PER_NAMESPACE = 1_000;
const VALUE = new Uint8Array(256);

/** Puts or gets random keys in these namespaces, all of which exist. */
export async function keyWorkload(
  operation: 'put' | 'get',
  clients: readonly KeyClient[],
  namespaces: readonly number[],
): Promise<Workload> {
  const keys = namespaces.flatMap((namespace) =>
    numbersBelow(KEYS_PER_NAMESPACE).map((index) => `${namespacePrefix(namespace)}keys/${index}`),
  );
  await Promise.all(keys.map((key, index) => inTurn(clients, index).put(key, VALUE)));
  const random = new Random(1);
  const someKey = (): string => inTurn(keys, random.integer(keys.length));
  if (operation === 'put') return { call: (caller) => inTurn(clients, caller).put(someKey(), VALUE) };
  return {
    async call(caller) {
      const entry = await inTurn(clients, caller).get(someKey());
      assert.equal(entry?.value.length, VALUE.length, 'a get must return the value that was put');
    },
  };
}

/** A caller places an order, and waits until a job has marked an order of that namespace as paid. */
export async function checkoutWorkload(
  clients: readonly Store[],
  namespaces: number,
  callersMax: number,
): Promise<Workload> {
  const products = PRODUCTS_PER_NAMESPACE * namespaces;
  const workers = WORKERS_PER_NAMESPACE * namespaces;
  const shops = clients.map((client) => shopInNamespaces(client, namespaces));
  const random = new Random(1);
  const unpaid = numbersBelow(namespaces).map((): (() => void)[] => []);
  let placed = 0;
  const order = (caller: number, product: number): Promise<unknown> => {
    placed += 1;
    const paid = new Promise<void>((resolve) => inTurn(unpaid, product).push(resolve));
    return Promise.all([paid, inTurn(shops, caller).checkout(newOrder(random, product, placed))]);
  };

  await inTurn(shops, 0).create(numbersBelow(products));
  for (const worker of numbersBelow(workers)) {
    const namespace = Math.floor(worker / WORKERS_PER_NAMESPACE);
    const shop = inTurn(inTurn(shops, worker).parts, namespace);
    await shop.work(Math.ceil(callersMax / workers), () => inTurn(unpaid, namespace).shift()?.());
  }
  // The first order of a namespace creates its indexes.
  await Promise.all(numbersBelow(namespaces).map((product) => order(0, product)));
  return {
    call: (caller) => order(caller, random.integer(products)),
    verify: async () => requireTotals(await inTurn(shops, 0).totals(), placed),
  };
}
