import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { op, type Store } from '../../../src/exports/coterie.ts';
import { pace } from '../../support/servers/pace.ts';

/** Several keys in each of the first and the last shard. */
const KEYS = ['c', 'x'].flatMap((prefix) => Array.from({ length: 6 }, (_, index) => `${prefix}-gets/${index}`));
const REST_MS = 20;

/** Writes some keys in one transaction, and reads each of them with a get of its own, all at once. */
export async function writeAndGetAll(store: Store, name: string, round: number): Promise<void> {
  const keys = KEYS.map((key) => `${key}/${name}`);
  await store.commit({ success: keys.map((key) => op.put(key, `${key} ${round}`)) });
  // The first pass races with the commit. In the second, no keys are locked, and the router knows which leaders accept
  // batches.
  for (let pass = 0; pass < 2; pass += 1) {
    const values = await Promise.all(keys.map(async (key) => (await store.get(key))?.valueText));
    assert.deepEqual(
      values,
      keys.map((key) => `${key} ${round}`),
    );
  }
}

/** Repeats `writeAndGetAll` until it is stopped. No get may fail. */
export class ConcurrentGets {
  readonly #running: Promise<void>;
  #isStopped = false;

  constructor(store: Store) {
    this.#running = this.#run(store);
    this.#running.catch(() => {}); // reported by `stop`
  }

  async #run(store: Store): Promise<void> {
    for (let round = 0; !this.#isStopped; round += 1) {
      await writeAndGetAll(store, 'load', round);
      await Promise.all([pace(), setTimeout(REST_MS)]);
    }
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#running;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop().catch(() => {}); // a failure here must not hide the test's own failure
  }
}
