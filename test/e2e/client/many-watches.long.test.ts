import assert from 'node:assert/strict';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { connect, op, open, type Store } from '../../../src/exports/coterie.ts';
import { connectNatively } from '../../../src/store/client/connection.ts';
import { WATCHES_MAX } from '../../../src/store/client/kv/backed-key-value-store.ts';
import { BackedStore } from '../../../src/store/facade/backed-store.ts';
import { withOwnDispatcher } from '../../../src/store/recipes/queue/dispatch/placement.fixture.ts';
import { LONG_TIMEOUT, serveMember } from '../../../src/store/server/served.fixture.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { eventually } from '../../support/until.ts';

/** Opens a watch for each of `count` keys. Returns a function that writes them all, and waits for every event. */
function watchKeys(store: Store, count: number): () => Promise<void> {
  const watches = Array.from({ length: count }, (_, n) => store.watch(`k${n}`)[Symbol.asyncIterator]());
  return async () => {
    const changes = Promise.all(watches.map((watch) => watch.next()));
    const value = String(Math.random());
    for (let first = 0; first < count; first += 100)
      await store.commit({ success: Array.from({ length: 100 }, (_, n) => op.put(`k${first + n}`, value)) });
    for (const [n, change] of (await changes).entries())
      assert.deepEqual([change.value.keyText, change.value.kv.valueText], [`k${n}`, value]);
  };
}

test('one client keeps 30,000 watches across a member restart, and its worker keeps running', async (t) => {
  const cluster = await TestCluster.start(1);
  t.after(() => cluster.close());
  const member = cluster.node('a');
  await using store = connect(member.client, LONG_TIMEOUT);
  const writeAndExpectEvents = watchKeys(store, 30_000);
  await writeAndExpectEvents();
  await member.stop();
  await member.start();
  await writeAndExpectEvents();
  const queue = store.queue('jobs');
  await using _worker = queue.work(() => 'done');
  assert.equal(await queue.result(await queue.add(1)), 'done');
});

test('a process that shares a directory with a long path holds more watches than one connection allows', async (t) => {
  const directory = join(temporaryDirectory(t), 'long'.repeat(40));
  await mkdir(directory);
  await using _owner = await open(directory, { shared: true });
  await using store = await open(directory, { shared: true });
  await watchKeys(store, 2_500)();
});

test('beyond the limit, a watch, a lock and a worker with its own dispatcher report tooManyWatches until a watch ends', async (t) => {
  await using served = await serveMember();
  const backend = connectNatively(served.address, LONG_TIMEOUT);
  await using store = new BackedStore(backend);
  await using _held = await store.lock('busy');
  // These watches get no response, and so need no streams.
  const silent = t.mock.method(backend, 'watch', () => ({
    [Symbol.asyncIterator]: () => ({ next: () => new Promise(() => {}) }),
  }));
  const tenant = store.namespace('tenant/');
  const watches = Array.from({ length: WATCHES_MAX }, () => tenant.watch('k', { revision: 1 })[Symbol.asyncIterator]());
  for (const watch of watches) void watch.next().catch(() => {}); // the watch ends when the store closes
  await setTimeout(0);

  const refusal = { code: 'tooManyWatches', message: /limit of 50,000 watches/ };
  await assert.rejects(Array.fromAsync(store.watch('k')), refusal);
  await assert.rejects(store.lock('busy'), refusal);
  const codes = [];
  const worker = withOwnDispatcher(store)
    .queue('jobs')
    .work(() => {}, { onError: ({ code }) => codes.push(code) });
  await eventually(() => codes.length > 0);
  assert.deepEqual(codes, ['tooManyWatches']);
  await worker.close();

  await tenant.close();
  silent.mock.restore();
  await watchKeys(store, 100)();
});
