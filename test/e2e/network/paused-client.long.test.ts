// Needs its own process: it blocks the event loop.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { connect, open, type Store } from '../../../src/exports/coterie.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { PATIENCE_MS } from '../../support/until.ts';

/**
 * Length of the client's pause. It exceeds the 30 seconds of silence after which a member closes a native connection.
 */
const PAUSE_MS = 36_000;
/** Longer than the health checks of the watch's connection. */
const CHECKS_MS = 5_000;

async function assertKeepsQuietWatch(store: Store): Promise<void> {
  const { revision } = await store.put('quiet', 'first');
  const changes = store.watch('quiet', { revision })[Symbol.asyncIterator]();
  await changes.next();
  const next = changes.next();
  next.catch(() => {}); // awaited below
  await store.put('busy', '');
  await store.compact((await store.put('busy', '')).revision);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, PAUSE_MS);
  await store.get('busy');
  await setTimeout(CHECKS_MS);
  await store.put('quiet', 'second');
  assert.equal((await next).value.kv.valueText, 'second');
}

test('a client that was paused keeps its idle watch, although the history is compacted', async (t) => {
  const cluster = await TestCluster.start(1);
  t.after(() => cluster.close());
  await using store = connect(cluster.endpoints, { timeoutMs: PATIENCE_MS });
  await assertKeepsQuietWatch(store);
});

// The member runs in its own thread, which keeps running during the pause.
test('a paused client of a shared directory keeps its idle watch', async (t) => {
  await using store = await open(temporaryDirectory(t), { shared: true, timeoutMs: PATIENCE_MS });
  await assertKeepsQuietWatch(store);
});
