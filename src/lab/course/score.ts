import type { TestResult } from './grade.ts';
import type { Lab, LabTest } from './lab.ts';

export interface Score {
  /** The grade: `earned`, or the lab's `safetyCap` if that is lower and a test in `unsafe` has failed. */
  readonly points: number;
  /** The points of the tests that passed. */
  readonly earned: number;
  /** The points of all tests that were run. */
  readonly possible: number;
  /** The names of the tests that failed with a safety property. */
  readonly unsafe: readonly string[];
}

export function totalPoints(tests: readonly LabTest[]): number {
  return tests.reduce((sum, { points }) => sum + points, 0);
}

export function scoreOf({ safetyCap, safetyProperties = [] }: Lab, results: readonly TestResult[]): Score {
  const safety = ['linearizability', ...safetyProperties];
  const earned = totalPoints(results.filter(({ failure }) => failure === null).map(({ test }) => test));
  const unsafe = results.flatMap(({ test, failure }) =>
    failure && safety.includes(failure.property) ? test.name : [],
  );
  const points = unsafe.length > 0 && safetyCap !== undefined ? Math.min(earned, safetyCap) : earned;
  return { points, earned, possible: totalPoints(results.map(({ test }) => test)), unsafe };
}
