import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { open } from '../../../exports/coterie.ts';
import { take } from '../../client/kv/take.fixture.ts';

const Count = z.object({ count: z.number().default(0) });

test("a collection watch resumes from any entry's cursor, also across skipped entries", async () => {
  await using store = await open(':memory:');
  const tenant = store.namespace('t/');
  const counts = tenant.collection('counts/', Count);
  const write = (values) =>
    tenant.transact((tx) => {
      for (const [key, value] of Object.entries(values)) tx.put(`counts/${key}`, value);
    });
  const next = async (after) => (await take(counts.watch({ after, initial: true, onInvalid() {} }), 1))[0];
  await write({ a: '{}', b: 'invalid', c: '{}' });
  const seen = [await next(undefined)];
  await write({ d: 'invalid', e: '{}', f: '{}' });
  await tenant.delete({ from: 'counts/e' });
  while (seen.length < 6) seen.push(await next(seen.at(-1).cursor));
  assert.equal(seen.map(({ key, revision }) => key + revision).join(), 'a2,c2,e3,f3,e4,f4');
  assert.deepEqual(seen[0], { key: 'a', value: { count: 0 }, revision: 2, cursor: seen[0].cursor });
  assert.deepEqual(seen[5], { key: 'f', value: null, revision: 4, cursor: seen[5].cursor });
  await assert.rejects(take(counts.watch({ prefix: 'a', after: seen[0].cursor }), 1), { code: 'invalidArgument' });
});

test("a change's previous is the parsed old entry, or null if it was absent or invalid", async () => {
  await using store = await open(':memory:');
  for (const value of ['{}', '{"count":1}', '{"count":"x"}', '{"count":2}', 'text', '{"count":3}'])
    await store.put('counts/a', value);
  await store.delete('counts/a');
  const invalid = [];
  const onInvalid = (_, { revision }) => invalid.push(revision);
  const changes = await take(store.collection('counts/', Count).watch({ revision: 1, previous: true, onInvalid }), 5);
  const entry = (count, revision) => ({ key: 'a', value: { count }, revision });
  assert.deepEqual(
    changes.map(({ previous }) => previous),
    [null, entry(0, 2), null, null, entry(3, 7)],
  );
  assert.deepEqual(invalid, [4, 6]);
});
