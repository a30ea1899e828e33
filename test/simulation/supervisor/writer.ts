/** The service's load: writes distinct keys through the open instances, and remembers which were acknowledged. */
import assert from 'node:assert/strict';
import { EVERYTHING, put, range } from '../../../src/store/machine/requests.ts';
import type { World } from './host.ts';
import type { Supervisor } from './supervisor.ts';

export const SHARD_BOUNDS = ['m'];
/** A key prefix in each shard. */
const PREFIXES = ['a', 'z'];
const WRITE_INTERVAL_MS = 300;
const TIMEOUT_MS = 2_000;
/** A store that has a quorum responds within this time, once no host is stalled. */
const RECOVERY_MS_MAX = 20_000;

export class Writer {
  readonly acknowledged: string[] = [];
  readonly #supervisor: Supervisor;
  readonly #world: World;
  #count = 0;

  constructor(supervisor: Supervisor, world: World) {
    this.#supervisor = supervisor;
    this.#world = world;
  }

  async during(work: Promise<void>): Promise<void> {
    const { random, time } = this.#world;
    const done = work.then(() => true);
    while (!(await Promise.race([done, time.sleep(random.exponential(WRITE_INTERVAL_MS))])))
      void this.#write(random.pick(PREFIXES));
  }

  /** Returns whether every group accepts a write: each shard, the lease group, and the core. */
  async writesEverywhere(): Promise<boolean> {
    while (this.#supervisor.hosts.some(({ stalledAtMs }) => stalledAtMs !== null)) await this.#world.time.sleep(100);
    for (const prefix of PREFIXES) if (!(await this.#retry(() => this.#write(prefix)))) return false;
    return (await this.#retry(() => this.#call({ type: 'leaseGrant', id: 0n, ttlSeconds: 600 }))) !== null;
  }

  async findLostKeys(): Promise<string[]> {
    const expected = [...this.acknowledged];
    const response = await this.#retry(() => this.#call(range(EVERYTHING.key, { end: EVERYTHING.end })));
    assert.ok(response, 'a store that takes writes must be readable');
    const stored = new Set(response.kvs.map(({ key }) => Buffer.from(key).toString()));
    return expected.filter((key) => !stored.has(key));
  }

  async #write(prefix: string) {
    const key = `${prefix}${this.#count++}`;
    const response = await this.#call(put(Buffer.from(key), Buffer.from('value')));
    if (response !== null) this.acknowledged.push(key);
    return response;
  }

  /** Sends a request, and returns its response, or null if it fails. */
  async #call(request) {
    const { random, time } = this.#world;
    const open = this.#supervisor.running.filter(({ state, stalledAtMs }) => state === 'open' && stalledAtMs === null);
    if (open.length === 0) return null;
    const call = async () => random.pick(open).member.call(request, { timeoutMs: TIMEOUT_MS });
    const response = await Promise.race([call().catch(() => null), time.sleep(TIMEOUT_MS)]);
    return response?.type === request.type ? response : null;
  }

  async #retry<R>(attempt: () => Promise<R | null>): Promise<R | null> {
    const { time } = this.#world;
    for (const deadlineMs = time.simulation.nowMs + RECOVERY_MS_MAX; time.simulation.nowMs < deadlineMs;) {
      const result = await attempt();
      if (result !== null) return result;
      await time.sleep(100);
    }
    return null;
  }
}
