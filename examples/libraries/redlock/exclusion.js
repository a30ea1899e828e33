/**
 * Checks that two workers never work under the lock at the same time. The faults are those of the network only, because
 * the algorithm assumes that clocks are steady, that no holder pauses, and that a Redis which restarts keeps its keys.
 */
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { explore } from '../explore.js';

const SERVERS = ['redis-1', 'redis-2', 'redis-3'];
const WORKERS = ['alice', 'bob'];
const faultKinds = ['drops', 'duplicates', 'reordering', 'delays', 'partitions'];

await explore({ faultKinds }, async ({ start, healed, output }) => {
  for (const name of SERVERS) await start(name, new URL('redis-model.js', import.meta.url));
  const env = { REDIS_URLS: SERVERS.map((name) => `redis://${name}`).join(), METHOD: process.env.METHOD ?? 'using' };
  for (const name of WORKERS) await start(name, new URL('worker.js', import.meta.url), { env });
  await healed();
  await setTimeout(10_000);
  const steps = WORKERS.flatMap((worker) => output(worker).map((line) => ({ worker, ...line })))
    .filter(({ stream }) => stream === 'stdout')
    .sort((a, b) => a.atMs - b.atMs);
  assert.ok(steps.length > 0, 'nobody got the lock');
  for (const [index, { worker, text, atMs }] of steps.entries()) {
    const isExclusive = text === 'step 1' || steps[index - 1].worker === worker;
    assert.ok(isExclusive, `two workers hold the lock at ${Math.round(atMs)} ms`);
  }
});
