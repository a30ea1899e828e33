/**
 * Sells a hot product with `tx.add` while requests, members and links fail, and compares every response with the
 * history.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isCoterieError, type Store } from '../../src/exports/coterie.ts';
import type { Random } from '../../src/kernel/random.ts';
import { isTransient, retryTransient } from '../../src/store/recipes/retry.ts';
import { Deployment, TOPOLOGIES } from '../service-levels/deployment.ts';
import { type FaultyRun, runWithFaults, SEEDS } from './faults.ts';
import { REQUEST_DELAY_MS_MAX } from './queue/request-faults.ts';

/** The keys of the test. In the sharded store, each is in a different shard. */
const [STOCK, ORDERS, RETURNS] = ['stock', 'order/', 'account/returned'];
const STOCK_MAX = 8;
const BUYERS = 4;
const FAULTS_MS = 4_000;

interface Purchase {
  readonly key: string;
  readonly count: number;
  readonly outcome: 'sold' | 'outOfBounds' | 'unavailable' | 'unknownOutcome' | 'answerGone';
}

class Shop {
  readonly #deployment: Deployment;
  readonly #random: Random;
  readonly #observer: Store;
  readonly #purchases: Purchase[] = [];
  #isOver = false;

  constructor({ deployment, random, observer }: FaultyRun) {
    this.#deployment = deployment;
    this.#random = random;
    this.#observer = observer;
  }

  async run({ injectFaults }: FaultyRun): Promise<void> {
    const store = this.#observer;
    const { revision } = await store.put(STOCK, String(STOCK_MAX));
    const buyers = Array.from({ length: BUYERS }, (_, buyer) => this.#buy(buyer));
    await injectFaults(FAULTS_MS);
    await this.#deployment.sleep(3_000);
    this.#isOver = true;
    await Promise.all(buyers);
    await this.#deployment.sleep(REQUEST_DELAY_MS_MAX);
    await this.#checkHistory(revision);
  }

  /** Runs one buyer. A job returns every order, so the stock keeps running out and refilling. */
  async #buy(buyer: number): Promise<void> {
    const { store } = this.#deployment.addInstance();
    const returns = store.queue('returns', { attempts: 1_000, backoffMs: 10, backoffMaxMs: 100 });
    const giveBack = async (job) => {
      await this.#deployment.sleep(this.#random.between(0, 100));
      await job.transact((tx) => {
        tx.add(STOCK, job.value, { max: STOCK_MAX });
        tx.add(RETURNS, job.value);
      });
    };
    returns.work(giveBack, { concurrency: 4, onError: () => {} });
    for (let order = 0; !this.#isOver; order += 1) {
      const [key, count] = [`${ORDERS}${buyer}/${order}`, this.#random.pick([1, 2, 3])];
      const checkout = (tx) => {
        tx.add(STOCK, -count, { min: 0 });
        tx.put(key, String(count));
        returns.in(tx).add(count);
      };
      const outcome = await store.transact(checkout).then(
        () => 'sold',
        (error) => (isCoterieError(error, 'outOfBounds') || isTransient(error) ? error.code : Promise.reject(error)),
      );
      this.#purchases.push({ key, count, outcome });
      await this.#deployment.sleep(this.#random.between(0, 100));
    }
  }

  async #checkHistory(fromRevision: number): Promise<void> {
    const store = this.#observer;
    const queue = store.queue('returns');
    for (let waitedMs = 0; ; waitedMs += 500) {
      const { waiting, delayed, active } = await retryTransient(store.clock, undefined, () => queue.counts());
      if (waiting + delayed + active === 0) break;
      assert.ok(waitedMs < 60_000, 'every job must end');
      await this.#deployment.sleep(500);
    }
    const [stock, returned] = await store.getMany([STOCK, RETURNS]);
    for await (const { kv } of store.watch(STOCK, { revision: fromRevision })) {
      const count = Number(kv.valueText);
      assert.ok(count >= 0 && count <= STOCK_MAX, `the stock is ${count} at revision ${kv.modRevision}`);
      if (kv.modRevision === stock?.modRevision) break;
    }
    const orders = await Array.fromAsync(store.range({ prefix: ORDERS }));
    const sold = orders.reduce((sum, { valueText }) => sum + Number(valueText), 0);
    assert.deepEqual([stock?.valueText, returned?.valueText], [String(STOCK_MAX), String(sold)]);

    const stored = new Set(orders.map(({ keyText }) => keyText));
    for (const { key, outcome } of this.#purchases.filter(({ outcome }) => outcome !== 'unknownOutcome'))
      assert.equal(stored.has(key), outcome === 'sold' || outcome === 'answerGone', `${key} ended with ${outcome}`);
    const outcomes = new Set(this.#purchases.map(({ outcome }) => outcome));
    assert.ok(outcomes.has('sold') && outcomes.has('outOfBounds'), 'the stock must have run out');
  }
}

for (const topology of TOPOLOGIES) {
  test(`${topology}: under faults, the stock stays within its bounds and adds up`, async () => {
    for (const seed of SEEDS) await runWithFaults('stock.test.ts', topology, seed, (run) => new Shop(run).run(run));
  });

  test(`${topology}: the buyer of the last item gets it, even if the reply is lost`, () =>
    Deployment.run(topology, 1, async (deployment) => {
      const { store, name } = deployment.addInstance();
      const observer = deployment.addInstance().store;
      let lostReplies = 0;
      for (const cutAfterMs of [0.1, 0.3, 0.6, 1, 1.5, 2]) {
        await store.put(STOCK, '1');
        let isAnswered = false;
        const checkout = store
          .transact((tx) => {
            tx.add(STOCK, -1, { min: 0 });
            tx.add(`${ORDERS}${cutAfterMs}`, 1);
          })
          .then(() => (isAnswered = true));
        await deployment.sleep(cutAfterMs);
        const heal = deployment.simulation.isolate((node) => node === name);
        await deployment.sleep(1_500);
        if (!isAnswered && (await observer.get(STOCK))?.valueText === '0') lostReplies += 1;
        heal();
        await checkout;
        const values = await store.getMany([STOCK, `${ORDERS}${cutAfterMs}`]);
        assert.deepEqual(
          values.map((kv) => kv?.valueText),
          ['0', '1'],
        );
      }
      assert.ok(lostReplies > 0, 'some cut must fall between the commit and its reply');
    }));
}
