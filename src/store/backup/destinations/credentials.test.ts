// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { type TestContext, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { inspect } from 'node:util';
import { listen } from '../../../../test/support/ports.ts';
import { eventually } from '../../../../test/support/until.ts';
import { BackgroundDestination } from './background.ts';
import { bucketSettings, PATIENT } from './bucket.fixture.ts';
import { BucketDestination } from './bucket.ts';

const { signal } = new AbortController();
const HOUR_MS = 3_600_000;
const keys = (id: string, lifetimeMs?: number) => ({
  accessKeyId: id,
  secretAccessKey: 'hunter2',
  expiration: lifetimeMs === undefined ? undefined : new Date(Date.now() + lifetimeMs),
});

/**
 * Starts a mock bucket that answers each read with the access key used. It refuses access keys that start with `old`.
 */
async function bucketOf(t: TestContext, provide: (call: number) => unknown, Destination = BucketDestination) {
  const server = createServer(({ headers }, response) => {
    const [, id = ''] = /Credential=([^/]*)/.exec(headers.authorization ?? '') ?? [];
    if (id.startsWith('old')) response.writeHead(400).end('<Error><Code>ExpiredToken</Code></Error>');
    else response.end(id);
  });
  const endpoint = `http://127.0.0.1:${await listen(server, 0)}`;
  let calls = 0;
  const settings = bucketSettings({ to: 's3://shop', endpoint, credentials: () => provide(++calls) });
  const bucket = new Destination(settings, PATIENT);
  t.after(() => {
    bucket.close?.();
    server.closeAllConnections();
    server.close();
  });
  return { read: async () => String(Buffer.from(await bucket.read('a', signal))), calls: () => calls };
}

for (const Destination of [BucketDestination, BackgroundDestination]) {
  test(`concurrent and later requests share one call of the credentials provider (${Destination.name})`, async (t) => {
    for (const lifetimeMs of [undefined, HOUR_MS, 120_000]) {
      const bucket = await bucketOf(t, () => setTimeout(20, keys('one', lifetimeMs)), Destination);
      await Promise.all(Array.from({ length: 8 }, bucket.read));
      assert.deepEqual([await bucket.read(), bucket.calls()], ['one', 1]);
    }
  });

  test(`refused credentials are replaced, once for all requests (${Destination.name})`, async (t) => {
    const bucket = await bucketOf(t, (call) => keys(call === 1 ? 'old' : 'new', HOUR_MS), Destination);
    assert.deepEqual(await Promise.all([bucket.read(), bucket.read()]), ['new', 'new']);
    assert.equal(bucket.calls(), 2);
  });

  test(`a provider failure or invalid result fails the request without leaking secrets (${Destination.name})`, async (t) => {
    const thrown = Object.assign(new TypeError('hunter2'), { code: 'hunter2' });
    const results = [
      [() => Promise.reject(thrown), /credentials failed \(TypeError\)/],
      [() => assert.fail('hunter2'), /credentials failed/],
      [() => Promise.reject('hunter2'), /credentials failed\./],
      [() => undefined, /must have an accessKeyId/],
      [() => ({ AccessKeyId: 'hunter2', SecretAccessKey: 'hunter2' }), /must have an accessKeyId/],
      [() => ({ ...keys('a'), sessionToken: 'a\nhunter2' }), /must have no sessionToken, or one line/],
      [() => ({ ...keys('a'), expiration: 'hunter2' }), /must have no expiration, or a valid Date/],
      [() => keys('a', Number.NaN), /must have no expiration, or a valid Date/],
    ] as const;
    const bucket = await bucketOf(t, (call) => (results[call - 1] ?? [() => keys('good')])[0](), Destination);
    for (const [, expected] of results) {
      const error = await bucket.read().catch((failure) => failure);
      assert.equal(error.code, 'backupUnusable');
      assert.match(error.message, expected);
      assert.doesNotMatch(inspect(error), /hunter2/);
    }
    assert.equal(await bucket.read(), 'good');
  });
}

test('a request fails if its refreshed credentials are refused too', async (t) => {
  const bucket = await bucketOf(t, () => keys('old', HOUR_MS));
  await assert.rejects(bucket.read(), /400 ExpiredToken/);
  assert.equal(bucket.calls(), 2);
});

test('expired credentials are not used again', async (t) => {
  const bucket = await bucketOf(t, (call) => keys(`key${call}`, 200));
  assert.equal(await bucket.read(), 'key1');
  await setTimeout(1_100);
  assert.equal(await bucket.read(), 'key2');
});

test('credentials are renewed before they expire, and stay in use if the renewal fails or hangs', async (t) => {
  const renewals = [() => Promise.reject(new Error('down')), () => new Promise(() => {})];
  const outlast = async (renew) => {
    const bucket = await bucketOf(t, (call) => (call === 1 ? keys('one', 20_000) : renew()));
    await eventually(async () => {
      assert.equal(await bucket.read(), 'one');
      return bucket.calls() > 1;
    });
    assert.equal(await bucket.read(), 'one');
  };
  await Promise.all(renewals.map(outlast));
});

test('a hung provider call times out, and the next request retries it with a longer timeout', async (t) => {
  const bucket = await bucketOf(t, (call) => (call === 1 ? new Promise(() => {}) : setTimeout(10_500, keys('slow'))));
  await assert.rejects(bucket.read(), /gave no credentials within 10 s/);
  assert.equal(await bucket.read(), 'slow');
});
