/** Runs consecutive seeds, and prints the bytes in use after each given seed. Needs `--expose-gc`. */
import { setImmediate } from 'node:timers/promises';
import { simulate } from 'coterie/testing';
import { callCounter, SHORT } from './call-counter.js';

let seed = 1;
for (const last of process.argv.slice(2).map(Number)) {
  await simulate({ ...SHORT, seed, seeds: last - seed + 1 }, callCounter);
  seed = last + 1;
  // Finalizers run between two collections, and release more.
  for (let left = 3; left > 0; left -= 1) await setImmediate(globalThis.gc());
  const { heapUsed, external } = process.memoryUsage();
  console.log(heapUsed + external);
}
