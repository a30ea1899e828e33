import type { Trace } from '../../kernel/traces/trace.ts';
import { failingPlan, shrink } from '../../lab/scenarios/shrink.ts';
import type { Resumable, Trial } from '../../lab/scenarios/trial.ts';

interface SeedOptions {
  readonly isAsIs?: boolean;
  /** Reports on the first run, which cannot yield. `fraction` is null once the remaining work is unknown. */
  readonly onProgress?: (done: string, fraction: number | null) => void;
}

/**
 * Simulates a seed and returns its trace. A failing run is shrunk first, as in `coterie sim`, unless `isAsIs` is set.
 */
export function* tracedSeed(
  trial: Trial,
  seed: number,
  { isAsIs = false, onProgress }: SeedOptions = {},
): Resumable<Trace> {
  const plan = trial.plan(seed);
  const outcome = trial.run(plan, {
    record: true,
    repeatSteps: true,
    ...(onProgress && { onProgress: eachPercent(onProgress) }),
  });
  const found = isAsIs ? null : failingPlan(plan, outcome);
  const smaller = found === null ? null : yield* shrink(trial, found);
  const { trace } = smaller === null ? outcome : trial.run(smaller.failing.plan, { record: true });
  if (trace === null)
    throw new Error(`${trial.name} cannot be recorded as one trace, so the studio cannot show its simulation`);
  return trace;
}

function eachPercent(onProgress: NonNullable<SeedOptions['onProgress']>): (fraction: number) => void {
  let reported = 0;
  return (fraction) => {
    const percent = Math.floor(100 * fraction);
    if (!(percent > reported)) return;
    reported = percent;
    if (percent < 100) onProgress(`${percent} %`, fraction);
    else onProgress('checking the recovery', null);
  };
}
