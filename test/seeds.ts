/**
 * Returns how many seeds a randomized test runs: `usual` in its suite, and `wide` in `npm run hunt -- --wide`, which
 * runs every test file that calls this function. The variable SEEDS may also hold any other count.
 */
export function seedCount(usual: number, wide: number): number {
  const wanted = process.env['SEEDS'];
  if (wanted === undefined) return usual;
  if (wanted === 'wide') return wide;
  if (!/^[1-9]\d*$/.test(wanted))
    throw new RangeError(`SEEDS must be "wide" or a whole number above 0 (got "${wanted}")`);
  return Number(wanted);
}
