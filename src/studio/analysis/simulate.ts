import type { Trace } from '../../kernel/traces/trace.ts';
import { failingPlan, shrink } from '../../lab/scenarios/shrink.ts';
import type { Resumable, Trial } from '../../lab/scenarios/trial.ts';

/**
 * Simulates a seed and returns its trace. A failing run is shrunk first, as in `coterie sim`, unless `isAsIs` is set.
 */
export function* tracedSeed(
  trial: Trial,
  seed: number,
  { isAsIs = false }: { readonly isAsIs?: boolean } = {},
): Resumable<Trace> {
  const plan = trial.plan(seed);
  const outcome = trial.run(plan, { record: true, repeatSteps: true });
  const found = isAsIs ? null : failingPlan(plan, outcome);
  const smaller = found === null ? null : yield* shrink(trial, found);
  const { trace } = smaller === null ? outcome : trial.run(smaller.failing.plan, { record: true });
  if (trace === null)
    throw new Error(`${trial.name} cannot be recorded as one trace, so the studio cannot show its simulation`);
  return trace;
}
