/**
 * The test suites run a sample of seeds and cases. `npm run hunt` runs all of them, in each test file that imports this
 * module. It only adds seeds and larger matrices: every test runs in CI in some form.
 */
import assert from 'node:assert/strict';

export const IS_WIDE: boolean = process.env['SEEDS'] === 'wide';

/** Returns how many seeds a randomized test runs. The variable SEEDS may also hold any other count. */
export function seedCount(usual: number, wide: number): number {
  const wanted = process.env['SEEDS'];
  if (wanted === undefined) return usual;
  if (IS_WIDE) return wide;
  if (!/^[1-9]\d*$/.test(wanted))
    throw new RangeError(`SEEDS must be "wide" or a whole number above 0 (got "${wanted}")`);
  return Number(wanted);
}

/** Returns all cases under `npm run hunt`, and otherwise those that `isUsual` accepts. */
export function sample<T>(cases: Iterable<T>, isUsual: (each: T, index: number) => boolean): T[] {
  const chosen = [...cases].filter((each, index) => IS_WIDE || isUsual(each, index));
  assert(chosen.length > 0, 'a sample must have at least one case');
  return chosen;
}

/** Samples similar cases by taking every `step`th one, starting with the first. */
export function everyNth<T>(step: number, cases: Iterable<T>): T[] {
  return sample(cases, (_, index) => index % step === 0);
}
