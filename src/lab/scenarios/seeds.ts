import { counted } from '../../runtimes/check/counted.ts';
import { SeedScope } from './scope.ts';
import { type FailingPlan, failingPlan } from './shrink.ts';
import type { Outcome, Plan, Resumable, Trial } from './trial.ts';

export interface SeedTotals {
  readonly first: number;
  seeds: number;
  /** Number of faults that were scheduled by time, or aimed at a step or a message. */
  faults: number;
  /** Number of those faults that were aimed. */
  aimedFaults: number;
  /** Number of those faults that started while a message was in flight, or a timer or a write was pending. */
  liveFaults: number;
  operations: number;
  answered: number;
  simulatedMs: number;
  steps: number;
  /** For each goal, the number of seeds that reached it. */
  readonly reached: Map<string, number>;
  /** The simulator's statistics, summed over all seeds. */
  readonly counts: Map<string, number>;
  readonly scope: SeedScope;
}

export type SeedsEnd =
  | { readonly type: 'holds'; readonly last: Plan }
  | { readonly type: 'violated'; readonly failing: FailingPlan }
  | { readonly type: 'cutShort' };

/** Runs up to `count` consecutive seeds, and stops at the first failure. */
export function* runSeeds(
  trial: Trial,
  { first, count }: { readonly first: number; readonly count: number },
): Resumable<{ readonly tally: SeedTotals; readonly end: SeedsEnd }> {
  const none = {
    seeds: 0,
    faults: 0,
    aimedFaults: 0,
    liveFaults: 0,
    operations: 0,
    answered: 0,
    simulatedMs: 0,
    steps: 0,
  };
  const tally: SeedTotals = { first, ...none, reached: new Map(), counts: new Map(), scope: new SeedScope() };
  for (let seed = first; ; seed += 1) {
    const plan = trial.plan(seed);
    const outcome = trial.run(plan, { repeatSteps: true });
    add(tally, plan, outcome);
    tally.scope.add(plan, outcome, trial.protocol(plan).nodes.size);
    const failing = failingPlan(plan, outcome);
    if (failing !== null) return { tally, end: { type: 'violated', failing } };
    if (tally.seeds === count) return { tally, end: { type: 'holds', last: plan } };
    const done = `seed ${tally.seeds} of ${count}, ${counted(tally.faults, 'fault')}, ${counted(tally.operations, 'operation')}`;
    if (!(yield done)) return { tally, end: { type: 'cutShort' } };
  }
}

function add(tally: SeedTotals, plan: Plan, { operations, answered, simulatedMs, statistics, reached }: Outcome): void {
  tally.seeds += 1;
  const aimed = plan.aimedFaults?.length ?? 0;
  tally.faults += plan.faults.length + aimed;
  tally.aimedFaults += aimed;
  tally.liveFaults += statistics.liveFaults;
  tally.operations += operations;
  tally.answered += answered;
  tally.simulatedMs += simulatedMs;
  tally.steps += statistics.steps;
  for (const what of reached) tally.reached.set(what, (tally.reached.get(what) ?? 0) + 1);
  for (const [what, count] of Object.entries(statistics)) tally.counts.set(what, (tally.counts.get(what) ?? 0) + count);
}

/** Returns the coverage goals that no seed reached, and that the runs therefore did not test. */
export function neverReached({ reaches }: Trial, { reached }: SeedTotals): string[] {
  return reaches.filter((what) => !reached.has(what));
}
