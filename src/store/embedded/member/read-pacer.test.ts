import assert from 'node:assert/strict';
import { stat } from 'node:fs/promises';
import { test } from 'node:test';
import { z } from 'zod';
import { open } from '../open.ts';
import { CONSECUTIVE_READS_MIN } from './read-pacer.ts';

const realSetImmediate = setImmediate;

/** Makes every read seem to take a millisecond. */
async function openSlowStore(t) {
  let seconds = 0;
  t.mock.method(process, 'uptime', () => {
    seconds += 0.001;
    return seconds;
  });
  const store = await open(':memory:');
  const users = store.collection('users/', z.object({ email: z.string() }), {
    indexes: { email: { fields: ['email'], unique: true } },
  });
  await users.put('ada', { email: 'a' });
  return { store, users, [Symbol.asyncDispose]: () => store.close() };
}

/** Returns how many calls finish before the next turn of the event loop, up to `callsMax`. */
async function callsInOneTurn(call, callsMax) {
  let hasTurned = false;
  realSetImmediate(() => {
    hasTurned = true;
  });
  let calls = 0;
  for (; calls < callsMax && !hasTurned; calls += 1) await call();
  return calls;
}

const READS = {
  gets: ({ store }) => store.get('key'),
  'stale gets': ({ store }) => store.get('key', { consistency: 'stale' }),
  'refused gets': ({ store }) => assert.rejects(store.get('key', { revision: 1e9 }), { code: 'futureRevision' }),
  'gets in new namespaces': ({ store }) => store.namespace('tenant/').get('key'),
  'concurrent gets': ({ store }) => Promise.all([store.get('a'), store.get('b')]),
  lookups: ({ users }) => users.index('email').get('a'),
  pages: ({ users }) => users.page(),
  'read-only transactions': ({ store }) => store.transact((tx) => tx.get('key')),
  'lease queries': ({ store }) => store.secondsLeft(1n),
  statuses: ({ store }) => store.status(),
};

for (const [name, read] of Object.entries(READS)) {
  test(`a loop of ${name} yields to the event loop every few milliseconds`, async (t) => {
    await using opened = await openSlowStore(t);
    for (let turn = 0; turn < 3; turn += 1) assert((await callsInOneTurn(() => read(opened), 100)) < 12);
  });

  test(`under fake timers, a loop of ${name} lets I/O complete`, async (t) => {
    t.mock.timers.enable();
    await using opened = await openSlowStore(t);
    assert((await callsInOneTurn(() => read(opened), 1_000)) < 2 * CONSECUTIVE_READS_MIN);
    let isDone = false;
    void stat('.').then(() => {
      isDone = true;
    });
    while (!isDone) await read(opened);
  });
}

test('under fake timers, slow reads do not yield to the event loop if they are concurrent, or alternate with writes or ticks', async (t) => {
  t.mock.timers.enable();
  await using opened = await openSlowStore(t);
  const { store } = opened;
  const calls = 2 * CONSECUTIVE_READS_MIN;
  assert.equal(await callsInOneTurn(() => store.get('key').then(() => store.put('key', '')), calls), calls);
  assert.equal(await callsInOneTurn(() => store.get('key').then(() => t.mock.timers.tick(1)), calls), calls);
  assert.equal(await callsInOneTurn(() => Promise.all(Array.from({ length: calls }, () => store.get('key'))), 3), 3);
});

test('with fake timers but a real setImmediate, a read loop yields to the event loop unless it advances the timers', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  await using opened = await openSlowStore(t);
  const read = () => opened.store.get('key');
  const calls = 2 * CONSECUTIVE_READS_MIN;
  assert.equal(await callsInOneTurn(() => read().then(() => t.mock.timers.tick(1)), calls), calls);
  assert((await callsInOneTurn(read, 1_000)) < calls);
});
