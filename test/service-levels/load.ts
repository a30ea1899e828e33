/** An open-loop load: operations start at fixed rates, whether or not earlier ones have ended. */
import { Random } from '../../src/kernel/random.ts';
import type { Deployment, Instance } from './deployment.ts';
import type { Workload } from './operations.ts';

export interface Sample {
  readonly operation: string;
  readonly startMs: number;
  /** Duration of the operation, or Infinity until it has ended. */
  tookMs: number;
  /** The operation's error, or null unless it has failed. */
  error: string | null;
}

export class Load {
  readonly instances: readonly Instance[];
  readonly samples: Sample[];
  readonly #deployment: Deployment;
  readonly #random: Random;
  #isStopped = false;

  /** @param samples  another load's samples, to which this load adds its own so that both are evaluated together */
  constructor(deployment: Deployment, { instances, operations, activities }: Workload, samples: Sample[] = []) {
    this.samples = samples;
    this.#deployment = deployment;
    this.#random = new Random(`${deployment.simulation.seed}/load`);
    this.instances = Array.from({ length: instances }, () => deployment.addInstance());
    for (const instance of this.instances) {
      for (const [name, { perSecond, run }] of Object.entries(operations))
        this.repeat(perSecond, (turn) => this.measure(name, () => run(instance, turn)));
      for (const activity of activities)
        activity(instance, this).catch((error) => this.measure(activity.name, () => Promise.reject(error)));
    }
  }

  /** Calls `start` once per interval, at a random offset, so that the load does not synchronize with a timer. */
  repeat(perSecond: number, start: (turn: number) => Promise<unknown>): void {
    void this.#repeat(perSecond, start);
  }

  async #repeat(perSecond: number, start: (turn: number) => Promise<unknown>): Promise<void> {
    const { simulation } = this.#deployment;
    const random = new Random(this.#random.integer(2 ** 30));
    const sinceMs = simulation.nowMs;
    for (let turn = 0; ; turn += 1) {
      const atMs = sinceMs + (1_000 * (turn + random.between(0, 1))) / perSecond;
      await this.#deployment.sleep(Math.max(0, atMs - simulation.nowMs));
      if (this.#isStopped) return;
      void start(turn);
    }
  }

  async measure(operation: string, run: () => Promise<unknown>): Promise<void> {
    if (this.#isStopped) return;
    const { simulation } = this.#deployment;
    const sample: Sample = { operation, startMs: simulation.nowMs, tookMs: Number.POSITIVE_INFINITY, error: null };
    this.samples.push(sample);
    await run().catch((error) => {
      sample.error = String(error);
    });
    sample.tookMs = simulation.nowMs - sample.startMs;
  }

  /** Waits for the operations that have started, and closes the clients. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    const started = [...this.samples];
    await this.#deployment.until('all operations have ended', () =>
      started.every(({ tookMs }) => Number.isFinite(tookMs)),
    );
    await Promise.all(this.instances.map(({ store }) => store.close()));
  }
}
