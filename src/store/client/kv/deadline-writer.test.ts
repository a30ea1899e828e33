import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { open } from '../../../exports/coterie.ts';
import { OverloadedError } from '../../api/calls/errors.ts';
import { ttlId } from '../../api/deadline.ts';
import { DeadlineWriter } from './deadline-writer.ts';
import { RefusedError, UnavailableError } from './errors.ts';
import { op } from './operations.ts';

const TTL = { ttlMs: 60_000 };
const leaseNotFound = () => new RefusedError('leaseNotFound', 'requested lease not found');

/** Creates a writer whose requests the test resolves manually. `sent` holds the latest request for each name. */
function byHand(backend = {}) {
  const clock = { nowMs: 0, now: () => clock.nowMs };
  const log = [];
  const sent = {};
  const request = (name) => {
    log.push(name);
    sent[name] = Promise.withResolvers();
    return sent[name].promise;
  };
  const writer = new DeadlineWriter({ clock, ...backend }, () => request('query'));
  const write = (key, signal = undefined) =>
    writer.write({
      request: op.put(key, '', TTL),
      signal,
      async send({ lease }) {
        signal?.throwIfAborted();
        assert.equal(lease, ttlId(TTL.ttlMs));
        await request(`${key} with a deadline`);
      },
      sendWithSharedLeases: () => request(`${key} with a lease`),
    });
  /** Resolves with the names of the requests since the last call. */
  const requests = () => turn().then(() => log.splice(0));
  return { clock, sent, write, requests };
}

test('concurrent first writes share one query for TTL support, and are sent in call order', async () => {
  const { sent, write, requests } = byHand();
  void write('a');
  void write('b');
  assert.deepEqual(await requests(), ['query']);
  sent.query.resolve({ takesTtls: true });
  const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
  for (const key of keys.slice(2)) {
    await undefined;
    void write(key);
  }
  assert.deepEqual(
    await requests(),
    keys.map((key) => `${key} with a deadline`),
  );
});

test('no query is sent if the backend already knows whether it supports TTLs', async () => {
  for (const takesTtls of [true, false]) {
    const { clock, write, requests } = byHand({ takesTtls });
    clock.nowMs = 3_600_000;
    void write('a');
    assert.deepEqual(await requests(), [takesTtls ? 'a with a deadline' : 'a with a lease']);
  }
});

test('a failed query for TTL support fails the waiting writes, and the next write queries again', async () => {
  const { sent, write, requests } = byHand();
  const failures = ['a', 'b'].map((key) => assert.rejects(write(key), { code: 'unavailable' }));
  sent.query.reject(new UnavailableError('not executed'));
  await Promise.all(failures);
  void write('c');
  assert.deepEqual(await requests(), ['query', 'query']);
});

test('over gRPC, writes fall back to shared leases if the query for TTL support is rejected, and the next write queries again', async () => {
  const { sent, write, requests } = byHand({ grpcTimeoutMs: 5_000 });
  void write('a');
  sent.query.reject(new UnavailableError('Received HTTP status code 403'));
  assert.deepEqual(await requests(), ['query', 'a with a lease']);
  void write('b');
  sent.query.resolve({ takesTtls: true });
  assert.deepEqual(await requests(), ['query']);
  sent['a with a lease'].resolve();
  assert.deepEqual(await requests(), ['b with a deadline']);

  sent['b with a deadline'].reject(leaseNotFound());
  await turn();
  sent.query.reject(new UnavailableError('Received HTTP status code 502'));
  assert.deepEqual(await requests(), ['query', 'b with a lease']);
  void write('c');
  assert.deepEqual(await requests(), ['c with a deadline']);
});

test('over gRPC, writes fail if the query for TTL support times out or is load-shed', async () => {
  const { clock, sent, write, requests } = byHand({ grpcTimeoutMs: 5_000 });
  for (const [tookMs, error] of [
    [5_000, new UnavailableError('not executed')],
    [0, new OverloadedError('too many requests')],
  ]) {
    const failure = assert.rejects(write('a'), { code: 'unavailable' });
    clock.nowMs += tookMs;
    sent.query.reject(error);
    await failure;
    assert.deepEqual(await requests(), ['query']);
  }
});

test("an abort cancels one write's wait for the query, and affects no other write", async () => {
  const { sent, write, requests } = byHand();
  await assert.rejects(write('a', AbortSignal.abort()), { name: 'AbortError' });
  assert.deepEqual(await requests(), []);
  const controller = new AbortController();
  const aborted = write('b', controller.signal);
  void write('c');
  controller.abort();
  await assert.rejects(aborted, { name: 'AbortError' });
  sent.query.resolve({ takesTtls: true });
  assert.deepEqual(await requests(), ['query', 'c with a deadline']);
});

test('leaseNotFound fails a write, and causes no fallback to leases, if the store confirms that it supports TTLs', async () => {
  const { sent, write, requests } = byHand({ takesTtls: true });
  const failure = assert.rejects(write('a'), { code: 'leaseNotFound' });
  sent['a with a deadline'].reject(leaseNotFound());
  await turn();
  sent.query.resolve({ takesTtls: true });
  await failure;
  void write('b');
  assert.deepEqual(await requests(), ['a with a deadline', 'query', 'b with a deadline']);
});

test('when the store stops supporting TTLs, rejected writes are retried with leases before any new write', async () => {
  const { sent, write, requests } = byHand({ takesTtls: true });
  const [a, b] = [write('a'), write('b')];
  await requests();
  sent['a with a deadline'].reject(leaseNotFound());
  await turn();
  sent.query.resolve({ takesTtls: false });
  await turn();
  void write('c');
  sent['b with a deadline'].reject(leaseNotFound());
  assert.deepEqual(await requests(), ['query', 'a with a lease', 'b with a lease']);
  sent['a with a lease'].resolve();
  sent['b with a lease'].reject(leaseNotFound()); // another lease of this write has expired too
  await Promise.all([a, assert.rejects(b, { code: 'leaseNotFound' })]);
  assert.deepEqual(await requests(), ['c with a lease']);
});

test('a client that fell back to leases rechecks TTL support after ten seconds, without blocking writes', async () => {
  const { clock, sent, write, requests } = byHand();
  void write('a');
  sent.query.resolve(null);
  await requests();
  clock.nowMs = 10_000;
  void write('b');
  sent.query.reject(new UnavailableError('not executed'));
  void write('c');
  assert.deepEqual(await requests(), ['query', 'b with a lease', 'c with a lease']);

  clock.nowMs = 20_000;
  void write('d');
  sent.query.resolve({ takesTtls: true });
  await turn();
  void write('e');
  assert.deepEqual(await requests(), ['query', 'd with a lease']);
  for (const key of 'abcd') sent[`${key} with a lease`].resolve();
  assert.deepEqual(await requests(), ['e with a deadline']);
});

test("an embedded store's first put with a TTL is not overtaken by a delete", async () => {
  await using store = await open(':memory:');
  const tenant = store.namespace('t/');
  await Promise.all([tenant.put('k', '', TTL), tenant.delete('k')]);
  assert.equal(await tenant.get('k'), null);
});
