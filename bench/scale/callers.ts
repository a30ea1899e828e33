import { quantile } from '../../test/support/quantile.ts';
import type { CpuUsage } from '../../test/support/simulated-cpu.ts';
import { inTurn, numbersBelow } from '../checkout/shop.ts';
import type { Measurement } from './load.ts';
import type { Workload } from './workloads.ts';

/** The cumulative counters at one moment. */
export interface Reading<Usage extends CpuUsage = CpuUsage> {
  readonly atMs: number;
  readonly completed: number;
  readonly members: readonly Usage[];
}

/** Callers in a closed loop. They run before and after a measurement, so that it has no ramp at either end. */
export class Callers {
  readonly count: number;
  readonly #now: () => number;
  readonly #latenciesMs: number[] = [];
  /** Rejects as soon as a call fails. */
  readonly #ended: Promise<unknown>;
  #awaited: { readonly completed: number; readonly resolve: () => void } | null = null;
  #isStopping = false;

  constructor(workload: Workload, count: number, now: () => number) {
    this.count = count;
    this.#now = now;
    this.#ended = Promise.all(numbersBelow(count).map((caller) => this.#run(workload, caller)));
  }

  /** Waits until this many more operations are complete. */
  async complete(operations: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#awaited = { completed: this.#latenciesMs.length + Math.ceil(operations), resolve };
    await Promise.race([promise, this.#ended]);
  }

  read<Usage extends CpuUsage>(members: readonly Usage[]): Reading<Usage> {
    return { atMs: this.#now(), completed: this.#latenciesMs.length, members };
  }

  measureBetween(from: Reading, to: Reading): Measurement {
    const latenciesMs = this.#latenciesMs.slice(from.completed, to.completed);
    const operations = latenciesMs.length;
    const seconds = (to.atMs - from.atMs) / 1_000;
    return {
      perSecond: operations / seconds,
      p50Ms: quantile(latenciesMs, 0.5),
      p99Ms: quantile(latenciesMs, 0.99),
      cpuUs: totalIncrease(from, to, 'busyUs') / operations,
      busiestCpuUs: Math.max(...increases(from, to, 'busyUs')) / operations,
      peerMessages: totalIncrease(from, to, 'peerMessages') / operations,
      seconds,
    };
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#ended;
  }

  async #run(workload: Workload, caller: number): Promise<void> {
    while (!this.#isStopping) {
      const startMs = this.#now();
      await workload.call(caller);
      this.#latenciesMs.push(this.#now() - startMs);
      if (this.#latenciesMs.length === this.#awaited?.completed) this.#awaited.resolve();
    }
  }
}

type ReadingOf<Counter extends string> = Reading<CpuUsage & Record<NoInfer<Counter>, number>>;

export function totalIncrease<Counter extends string>(
  from: ReadingOf<Counter>,
  to: ReadingOf<Counter>,
  counter: Counter,
): number {
  return increases(from, to, counter).reduce((total, increase) => total + increase, 0);
}

function increases<Counter extends string>(
  from: ReadingOf<Counter>,
  to: ReadingOf<Counter>,
  counter: Counter,
): number[] {
  return to.members.map((usage, index) => usage[counter] - inTurn(from.members, index)[counter]);
}
