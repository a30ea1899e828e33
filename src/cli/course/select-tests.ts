/** Selects the graded tests or ungraded "first step" exercises that a command line names. */
import { findTest, firstStepsOf } from '../../lab/course/first-steps.ts';
import type { Lab, LabTest } from '../../lab/course/lab.ts';
import { splitList } from '../../runtimes/host/net/endpoint.ts';
import type { Arguments } from '../arguments.ts';
import { UsageError } from '../command.ts';
import { didYouMean } from '../output/did-you-mean.ts';

interface Selection {
  readonly tests: readonly LabTest[];
  readonly areFirstSteps: boolean;
}

/** Reads `--only` and `--first-steps`. First steps never run together with tests, so that they cannot affect a grade. */
export function selectTests(lab: Lab, given: Arguments): Selection {
  const only = given.text('only');
  const wanted = only === undefined ? null : splitList(only);
  for (const name of wanted?.length === 0 ? [only ?? ''] : (wanted ?? [])) requireTest(lab, name);
  const isIn = (tests: readonly LabTest[], name: string): boolean => tests.some((test) => test.name === name);
  const areFirstSteps = given.has('first-steps') || wanted?.some((name) => !isIn(lab.tests, name)) === true;
  const all = areFirstSteps ? firstStepsOf(lab) : lab.tests;
  if (all.length === 0) throw new UsageError(`the lab ${lab.name} has no first steps: remove --first-steps`);
  const other = wanted?.find((name) => !isIn(all, name));
  if (other !== undefined)
    throw new UsageError(`'${other}' is a test, which cannot run together with first steps: run it separately`);
  if (areFirstSteps && given.has('gradescope')) throw new UsageError('first steps earn no points: remove --gradescope');
  return { tests: all.filter(({ name }) => wanted?.includes(name) ?? true), areFirstSteps };
}

/** Returns the test or first step with this name. */
export function requireTest(lab: Lab, name: string): LabTest {
  const test = findTest(lab, name);
  if (test !== undefined) return test;
  const names = [...lab.tests, ...firstStepsOf(lab)].map((each) => each.name);
  const hint = didYouMean(name, names) ?? `expected one of ${names.join(', ')}`;
  throw new UsageError(`the lab ${lab.name} has no test '${name}': ${hint}`);
}
