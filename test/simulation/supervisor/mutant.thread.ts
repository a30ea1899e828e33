/**
 * Worker thread that mutates one source file as it loads, and posts the first seed that then fails the expected check,
 * or null.
 */
import assert from 'node:assert/strict';
import { registerHooks } from 'node:module';
import { parentPort, workerData } from 'node:worker_threads';

const { file, change, caughtBy, seeds } = workerData;
const [from, to] = change;
let isChanged = false;

registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context);
    if (!url.endsWith(`/src/store/server/${file}`)) return loaded;
    const source = String(loaded.source);
    isChanged = source.includes(from);
    return { ...loaded, source: source.replace(from, to) };
  },
});
const { runSeed } = await import('./run.ts');
assert.ok(isChanged, `${file} must contain: ${from}`);

async function findFailingSeed(): Promise<number | null> {
  for (const seed of seeds) {
    const { violations } = await runSeed(seed);
    if (violations.some(({ check, excuse }) => check === caughtBy && excuse === null)) return seed;
  }
  return null;
}

parentPort.postMessage(await findFailingSeed());
