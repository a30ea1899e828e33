// Needs its own process: it moves the clock forward.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { open } from '../../exports/coterie.ts';
import { LONG_TIMEOUT } from '../server/served.fixture.ts';
import { skipTime, withSlowLookups } from '../server/slow-lookups.fixture.ts';

const KEYS = Array.from({ length: 500 }, (_, at) => `k/${at}`);
const LOOKUPS_PER_TURN_MAX = 64;

async function openFilled(t, options = LONG_TIMEOUT) {
  const store = await open(temporaryDirectory(t), options);
  await Promise.all(KEYS.map((key) => store.put(key, 'old')));
  return store;
}

const CALLS = {
  gets: (store, key) => store.get(key),
  'stale gets': (store, key) => store.get(key, { consistency: 'stale' }),
  ranges: (store, key) => Array.fromAsync(store.range({ prefix: key }, { limit: 5 })),
  transactions: (store, key) => store.transact(async (tx) => tx.put(key, `${(await tx.get(key))?.valueText}!`)),
  puts: (store, key) => store.put(key, 'new'),
  deletes: (store, key) => store.delete(key),
  'deletes of absent keys': (store, key) => store.delete(`${key}/absent`),
};

for (const [name, call] of Object.entries(CALLS)) {
  test(`a burst of ${name} is spread over many turns of the event loop`, async (t) => {
    await using store = await openFilled(t);
    const burst = () => Promise.all(KEYS.map((key) => call(store, key)));
    const { worstTurn } = await withSlowLookups(t, burst);
    assert(worstTurn <= LOOKUPS_PER_TURN_MAX, `${worstTurn} lookups in one turn`);
  });
}

test('a burst of lookups in a collection is spread over many turns of the event loop', async (t) => {
  await using store = await open(temporaryDirectory(t), LONG_TIMEOUT);
  const users = store.collection('users/', z.object({ email: z.string() }), {
    indexes: { email: { fields: ['email'], unique: true } },
  });
  const emails = KEYS.slice(0, 200);
  await Promise.all(emails.map((email) => users.put(email.slice(2), { email })));
  const { worstTurn } = await withSlowLookups(t, () => Promise.all(emails.map((e) => users.index('email').get(e))));
  assert(worstTurn <= LOOKUPS_PER_TURN_MAX, `${worstTurn} lookups in one turn`);
});

/** After a pause the leader lease has lapsed, so the first reads wait for a heartbeat, and become ready together. */
for (const [state, pauseMs] of Object.entries({ busy: 0, idle: 2_000 })) {
  test(`gets and deletes keep their order in a burst on a store that was ${state}`, async (t) => {
    await using store = await openFilled(t);
    skipTime(pauseMs);
    await withSlowLookups(t, async () => {
      const before = KEYS.map((key) => store.get(key));
      const deletes = KEYS.toReversed().map((key) => store.delete(key));
      const after = deletes.map((deleted, at) => deleted.then(() => store.get(KEYS.at(-1 - at) ?? '')));
      assert.deepEqual(new Set((await Promise.all(before)).map((kv) => kv?.valueText)), new Set(['old']));
      assert.deepEqual(new Set(await Promise.all(after)), new Set([null]));
    });
  });

  test(`each get in a slow burst is executed once and does not time out, on a store that was ${state}`, async (t) => {
    await using store = await openFilled(t);
    skipTime(pauseMs);
    const burst = () => Promise.all(KEYS.map((key) => store.get(key)));
    const { total, worstTurn } = await withSlowLookups(t, burst, 200);
    assert.equal(total, KEYS.length);
    assert(worstTurn <= LOOKUPS_PER_TURN_MAX, `${worstTurn} lookups in one turn`);
  });
}

test('writes are executed in the order of their calls', async (t) => {
  await using store = await openFilled(t);
  await withSlowLookups(t, async () => {
    const calls = KEYS.map((key) => [store.get(key), store.put(key, 'new')] as const);
    const revisions = (await Promise.all(calls.map(([, put]) => put))).map(({ revision }) => revision);
    assert.deepEqual(
      revisions,
      revisions.toSorted((a, b) => a - b),
    );
    for (const [get] of calls) assert.equal((await get)?.valueText, 'old');
  });
});

test('a get that is aborted while it waits reads nothing', async (t) => {
  await using store = await openFilled(t);
  const { total } = await withSlowLookups(t, async () => {
    const gets = KEYS.map((key) => {
      const cancel = new AbortController();
      const get = store.get(key, { signal: cancel.signal });
      cancel.abort();
      return assert.rejects(get, { name: 'AbortError' });
    });
    await Promise.all([...gets, store.get('k/0')]);
  });
  assert.equal(total, 1);
});

for (const name of ['puts', 'deletes', 'transactions'] as const) {
  test(`waiting for the disk does not time out a burst of ${name}`, async (t) => {
    // Executing one log slot must take less than a minute, or the session expires before the next slot.
    const [lookupMs, timeoutMs] = [40, 15_000];
    await using store = await openFilled(t, { timeoutMs });
    const burst = () => Promise.all(KEYS.map((key) => CALLS[name](store, key)));
    const { total } = await withSlowLookups(t, burst, lookupMs);
    assert(total * lookupMs > timeoutMs, 'the burst must take longer than the timeout');
  });
}
