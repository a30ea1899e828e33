import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { BucketContact, contactMemoryFor } from './bucket-contact.ts';

test("a bucket is silent three seconds after the first request, until it answers any of the process's stores", async (t) => {
  const waitAsync = t.mock.method(Atomics, 'waitAsync', () => ({ value: Promise.resolve('timed-out') }));
  const openStore = (url = 'http://bucket') => new BucketContact(contactMemoryFor(url));
  const isSilentAfterRequests = async (contact) => {
    contact.onRequest();
    contact.onRequest();
    await setImmediate();
    return contact.isSilent;
  };
  assert.equal(await isSilentAfterRequests(openStore()), true);
  assert.deepEqual(
    waitAsync.mock.calls.map((call) => call.arguments[3]),
    [3_000],
  );

  const second = openStore();
  assert.equal(second.isSilent, false);
  assert.equal(await isSilentAfterRequests(second), true);
  second.onResponse();
  assert.equal(second.isSilent, false);
  assert.equal(await isSilentAfterRequests(openStore()), false);
  assert.equal(await isSilentAfterRequests(openStore('http://other')), true);
});
