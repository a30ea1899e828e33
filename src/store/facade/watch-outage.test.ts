import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Backend } from '../client/backends/backend.ts';
import { connectNatively } from '../client/connection.ts';
import { outliving } from '../recipes/embedded.fixture.ts';
import { LONG_TIMEOUT } from '../server/served.fixture.ts';
import { serveShardOutage } from '../server/shard-outage.fixture.ts';
import { BackedStore } from './backed-store.ts';

/** Starts to collect two items. Resolves once the first request, which fixes the start revision, has a response. */
async function collect<T>(backend: Backend, open: (store: BackedStore) => AsyncIterable<T>) {
  const started = Promise.withResolvers<unknown>();
  const call: Backend['call'] = (request, signal) => {
    const response = backend.call(request, signal);
    started.resolve(response);
    return response;
  };
  const items = (async () => {
    await using store = new BackedStore({ ...outliving(backend), call });
    const found: T[] = [];
    for await (const item of open(store)) if (found.push(item) === 2) break;
    return found;
  })();
  await started.promise;
  return { items };
}

test('a watch that starts while its shard is down delivers every write after the shard returns', async () => {
  await using cluster = await serveShardOutage();
  const backend = connectNatively(cluster.address, LONG_TIMEOUT);
  await using store = new BackedStore(backend);
  await store.put('n/old', '0');
  await cluster.stopShard();
  // This write waits in the client's circuit breaker, which must not hold up the start of a watch.
  const waiting = store.put('m', '');
  const plain = await collect(backend, (own) => own.watch({ prefix: 'n' }));
  const initial = await collect(backend, (own) => own.watch('n', { initial: true }));
  await cluster.restartShard();
  await waiting;
  for (const value of ['1', '2']) await store.put('n', value);
  for (const { items } of [plain, initial])
    assert.deepEqual(
      (await items).map(({ kv }) => kv?.json()),
      [1, 2],
    );
});
