import type { Branches } from '../runs/branches.ts';

/**
 * An estimate of the failure probability at step `at`: of `runs` random continuations, `failures` violated a property.
 */
export interface OddsAt {
  readonly at: number;
  readonly failures: number;
  readonly runs: number;
}

const RUNS = 50;
const MOMENTS = 16;
const STEPS_MAX = 200;

/**
 * Estimates the probability of a violation at steps up to `end`, by sampling random continuations from each. The step
 * at which the probability jumps is the likely cause. Samples both ends first, then evenly spaced steps, and then
 * bisects the largest jump down to a single step.
 */
export function* oddsUpTo(run: Branches, end: number): Generator<OddsAt, void, void> {
  const steps = Math.min(STEPS_MAX, 40 + 2 * end);
  const known = new Map<number, OddsAt>();
  const sample = (at: number): OddsAt => {
    run.goTo(at);
    let failures = 0;
    for (let seed = 0; seed < RUNS; seed += 1) if (run.randomRunFails(steps, `${at}/${seed}`)) failures += 1;
    const odds = { at, failures, runs: RUNS };
    known.set(at, odds);
    return odds;
  };
  const last = sample(end);
  yield last;
  if (end === 0) return;
  const first = sample(0);
  yield first;
  if (first.failures >= last.failures) return; // the probability did not increase
  const apart = Math.max(1, Math.ceil(end / MOMENTS));
  for (let at = end - apart; at > 0; at -= apart) yield sample(at);
  for (let jump = findLargestJump(known); jump !== null && jump.to - jump.from > 1; jump = findLargestJump(known)) {
    yield sample(Math.floor((jump.from + jump.to) / 2));
  }
}

/** Returns the adjacent sampled steps between which the failure count increases most, or null if it never increases. */
export function findLargestJump(
  known: ReadonlyMap<number, OddsAt>,
): { readonly from: number; readonly to: number } | null {
  const all = [...known.values()].sort((a, b) => a.at - b.at);
  let most = 0;
  let jump = null;
  for (const [index, { at, failures }] of all.entries()) {
    const before = all[index - 1];
    if (before === undefined || failures - before.failures <= most) continue;
    most = failures - before.failures;
    jump = { from: before.at, to: at };
  }
  return jump;
}
