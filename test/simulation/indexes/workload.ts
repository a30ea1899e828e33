/** Shared by the scenarios in this folder: the pacing of their tasks, and the errors that faults may cause. */
import { isCoterieError } from '../../../src/exports/coterie.ts';
import { isTransient } from '../../../src/store/recipes/retry.ts';
import type { FaultyRun } from '../faults.ts';
import { METADATA, PREFIX } from './checks.ts';

/** Number of entries, chosen to exceed one batch of an index build. */
export const ENTRIES = 150;
export const TAGS = ['x', 'y', 'z'];

export class Workload {
  readonly #run: FaultyRun;

  constructor(run: FaultyRun) {
    this.#run = run;
  }

  async splitShard(): Promise<void> {
    const { deployment, random } = this.#run;
    if (deployment.topology !== 'sharded') return;
    await deployment.request({ type: 'split', at: random.pick([`${METADATA}v1/e`, `${METADATA}v2/`, `${PREFIX}3`]) });
  }

  /** Injects the usual faults, and compactions as well. */
  injectFaults(durationMs: number): Promise<void> {
    const { observer, injectFaults } = this.#run;
    const compact = async () => observer.compact((await observer.put('marker', '')).revision);
    return injectFaults(durationMs, [() => compact().catch(ignoreExpected)]);
  }

  /** Repeats `step` until aborted. All tasks start their steps at multiples of `periodMs`, so that they race. */
  async repeat(periodMs: number, until: AbortSignal, step: () => Promise<unknown>): Promise<void> {
    const { deployment, observer } = this.#run;
    while (!until.aborted) {
      await step().catch(ignoreExpected);
      await deployment.sleep(periodMs - (observer.clock.now() % periodMs));
    }
  }

  /** Returns a signal that aborts a call after a random delay, as a crash of its process would. */
  interruption(): AbortSignal {
    const { deployment, random } = this.#run;
    const crash = new AbortController();
    void deployment.sleep(random.between(0, random.pick([50, 5_000]))).then(() => crash.abort());
    return crash.signal;
  }

  /** Picks a random key. Half of all calls go to a few hot keys. */
  someKey(): string {
    return String(this.below(this.#run.random.chance(0.5) ? 6 : ENTRIES));
  }

  /** Picks one of a few unused email addresses, so that concurrent writers compete for it. */
  someEmail(): string {
    return `${Math.floor(this.#run.observer.clock.now() / 200) + this.below(2)}@example.com`;
  }

  /** Returns random values for the indexes with `arrayField` and `includeMissing`. An array may repeat an element. */
  someTagsAndDue() {
    const { random } = this.#run;
    const tags = Array.from({ length: this.below(4) }, () => random.pick(TAGS));
    return { tags: random.chance(0.8) ? tags : undefined, due: random.pick([undefined, null, this.below(100)]) };
  }

  below(count: number): number {
    return Math.floor(this.#run.random.between(0, count));
  }
}

export function ignoreExpected(error: Error): void {
  const isRefusal = isCoterieError(error, 'uniqueViolation', 'indexBuildFailed', 'compacted');
  if (!isRefusal && !isTransient(error) && error.name !== 'AbortError') throw error;
}
