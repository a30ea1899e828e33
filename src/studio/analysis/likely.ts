import { assert } from '../../kernel/assert.ts';
import { positionAfterStep, stepNumberAt } from '../../lab/scenarios/step-numbers.ts';
import type { Branches } from '../runs/branches.ts';

/** An estimate of the failure probability after a step: of `runs` random continuations, `failures` violated a property. */
export interface OddsAt {
  readonly step: number;
  /** The position at the end of `step`. */
  readonly at: number;
  readonly failures: number;
  readonly runs: number;
  /** The step by which a continuation had to fail, or null if it could take its time. */
  readonly byStep: number | null;
}

const RUNS = 50;
const MOMENTS = 16;
const STEPS_MAX = 200;
/** A smaller increase in the number of failures may be chance. */
const JUMP_MIN = 5;

/**
 * Estimates the probability of a violation at steps up to the position `end`, by sampling random continuations from
 * each. The step at which the probability jumps is the likely cause. Samples both ends first, then evenly spaced steps,
 * and then bisects the largest jump down to a single step.
 */
export function* oddsUpTo(run: Branches, end: number): Generator<OddsAt, void, void> {
  const { trace } = run.branch;
  const [firstStep, lastStep] = [stepNumberAt(trace, 0), stepNumberAt(trace, end)];
  const length = lastStep - firstStep;
  const sample = (step: number, byStep: number | null): OddsAt => {
    const at = positionAfterStep(trace, step);
    assert(at !== null, `the run has no step ${step}`);
    run.goTo(at);
    const steps = Math.min(STEPS_MAX, byStep === null ? 40 + 2 * length : byStep - step);
    let failures = 0;
    for (let seed = 0; seed < RUNS; seed += 1) if (run.randomRunFails(steps, `${at}/${seed}`)) failures += 1;
    return { step, at, failures, runs: RUNS, byStep };
  };
  // If nearly every run fails sooner or later, no step can make that more likely. Then only runs that fail about as
  // early as this one count.
  const start = sample(firstStep, null);
  const byStep = start.failures > RUNS - 2 * JUMP_MIN ? lastStep + 1 + Math.ceil(length / 4) : null;
  const known = [byStep === null ? start : sample(firstStep, byStep)];
  yield* known;
  const add = (step: number): OddsAt => {
    const odds = sample(step, byStep);
    known.push(odds);
    return odds;
  };
  if (length === 0) return;
  yield add(lastStep);
  if (findLargestJump(known) === null) return;
  const apart = Math.ceil(length / MOMENTS);
  for (let step = lastStep - apart; step > firstStep; step -= apart) yield add(step);
  for (let jump = findLargestJump(known); jump && jump.to.step - jump.from.step > 1; jump = findLargestJump(known))
    yield add(Math.floor((jump.from.step + jump.to.step) / 2));
}

/**
 * Returns the adjacent sampled steps between which the failure count increases most, or null if it is about as high at
 * the first step as at the last.
 */
export function findLargestJump(known: readonly OddsAt[]): { readonly from: OddsAt; readonly to: OddsAt } | null {
  const all = known.toSorted((a, b) => a.at - b.at);
  if ((all.at(-1)?.failures ?? 0) - (all[0]?.failures ?? 0) < JUMP_MIN) return null;
  let most = 0;
  let jump = null;
  for (const [index, to] of all.entries()) {
    const from = all[index - 1];
    if (from === undefined || to.failures - from.failures <= most) continue;
    most = to.failures - from.failures;
    jump = { from, to };
  }
  return jump;
}

/** @param isBeforeViolation  whether the step after the last sampled one violates a property */
export function describeOdds(known: readonly OddsAt[], isBeforeViolation: boolean): string {
  const all = known.toSorted((a, b) => a.at - b.at);
  const jump = findLargestJump(all);
  const { from, to } = jump ?? { from: all[0], to: all.at(-1) };
  assert(from !== undefined && to !== undefined, 'the start of the run must have been sampled');
  const stepOf = (step: number): string => `step ${step.toLocaleString('en')}`;
  const shareOf = ({ failures, runs }: OddsAt): string => `${Math.round((100 * failures) / runs)} %`;
  const fail = `${shareOf(from)} of random runs fail${to.byStep === null ? '' : ` by ${stepOf(to.byStep)}`}`;
  if (jump !== null)
    return `Step ${to.step.toLocaleString('en')} is the likely cause: ${fail} before it, and ${shareOf(to)} after it.`;
  const noJump = `No step up to ${stepOf(to.step)} makes a violation more likely: ${fail} from the start, and ${shareOf(to)} from there.`;
  if (!isBeforeViolation) return noJump;
  return to.failures < JUMP_MIN
    ? `${noJump} The cause is ${stepOf(to.step + 1)} itself.`
    : `${noJump} This bug needs no rare order of events.`;
}
