import assert from 'node:assert/strict';
import { test } from 'node:test';
import { open } from '../../../../exports/coterie.ts';

test('reads without tx count towards the limit of a commit, and have no limit if nothing is written', async () => {
  await using store = await open(':memory:');
  const keys = { prefix: 'k/' };
  for (const part of [0, 1, 2, 3, 4, 5])
    await store.transact((tx) => {
      for (let at = 0; at < 15_000; at += 1) tx.put(`k/${part}/${at}`, '');
    });
  const saveCount = (options) => store.transact(async (tx) => tx.put('n', String(await store.count(keys, options))));
  await assert.rejects(saveCount({}), { message: /Reads without tx count too.*consistency/ });
  await saveCount({ consistency: 'linearizable' });
  assert.equal(await store.transact(() => store.count(keys)), 90_000);
});
