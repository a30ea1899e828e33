import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { open } from '../../../exports/coterie.ts';
import { calm } from '../calm.fixture.ts';

test('progress is reported at most once per interval, and not while the store is idle', async () => {
  await calm(async ({ store }) => {
    const stop = new AbortController();
    const revisions: number[] = [];
    const watching = (async () => {
      for await (const item of store.watch('quiet', { progressIntervalMs: 1_000, signal: stop.signal }))
        revisions.push(item.revision);
    })();
    let last = 0;
    for (let at = 0; at < 25; at += 1) {
      last = (await store.put('other', '')).revision;
      await store.clock.wait(100);
    }
    await store.clock.wait(10_000);
    stop.abort();
    await assert.rejects(watching, { name: 'AbortError' });
    assert.ok(revisions.length >= 3 && revisions.length <= 4, `${revisions}`);
    assert.equal(revisions.at(-1), last);
  });
});

test('a collection in a namespace yields progress, and resumes from it', async () => {
  await using store = await open(':memory:');
  const notes = store.namespace('tenant/').collection('notes/', z.number());
  await notes.put('a', 1);
  const { revision } = await store.put('other', '');
  const seen: unknown[] = [];
  let after = '';
  for await (const item of notes.watch({ initial: true, progressIntervalMs: 1 })) {
    seen.push(item.type === 'progress' ? item.revision : item.key);
    after = item.cursor;
    if (item.type === 'progress') break;
  }
  assert.deepEqual(seen, ['a', revision]);
  await store.compact(revision);
  await notes.put('b', 2);
  for await (const { key } of notes.watch({ after })) return assert.equal(key, 'b');
});

test('a watch that starts at a future revision reports no progress before it', async () => {
  await using store = await open(':memory:');
  const { revision } = await store.put('other', '');
  const items = store.watch('quiet', { revision: revision + 3, progressIntervalMs: 1 })[Symbol.asyncIterator]();
  const first = items.next();
  for (let at = 0; at < 3; at += 1) await store.clock.wait(5).then(() => store.put('other', ''));
  assert.equal((await first).value.revision, revision + 3);
  await items.return();
});

test('the interval must be a positive integer', async () => {
  await using store = await open(':memory:');
  for (const progressIntervalMs of [0, -1, '1m', true, null])
    assert.throws(() => store.watch('k', { progressIntervalMs }), { code: 'invalidArgument' });
});
