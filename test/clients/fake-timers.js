// Uses an in-memory store under fake timers: node fake-timers.js <sinon|node:test> <before import|before open|after open>
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mock } from 'node:test';
import sinon from '@sinonjs/fake-timers';

const [library, moment] = process.argv.slice(2);
const realSetImmediate = setImmediate;
const settle = () => new Promise((resolve) => realSetImmediate(resolve));
const NOW = Date.parse('2030-01-01T00:00:30Z');

function install() {
  if (library === 'sinon') {
    const clock = sinon.install({ now: NOW, toNotFake: ['nextTick', 'queueMicrotask'] });
    return { tick: (ms) => clock.tick(ms), restore: () => clock.uninstall() };
  }
  mock.timers.enable({ now: NOW });
  return {
    tick: (ms) => mock.timers.tick(ms),
    restore: () => mock.timers.reset(),
  };
}

let fake = moment === 'before import' ? install() : null;
const { open } = await import('../../src/exports/coterie.ts');
if (moment === 'before open') fake = install();
const store = await open(':memory:');
fake ??= install();

async function advance(ms, stepMs = 100) {
  await settle();
  for (let passedMs = 0; passedMs < ms; passedMs += stepMs) {
    fake.tick(stepMs);
    await settle();
  }
}

// Calls are answered while time stands still.
await store.put('key', 'value');
assert.equal((await store.get('key')).valueText, 'value');
await store.lock('lock', async () => {});
await Promise.all(Array.from({ length: 3_000 }, (_, index) => store.put(`many/${index}`, 'x'.repeat(1_000))));
assert.equal((await Array.fromAsync(store.range({ prefix: 'many/' }))).length, 3_000);
for await (const change of store.watch('key', { revision: 1 })) if (change.type === 'put') break;
await store.status();

const runs = { job: 0, cron: 0 };
const queue = store.queue('queue');
const worker = queue.work(async () => void runs.job++);
const cron = await store.cron('cron', '* * * * *', async () => void runs.cron++);
await queue.add('delayed', { delayMs: 60_000 });
const [kept, expiring] = [await store.lease(10), await store.lease(40, { keepAlive: false })];
await store.put('kept', '', { lease: kept });
await store.put('expiring', '', { lease: expiring });
const state = async () => ({ ...runs, kept: await store.count('kept'), expiring: await store.count('expiring') });

await advance(29_000);
assert.deepEqual(await state(), { job: 0, cron: 0, kept: 1, expiring: 1 });
await advance(30_000);
assert.deepEqual(await state(), { job: 0, cron: 1, kept: 1, expiring: 0 });
await advance(2_000);
assert.deepEqual(await state(), { job: 1, cron: 1, kept: 1, expiring: 0 });

// No lease can be renewed during one synchronous jump, so the worker has to take a new one.
await cron.close();
await queue.add('delayed', { delayMs: 60_000 });
await advance(65_000, 65_000);
assert.deepEqual(await state(), { job: 2, cron: 1, kept: 0, expiring: 0 });

const directory = mkdtempSync(join(tmpdir(), 'coterie-fake-timers-'));
try {
  await using durable = await open(directory);
  await durable.put('large', 'x'.repeat(500_000));
} finally {
  rmSync(directory, { recursive: true });
}

// A timer that was set in fake time fires in real time, once that is back.
const waited = store.clock.wait(20);
fake.restore();
await waited;
await worker.close();
await store.close();
console.log('passed');
