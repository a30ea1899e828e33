/** The shop's invariants, and the archiving that keeps its live data at a constant size. */
import assert from 'node:assert/strict';
import { orderCollection } from '../../examples/shop/orders.js';
import { isCoterieError, type Store } from '../../src/exports/coterie.ts';
import { until } from '../support/until.ts';
import { orderOf } from './customers.ts';

export const STOCK = 1_000_000_000;

/** Repeats an idempotent step through outages, until it returns something. */
export function retryThroughOutages<T>(what: string, step: () => Promise<T | undefined>): Promise<T> {
  const ignoreOutage = (error: unknown): undefined => {
    if (!isCoterieError(error, 'unavailable', 'unknownOutcome', 'answerGone')) throw error;
  };
  return until(
    () => step().catch(ignoreOutage),
    () => `timed out waiting for ${what}`,
  );
}

export class Books {
  readonly #store: Store;
  readonly #orders;

  constructor(store: Store) {
    this.#store = store;
    this.#orders = orderCollection(store);
  }

  async awaitOutcome(index: number): Promise<void> {
    const { id, outcome } = orderOf(index);
    await retryThroughOutages(`order ${id} to be ${outcome}`, async () => {
      const entry = await this.#orders.get(id);
      assert.ok(entry !== null, `the acknowledged order ${id} is lost`);
      return entry.value.state === outcome || undefined;
    });
  }

  /** Deletes a finished order, and adds its lamps to a total. */
  async archive(index: number): Promise<void> {
    const { id, body, outcome } = orderOf(index);
    await retryThroughOutages(`the deletion of order ${id}`, () =>
      this.#store.transact(async (tx) => {
        if ((await this.#orders.in(tx).get(id)) === null) return false;
        await this.#orders.in(tx).delete(id);
        if (outcome === 'shipped') await tx.increment('archived', body.quantity);
        return true;
      }),
    );
    if (outcome === 'cancelled')
      await retryThroughOutages('the failed jobs to be discarded', () => this.#discardFailedJobs());
  }

  /** Checks that at one revision no stock is lost and the index equals a scan. Returns the orders. */
  async audit() {
    const { revision } = await this.#store.put('audit', '');
    const orders = await Array.fromAsync(this.#orders.list({ revision }));
    const indexed = await Array.fromAsync(this.#orders.index('byCustomer').list({ revision }));
    assert.deepEqual(
      indexed.map(({ key }) => key).sort(),
      orders.map(({ key }) => key),
      'the index differs from a scan',
    );
    // A lookup skips stale index keys, so count the stored ones.
    const prefix = '_coterie/index/orders%2F/v1/byCustomer/';
    assert.equal(await this.#store.count({ prefix }, { revision }), orders.length, 'index keys have leaked');
    let lamps = 0;
    for (const kv of await this.#store.getMany(['stock/lamp', 'archived'], { revision }))
      lamps += Number(kv?.valueText ?? 0);
    for (const { value } of orders) if (value.state !== 'cancelled') lamps += value.quantity;
    assert.equal(lamps, STOCK, 'the lamps in stock and in orders do not add up');
    return orders.map(({ key, value }) => ({ id: key, ...value }));
  }

  async #discardFailedJobs(): Promise<true> {
    for (const queue of [this.#store.queue('payments'), this.#store.queue('shipments')]) {
      await queue.discard();
    }
    return true;
  }
}

/** Checks that the provider has charged, shipped and refunded exactly the right orders, each once. */
export function checkProvider(done: Record<string, string[]>, orderCount: number): void {
  const charges = Array.from({ length: orderCount }, (_, index) => orderOf(index)).filter(
    ({ body }) => body.card === 'valid',
  );
  const shipments = charges.filter(({ outcome }) => outcome === 'shipped');
  const refunds = charges.filter(({ outcome }) => outcome === 'cancelled');
  for (const [kind, orders] of Object.entries({ charges, shipments, refunds }))
    assert.deepEqual({ [kind]: done[kind].toSorted() }, { [kind]: orders.map(({ id }) => id).sort() });
}
