import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { DirectoryError, open } from '../../exports/coterie.ts';
import { storeSuite } from '../facade/store.suite.ts';
import { StoreMachine } from '../machine/machine.ts';

storeSuite('the embedded store', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'coterie-open-'));
  const store = await open(directory);
  return {
    store,
    tearDown: async () => {
      await store.close();
      await rm(directory, { recursive: true });
    },
  };
});

storeSuite('a store in memory', async () => {
  const store = await open(':memory:');
  return { store, tearDown: () => store.close() };
});

describe('the embedded store', () => {
  let parent: string;

  beforeEach(async () => {
    parent = await mkdtemp(join(tmpdir(), 'coterie-open-'));
  });

  afterEach(() => rm(parent, { recursive: true }));

  it('keeps its data when it is reopened', async () => {
    const directory = join(parent, 'made', 'when', 'missing');
    {
      await using store = await open(directory);
      for (let n = 0; n < 100; n += 1) await store.put(`k${n}`, `v${n}`);
    }
    await using store = await open(directory);
    assert.equal(await store.count({ prefix: 'k' }), 100);
    assert.equal((await store.get('k99'))?.valueText, 'v99');
    assert.equal((await store.put('k', 'v')).revision, 102);
  });

  it('in memory: creates no file, and any number of stores are independent', async () => {
    const stores = await Promise.all(Array.from({ length: 50 }, () => open(':memory:')));
    await Promise.all(stores.map((store, index) => store.put('k', String(index))));
    for (const [index, store] of stores.entries()) {
      assert.equal((await store.get('k'))?.valueText, String(index));
      await store.close();
    }
    assert.equal(existsSync(':memory:'), false);
  });

  it('reports an unknown outcome for a write in flight when it is closed', async () => {
    const store = await open(parent);
    const write = store.put('k', 'v');
    const read = store.get('k');
    const outcomes = Promise.allSettled([write, read]);
    await store.close();
    const codes = (await outcomes).map((outcome) => outcome.status === 'rejected' && outcome.reason.code);
    assert.deepEqual(codes, ['unknownOutcome', 'closed']);
  });

  it('refuses a timeoutMs that is not a positive integer, before it creates anything', async () => {
    const directory = join(parent, 'data');
    for (const timeoutMs of [0, -1, 1.5, Number.NaN, '5000', null])
      await assert.rejects(open(directory, { timeoutMs }), { code: 'invalidArgument', message: /timeoutMs.* must be/ });
    assert.equal(existsSync(directory), false);
  });

  it('fails a watch when its member stops, because there is no other member to fail over to', async (t) => {
    await using store = await open(parent);
    const changes = store.watch('k')[Symbol.asyncIterator]();
    const first = changes.next();
    await store.put('k', 'v');
    await first;
    const next = changes.next();
    t.mock.method(StoreMachine.prototype, 'apply', () => {
      throw new Error('the disk is gone');
    });
    await assert.rejects(store.put('k', 'w'), { code: 'unknownOutcome' });
    await assert.rejects(next, { code: 'closed', message: /^the store has stopped: .*the disk is gone/ });
  });

  it('gives the cause in every later error once it has stopped', async (t) => {
    await using store = await open(parent);
    const lease = await store.lease(1);
    const quiet = { onError: () => {} };
    const worker = store.queue('early').work(async () => {}, quiet);
    await store.put('k', 'v');
    t.mock.method(StoreMachine.prototype, 'apply', () => {
      throw new Error('the disk is gone');
    });
    const cause = /the disk is gone/;
    await assert.rejects(store.put('k', 'w'), cause);
    const calls = [
      () => store.get('k'),
      () => store.put('k', 'v'),
      () => store.status(),
      () => store.lease(5),
      () => store.lock('lock'),
      () => store.queue('queue').add(1),
      () => store.transact(async (transaction) => transaction.get('k')),
    ];
    for (const call of calls) await assert.rejects(call, { code: 'unavailable', message: cause }, String(call));
    await assert.rejects(Array.fromAsync(store.watch('k')), { code: 'closed', message: cause });
    await assert.rejects(Array.fromAsync(store.leaders('election')), cause);
    const release = store.clock.keepProcess();
    for (const { signal } of [lease, worker, store.queue('late').work(async () => {}, quiet)]) {
      if (!signal.aborted) await once(signal, 'abort');
      assert.match(signal.reason.message, cause);
    }
    release();
  });

  it('cannot be opened twice, and the error names the holder', async () => {
    await using _store = await open(parent);
    await assert.rejects(open(parent), (error: Error & { code?: string }) => {
      assert.equal(error.name, 'InUseError');
      assert.equal(error.code, 'inUse');
      assert.match(error.message, /reloads.*globalThis/);
      assert.match(error.message, new RegExp(`\\b${process.pid}\\b`));
      return true;
    });
  });

  it('names the unusable directory in its error', async () => {
    const file = join(parent, 'file');
    await writeFile(file, '');
    await assert.rejects(open(join(file, 'below')), (error: unknown) => {
      assert(error instanceof DirectoryError);
      assert.equal(error.code, 'directoryUnusable');
      assert.match(error.message, /cannot use ".*below"/);
      return true;
    });
    await (await open(join(parent, 'of-a'))).close();
    await assert.rejects(open(join(parent, 'of-a'), { name: 'b' }), {
      name: 'DirectoryError',
      code: 'directoryForeign',
    });
    await rm(join(parent, 'of-a', 'wal'), { recursive: true });
    await assert.rejects(open(join(parent, 'of-a')), { name: 'DirectoryError', code: 'walMissing' });
    await writeFile(join(parent, 'of-a', 'identity.json'), 'no JSON');
    await assert.rejects(open(join(parent, 'of-a')), { name: 'DirectoryError', code: 'directoryFormat' });
    await assert.rejects(open(''), { code: 'invalidArgument' });
  });
});
