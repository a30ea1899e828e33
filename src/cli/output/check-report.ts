import { printable } from '../../kernel/text/printable.ts';
import { counted, grouped } from '../../runtimes/check/counted.ts';
import { describedStart, describedStep, describedSteps, describeResult } from '../../runtimes/check/describe.ts';
import { lastState, type Model } from '../../runtimes/check/model.ts';
import type { Options } from '../../runtimes/check/options.ts';
import type { Result, Violation } from '../../runtimes/check/result.ts';
import { displayPath } from './thrown.ts';

export interface SearchReport<S, A> {
  readonly file: string;
  readonly model: Model<S, A>;
  readonly result: Result<S, A>;
  readonly seconds: number;
  readonly options: Pick<Options<S, A>, 'limits' | 'from'>;
  /** Description of the restrictions that a catalogue protocol puts on its search. */
  readonly restrictions?: string;
}

export function describeSearch<S, A>(report: SearchReport<S, A>): string {
  const { file, model, result, seconds } = report;
  const lines = describeResult(model, result, displayPath).split('\n');
  const verdictLength = result.scope?.faultsLeftOut === undefined ? 1 : 2;
  const found = lines.toSpliced(verdictLength, 0, ...describeLimits(report)).join('\n');
  return `${printable(file)}: ${found}\n\n${describeEffort(result, seconds)}${describeOutcomes(result)}\n`;
}

/** Lists the additional instances of a catalogue protocol that passed. Checking one by name prints its bounds. */
export function describeFurtherChecks<S, A>(reports: readonly SearchReport<S, A>[]): string {
  const lines = reports.map(({ file, result: { verdict, states } }) => {
    return `  ${file}: holds${verdict === 'holds' ? '' : ' within its bounds'}, ${counted(states, 'state')}\n`;
  });
  return lines.length === 0
    ? ''
    : `\nFurther instances (check one by name to see its faults and bounds):\n${lines.join('')}`;
}

/** Returns the caveats of a verdict, other than the faults and bounds that `describeResult` prints. */
function describeLimits<S, A>({ model, result, restrictions, options: { from } }: SearchReport<S, A>): string[] {
  if (result.verdict === 'violated') return [];
  if (model.scope === undefined)
    return ["No faults were added: the only faults and bounds are those in the model's own actions."];
  const limits = restrictions === undefined ? [] : [`Restricted at this size: ${restrictions}`];
  if (from !== undefined)
    limits.push(`Only runs that start with ${counted(from.steps.length, 'step')} of the trace were explored.`);
  return limits;
}

function describeEffort({ states, bytes, collisionProbability }: Result<unknown, unknown>, seconds: number): string {
  const rate = states / Math.max(seconds, 0.001);
  const memory = `${(bytes / 2 ** 20).toFixed(1)} MiB of fingerprints`;
  return `${seconds.toFixed(1)} s, ${grouped(rate)} states/s, ${memory}; ${describeCollisionRisk(collisionProbability)}.`;
}

/** Describes the risk that two states had the same 64-bit fingerprint, in which case one of them was not explored. */
function describeCollisionRisk(probability: number): string {
  if (probability < 1e-9) return 'the probability of a missed state (hash collision) is under one in a billion';
  return `the probability of a missed state (hash collision) is one in ${grouped(1 / probability)}`;
}

function describeOutcomes({ outcomes }: Result<unknown, unknown>): string {
  const lines = Object.entries(outcomes).map(([name, values]) => {
    const each = [...values].map(
      ([value, { steps }]) => `\n  ${printable(value)} (first after ${counted(steps.length, 'step')})`,
    );
    return `\n\nat the end of all runs, '${printable(name)}' is${each.length === 0 ? ' never seen' : `:${each.join('')}`}`;
  });
  return lines.join('');
}

/** Returns the result as plain data, for `--json`. */
export function toReport<S, A>(report: SearchReport<S, A>): Record<string, unknown> {
  const { file, model, result, seconds, options, restrictions } = report;
  const { violations, goals, outcomes, scope, ...counts } = result;
  const { faultsTried = {}, faultsNotTried = [], faultsLeftOut = [], bounds = {} } = scope ?? {};
  return {
    file,
    ...counts,
    faultsTried,
    faultsNotTried,
    faultsLeftOut,
    bounds: { ...bounds, ...options.limits, ...(options.from && { fromStep: options.from.steps.length }) },
    ...(restrictions !== undefined && { restrictions }),
    seconds,
    violations: violations.map((violation) => violationToJson(model, violation)),
    goals: Object.fromEntries(
      Object.entries(goals).map(([name, run]) => [name, run === null ? null : run.steps.length]),
    ),
    outcomes: Object.fromEntries(Object.entries(outcomes).map(([name, values]) => [name, [...values.keys()]])),
  };
}

function violationToJson<S, A>(model: Model<S, A>, violation: Violation<S, A>): Record<string, unknown> {
  if (violation.type === 'goal') return violation;
  const { run, ...found } = violation;
  const described = { start: describedStart(model, run.start), steps: describedSteps(model, run.start, run.steps) };
  switch (found.type) {
    case 'eventually':
      return { ...found, ...described, cycle: describedSteps(model, lastState(run), found.cycle) };
    case 'error': {
      const { type, reason, attempted } = found;
      const frames = found.frames.map((frame) => ({ ...frame, file: displayPath(frame.file) }));
      const last = attempted === null ? [] : [describedStep(model, lastState(run), attempted, null)];
      return { type, reason, frames, ...described, steps: [...described.steps, ...last] };
    }
    case 'invariant':
    case 'step':
      return { ...found, ...described };
    default:
      return found satisfies never;
  }
}
