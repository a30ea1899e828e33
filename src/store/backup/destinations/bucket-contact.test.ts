import assert from 'node:assert/strict';
import dns from 'node:dns';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { BucketGateway } from '../../../../test/support/servers/bucket-gateway.ts';
import { BucketClient } from './bucket-client.ts';
import { BucketContact, contactMemoryFor } from './bucket-contact.ts';

test('a bucket counts as unresponsive three seconds after the first request, until any store in the process gets a response', async (t) => {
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

test('the three-second response timeout starts after the DNS lookup, or at once for an IP address', async (t) => {
  await using gateway = await BucketGateway.start(() => new Promise(() => {}));
  const waitAsync = t.mock.method(Atomics, 'waitAsync', () => ({ value: new Promise(() => {}) }));
  const lookup = t.mock.method(dns, 'lookup', () => {});
  const requests = new AbortController();
  t.after(() => requests.abort());
  const send = (endpoint) => {
    const credentials = { accessKeyId: 'id', secretAccessKey: 'secret' };
    const contact = contactMemoryFor(endpoint);
    const client = new BucketClient({ dialect: 's3', region: 'us-east-1', credentials, contact });
    const request = { method: 'GET', url: new URL(endpoint), headers: {}, body: undefined };
    client.send(request, requests.signal).catch(() => {});
  };

  send(gateway.endpoint.replace('127.0.0.1', 'bucket.test'));
  await setImmediate();
  assert.equal(waitAsync.mock.callCount(), 0);
  lookup.mock.calls[0].arguments[2](null, [{ address: '127.0.0.1', family: 4 }]);
  await setImmediate();
  assert.equal(waitAsync.mock.callCount(), 1);

  send(gateway.endpoint);
  assert.equal(waitAsync.mock.callCount(), 2);
});
