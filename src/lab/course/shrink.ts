/** Shrinks a failed run by leaving out requests and faults for as long as the same requirement is violated. */
import { fewer, minimise } from '../../runtimes/sim/minimise.ts';
import type { Mishap } from '../../runtimes/sim/options.ts';
import { ProgramError } from '../external/index.ts';
import { type FailedRun, isFailed, type Run } from './run.ts';
import type { RunPlan } from './simulated-cluster.ts';

const STEPS_MAX = 60_000;
/** Each run that lacks progress waits until the deadline. Most of its steps are repetitions, which are cached. */
const STEPS_MAX_IF_STUCK = 300_000;
const RUNS_MAX = 300;
const RENUMBERING_MAX = 4;
/** A program that fails may have to be restarted for each run. */
const RUNS_MAX_AFTER_PROGRAM_ERROR = 30;

export function shrink(found: FailedRun, rerun: (plan: RunPlan) => Run): FailedRun {
  let smallest = found;
  let [runsLeft, stepsLeft] = [
    runBudget(found),
    found.failure.property === 'progress' ? STEPS_MAX_IF_STUCK : STEPS_MAX,
  ];
  const stillFails = (plan: RunPlan): boolean => {
    if (runsLeft <= 0 || stepsLeft <= 0) return false;
    const run = rerun(plan);
    runsLeft -= 1;
    stepsLeft -= run.cluster.simulation.statistics.steps;
    if (!isFailed(run) || run.failure.property !== found.failure.property || runBudget(run) === 0) return false;
    smallest = run;
    return true;
  };
  const omitting = (ids: Iterable<string>, plan: RunPlan): RunPlan => ({
    ...plan,
    omitted: new Set([...plan.omitted, ...ids]),
  });

  for (let size = Number.POSITIVE_INFINITY; sizeOf(smallest) < size;) {
    size = sizeOf(smallest);
    const { started, unstarted } = partsOf(smallest);
    const base = omitting(unstarted, smallest.plan);
    if (unstarted.length > 0) stillFails(base);
    minimise(fewer(started), (kept) =>
      stillFails(
        omitting(
          started.filter((id) => !kept.includes(id)),
          base,
        ),
      ),
    );
    minimise(fewer(smallest.cluster.simulation.mishaps), (mishaps) => stillFails({ ...smallest.plan, mishaps }));
    renumbered(smallest.cluster.simulation.mishaps).some((mishaps) => stillFails({ ...smallest.plan, mishaps }));
  }
  return smallest;
}

/**
 * Lists the mishaps without one of them. A mishap causes a few more messages, such as a retry, so the later mishaps then
 * need lower message numbers to hit the same messages.
 */
function* renumbered(mishaps: readonly Mishap[]): Generator<readonly Mishap[]> {
  for (let removed = 0; removed < mishaps.length - 1; removed += 1) {
    for (let shift = 1; shift <= RENUMBERING_MAX; shift += 1) {
      const later = mishaps.slice(removed + 1).map((mishap) => ({ ...mishap, message: mishap.message - shift }));
      yield [...mishaps.slice(0, removed), ...later];
    }
  }
}

/**
 * Some failures are reported as they are: a cost, which is measured over the whole workload; a search, which has found
 * a short run already; and a hang or a flood, each repetition of which would take long.
 */
function runBudget({ failure: { property, cause }, cluster }: FailedRun): number {
  if (property === 'cost' || property === 'flood' || cluster.states > 0) return 0;
  if (!(cause instanceof ProgramError)) return RUNS_MAX;
  return ['spawn', 'timeout', 'nondeterministic'].includes(cause.code) ? 0 : RUNS_MAX_AFTER_PROGRAM_ERROR;
}

function partsOf({ cluster, endMs }: FailedRun): { readonly started: string[]; readonly unstarted: string[] } {
  const { started = [], unstarted = [] } = Object.groupBy(cluster.optionalParts.startTimes, ([, atMs]) =>
    atMs !== null && atMs <= endMs ? 'started' : 'unstarted',
  );
  return { started: started.map(([id]) => id), unstarted: unstarted.map(([id]) => id) };
}

function sizeOf(run: FailedRun): number {
  return partsOf(run).started.length + run.cluster.simulation.mishaps.length;
}
