import assert from 'node:assert/strict';
import { test } from 'node:test';
import { open } from '../../exports/coterie.ts';
import { op } from '../client/kv/operations.ts';
import { visitor } from './console.fixture.ts';

test("a namespace's lease page finds a leased key that follows 10,000 keys without a lease", async () => {
  await using store = await open(':memory:');
  const get = visitor(() => store.namespace('tenant/'));
  for (let batch = 0; batch < 101; batch += 1)
    await store.commit({ success: Array.from({ length: 100 }, (_, at) => op.put(`tenant/a/${batch}/${at}`, '')) });
  assert.match((await get('leases')).text, /No leases\./);
  await using lease = await store.lease(600);
  await store.put('tenant/session', '', { lease });
  assert.match((await get('leases')).text, /session/);
});

test('a search for a job continues past 200 queues', async () => {
  await using store = await open(':memory:');
  const get = visitor(() => store);
  await Promise.all(Array.from({ length: 250 }, (_, at) => store.queue(`a${at}`).add(1)));
  await store.queue('last').add('wanted value', { id: 'wanted' });
  assert.match((await get('job?id=wanted')).text, /wanted value/);
  assert.match((await get('job?id=missing')).text, /No queue that you may read has a job with this id/);
});
