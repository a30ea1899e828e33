/** The suites run a sample of seeds and cases. `npm run hunt` runs all, in each test file that imports this module. */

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
