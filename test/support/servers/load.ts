import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { type ConnectOptions, compare, connect, op, type Store } from '../../../src/exports/coterie.ts';
import { PATIENCE_MS, until } from '../until.ts';
import { pace } from './pace.ts';

/**
 * A write load. Until stopped, each writer puts unique keys once each and increments a shared counter. The outcome of
 * every write is recorded, so that the store can be verified afterwards.
 */
export class Load {
  /** Prefix of all keys of this load, so that several loads can run in turn on one store. */
  readonly prefix: string = `load-${randomUUID()}/`;
  readonly counter: string = `${this.prefix}counter`;
  readonly #store: Store;
  readonly #acknowledged = new Set<string>();
  readonly #unknown = new Set<string>();
  #increments = 0;
  #unknownIncrements = 0;
  #stopped = false;
  readonly #writers: Promise<void[]>;

  /** @param store  the client of the writers, which is closed when they stop */
  constructor(endpoints: readonly string[], writers = 16, store: Store = connect(endpoints)) {
    this.#store = store;
    this.#writers = Promise.all(
      Array.from({ length: writers }, (_, index) =>
        index % 4 === 0 ? this.#count() : this.#put(`${this.prefix}w${index}`),
      ),
    );
    this.#writers.catch(() => {}); // `stop` reports the failure
  }

  get acknowledged(): number {
    return this.#acknowledged.size + this.#increments;
  }

  /** Number of writes with an unknown outcome. */
  get unknown(): number {
    return this.#unknown.size + this.#unknownIncrements;
  }

  /** Resolves once `writes` more writes have been acknowledged. */
  async progress(writes: number): Promise<void> {
    const target = this.acknowledged + writes;
    await until(
      async () => {
        await Promise.race([this.#writers, null]); // rejects as soon as any writer has failed
        return this.acknowledged >= target || undefined;
      },
      () => `${this.acknowledged} of ${target} writes were acknowledged`,
    );
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#writers.finally(() => this.#store.close());
  }

  /** Stops the writers, which would otherwise keep the test process alive after a failed test. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop().catch(() => {}); // their failure must not hide the test's
  }

  /** Asserts that every acknowledged write is present, no write was applied twice, and there are no unexpected keys. */
  async verify(endpoints: readonly string[], options: ConnectOptions = {}): Promise<void> {
    await using store = connect(endpoints, { timeoutMs: PATIENCE_MS, ...options, discover: false });
    const versions = new Map<string, number>();
    for await (const { keyText, version } of store.range({ prefix: `${this.prefix}w` }, { keysOnly: true })) {
      versions.set(keyText, version);
    }
    const lost = [...this.#acknowledged].filter((key) => !versions.has(key));
    assert.deepEqual(lost, [], 'acknowledged writes that were lost');
    const twice = [...versions].filter(([, version]) => version !== 1);
    assert.deepEqual(twice, [], 'writes that were executed more than once');
    const unasked = [...versions.keys()].filter((key) => !this.#acknowledged.has(key) && !this.#unknown.has(key));
    assert.deepEqual(unasked, [], 'writes that were reported as not executed, and were');

    const counted = Number((await store.get(this.counter))?.valueText ?? 0);
    assert(counted >= this.#increments, `${this.#increments} increments were acknowledged, ${counted} are there`);
    const most = this.#increments + this.#unknownIncrements;
    assert(counted <= most, `at most ${most} increments can have happened, ${counted} are there`);
  }

  async #put(name: string): Promise<void> {
    for (let number = 0; !this.#stopped; number += 1) {
      const key = `${name}/${number}`;
      const outcome = await this.#untilExecuted(() => this.#store.put(key, String(number)));
      if (outcome === 'unknown') this.#unknown.add(key);
      else if (outcome !== 'stopped') this.#acknowledged.add(key);
    }
  }

  async #count(): Promise<void> {
    while (!this.#stopped) {
      const outcome = await this.#untilExecuted(async () => {
        const kv = await this.#store.get(this.counter);
        return this.#store
          .txn()
          .if(compare.modRevision(this.counter).equals(kv?.modRevision ?? 0))
          .then(op.put(this.counter, String(Number(kv?.valueText ?? 0) + 1)))
          .commit();
      });
      if (outcome === 'unknown') this.#unknownIncrements += 1;
      else if (outcome !== 'stopped' && outcome.succeeded) this.#increments += 1;
    }
  }

  /** Retries a write as long as it is known not to have been executed. */
  async #untilExecuted<T>(write: () => Promise<T>): Promise<T | 'unknown' | 'stopped'> {
    while (!this.#stopped) {
      await pace();
      try {
        return await write();
      } catch (error) {
        const code = error instanceof Error && 'code' in error ? error.code : null;
        if (code === 'unknownOutcome') return 'unknown';
        if (code !== 'unavailable') throw error;
        await setTimeout(20);
      }
    }
    return 'stopped';
  }
}
