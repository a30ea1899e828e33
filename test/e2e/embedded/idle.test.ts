import assert from 'node:assert/strict';
import { test } from 'node:test';
import { open } from '../../../src/exports/coterie.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { trackTimers } from './timers.ts';

test('with the default retention, an idle store with fewer than 10,000 revisions runs no timer', async (t) => {
  const untilIdle = trackTimers(t);
  await using store = await open(temporaryDirectory(t));
  for (const value of 'abc') await store.put('key', value);
  await untilIdle();
});

test('an idle embedded store does not poll, and still compacts after later writes', async (t) => {
  const directory = temporaryDirectory(t);
  const untilIdle = trackTimers(t);
  await using store = await open(directory, { keepHistory: { revisions: 10 } });
  await store.put('key', 'first');
  await untilIdle();
  assert.equal(await store.count({ prefix: 'key' }), 1);
  await Promise.all(Array.from({ length: 50 }, () => store.put('key', 'later')));
  await until(
    async () => (await store.status()).compactRevision > 1 || undefined,
    () => 'history was not compacted',
  );
});
