import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { z } from 'zod';
import { open } from '../../../exports/coterie.ts';

const store = await open(':memory:');
after(() => store.close());

test('errors give advice for z.date(), for keysOnly, and for a lock passed instead of lock.holds', async () => {
  for (const [schema, value] of [
    [z.date('when?'), new Date()],
    [z.date(), '2026-01-01'],
  ])
    await assert.rejects(store.collection('dates/', schema).put('a', value), {
      code: 'invalidValue',
      message: /z\.coerce\.date/,
    });
  await assert.rejects(Array.fromAsync(store.collection('dates/', z.any()).list({ keysOnly: true })), /store\.range/);
  await using lock = await store.lock('lock');
  for (const condition of [lock, null, false])
    await assert.rejects(
      store.transact(() => {}, { if: condition }),
      /lock\.holds/,
    );
});
