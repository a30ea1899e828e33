import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import type { TestContext } from 'node:test';
import { type ConnectOptions, connect, type Store } from '../../../src/exports/coterie.ts';
import { connectBackend } from '../../../src/store/client/connection.ts';
import { BackedStore } from '../../../src/store/facade/backed-store.ts';
import type { TestNode } from '../../support/servers/cluster.ts';
import { eventually } from '../../support/until.ts';

/** The two ways to connect, each with the time in which a client must recover if a majority is healthy. */
export const PROTOCOLS = [
  {
    protocol: 'the native protocol',
    recoveryMs: 10_000,
    connectTo: (endpoints: string[], options: ConnectOptions = {}): Store =>
      connect(endpoints, { discover: false, ...options }),
  },
  {
    protocol: 'gRPC alone',
    recoveryMs: 20_000,
    connectTo: (endpoints: string[], options: ConnectOptions = {}): Store =>
      new BackedStore(connectBackend(endpoints, options)),
  },
];

export function portOf({ client }: TestNode): number {
  return Number(client.split(':')[1]);
}

/** A client with a watch and a worker. `direct` is another client, which no fault affects. */
export class Service {
  readonly #store: Store;
  readonly #direct: Store;
  readonly #name = randomUUID();
  readonly #changes: string[] = [];
  readonly #jobs = new Set<unknown>();
  readonly #written: string[] = [];

  private constructor(store: Store, direct: Store) {
    this.#store = store;
    this.#direct = direct;
  }

  static async start(store: Store, direct: Store): Promise<Service> {
    const service = new Service(store, direct);
    const { revision } = await direct.put(`${service.#name}/start`, '');
    void service.#watch(revision).catch(() => {}); // the watch ends when its store closes
    store.queue(service.#name).work(({ value }) => void service.#jobs.add(value), { onError: () => {} });
    await service.#untilWorking();
    return service;
  }

  /** Asserts that calls, the watch and the worker all work within `limitMs`. Call it right after the fault. */
  async assertRecovers(t: TestContext, limitMs: number): Promise<void> {
    const times = await this.#untilWorking();
    t.diagnostic(`recovered after ${JSON.stringify(times)}`);
    for (const [what, ms] of Object.entries(times)) assert.ok(ms <= limitMs, `${what} is ${ms}, above ${limitMs}`);
    assert.deepEqual(this.#changes, this.#written);
  }

  async #watch(revision: number): Promise<void> {
    for await (const { kv } of this.#store.watch(`${this.#name}/watched`, { revision }))
      this.#changes.push(kv.valueText);
  }

  async #untilWorking(): Promise<Record<string, number>> {
    const [startMs, value] = [performance.now(), randomUUID()];
    const timeOf = (look: () => unknown) => eventually(look).then(() => Math.round(performance.now() - startMs));
    this.#written.push(value);
    const [callMs, watchMs, workerMs] = await Promise.all([
      timeOf(() => this.#store.put(`${this.#name}/called`, '').catch(() => null)),
      timeOf(() => this.#changes.includes(value)),
      timeOf(() => this.#jobs.has(value)),
      this.#direct.put(`${this.#name}/watched`, value),
      this.#direct.queue(this.#name).add(value),
    ]);
    return { callMs, watchMs, workerMs };
  }
}
