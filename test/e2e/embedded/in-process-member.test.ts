import assert from 'node:assert/strict';
import { once } from 'node:events';
import { join } from 'node:path';
import { it } from 'node:test';
import { connect, open } from '../../../src/exports/coterie.ts';
import { freePorts } from '../../support/ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const parent = temporaryDirectory();
const [a = '', b = ''] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);

it('reopening a member that still waits for its cluster fails, with advice for hot reloads', async () => {
  const [directory, waiting] = [join(parent, 'waiting'), new AbortController()];
  const options = { name: 'a', cluster: { a, b }, signal: waiting.signal };
  const started = once(process, 'worker');
  const first = open(directory, options);
  await started;
  await assert.rejects(open(directory, options), { code: 'inUse', message: /globalThis/ });
  waiting.abort();
  await assert.rejects(first, { name: 'AbortError' });
});

it('a timeout beyond 2^31 ms does not expire at once', async (t) => {
  await using _member = await open(join(parent, 'timeout'), { name: 'a', cluster: { a } });
  const warn = t.mock.method(process, 'emitWarning');
  for (const timeoutMs of [2 ** 31, 2 ** 32, Number.MAX_SAFE_INTEGER]) {
    await using store = connect(a, { timeoutMs });
    await store.put('key', 'value');
    assert.equal((await store.get('key'))?.valueText, 'value');
    await store.status();
  }
  assert.deepEqual(warn.mock.calls, []);
});

it("after a member's thread fails, every later error includes the cause", async () => {
  const started = once(process, 'worker');
  await using store = await open(join(parent, 'failing'), { name: 'a', cluster: { a } });
  const [thread] = await started;
  const lease = await store.lease(1);
  const worker = store.queue('queue').work(async () => {}, { onError: () => {} });
  thread.emit('error', new Error('out of memory'));
  await thread.terminate();

  const message = /out of memory/;
  for (const call of [
    () => store.get('key'),
    () => store.put('key', ''),
    () => store.status(),
    () => store.lock('l'),
  ]) {
    await assert.rejects(call, { code: 'unavailable', message });
  }
  await assert.rejects(Array.fromAsync(store.watch('key')), { code: 'closed', message });
  const release = store.clock.keepProcess();
  for (const { signal } of [lease, worker]) {
    if (!signal.aborted) await once(signal, 'abort');
    assert.match(signal.reason.message, message);
  }
  release();
});
