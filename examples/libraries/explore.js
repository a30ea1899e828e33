import { simulate } from 'coterie/testing';

/**
 * Runs a test with each of SEEDS seeds (default: 100) and prints each outcome, where `simulate` would stop at the first
 * failure. With SEED, runs only that seed, and prints the full report of its failure.
 */
export async function explore(options, test) {
  const { SEED, SEEDS = 100 } = process.env;
  if (SEED !== undefined) return simulate({ ...options, members: 0, seed: Number(SEED) }, test);
  for (let seed = 1; seed <= Number(SEEDS); seed += 1) {
    const outcome = await simulate({ ...options, members: 0, seed, shrink: false }, test).then(
      () => 'passed',
      (error) => (error.cause ?? error).message.split('\n')[0],
    );
    console.log(`seed ${seed}: ${outcome}`);
  }
}
