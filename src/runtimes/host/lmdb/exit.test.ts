// Slow: the quick run omits this file.
// Needs its own process: it counts and calls the exit listeners of the process.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { freePorts } from '../../../../test/support/ports.ts';
import { sample } from '../../../../test/support/seeds.ts';
import { Subprocess } from '../../../../test/support/subprocess.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { closeGate, createGate } from '../exit-gate.ts';
import { loadLmdb } from '../installation.ts';
import { LmdbEngine } from './engine.ts';
import { openEnvironment } from './environment.ts';
import { isAnyThreadInside, watchGates } from './exit.fixture.ts';

const PROGRAM = join(import.meta.dirname, 'exit-program.fixture.ts');
const TERMINATED_PROGRAM = join(import.meta.dirname, 'terminated-program.fixture.ts');
const STORES = ['plain', 'shared', 'member'];
const ENDINGS = ['exit', 'error', 'rejection', 'worker exits', 'worker is terminated', 'main thread of worker exits'];
const USUAL = ['shared, exit', 'plain, worker is terminated'];

const CASES = STORES.flatMap((store) => ENDINGS.map((ending) => [store, ending]));

for (const [store, ending] of sample(CASES, (each) => USUAL.includes(each.join(', ')))) {
  test(`a program that exits during a flush keeps its writes: ${store}, ${ending}`, {
    skip: ending.includes('worker') && process.platform !== 'linux',
  }, async (t) => {
    const [port] = await freePorts(1);
    const settings = JSON.stringify({ directory: temporaryDirectory(t), port, store, ending });
    await using program = new Subprocess('program').spawn(process.execPath, [PROGRAM, settings]);
    const written = Number(await program.line(/^\d+$/));
    const code = await program.ended;
    // The manual warns of this rare abort, and binding-mutex.ts has its cause. The writes must survive it too.
    const isAborted = ending.includes('worker') && program.complaints.includes('ThrowAsJavaScriptException napi_throw');
    if (isAborted) t.diagnostic('lmdb has aborted the process');
    else assert.equal(code, 1, program.complaints);
    if (!program.stdout.includes('found')) program.spawn(process.execPath, [PROGRAM, settings, 'count']);
    const found = Number((await program.line(/^found/)).split(' ')[1]);
    assert.ok(found >= written, `${found} of ${written} keys`);
  });
}

test('the exit hook aborts the running transaction, which is retried if the process continues', async (t) => {
  t.after(watchGates());
  const engine = LmdbEngine.open(temporaryDirectory(t));
  t.after(() => engine.close());
  const storage = engine.storage('kv');
  const flushedVersion = (): number | undefined => {
    storage.pin('flushed');
    const value = storage.pinned('flushed')?.get('0');
    storage.unpin('flushed');
    return value?.[0];
  };
  // Retry: the abort comes too late if this thread is not scheduled until the transaction has committed.
  for (let version = 0, isAborted = false; !isAborted; version += 1) {
    assert.ok(version < 20, 'every transaction has committed');
    for (let row = 0; row < 20_000; row += 1) storage.set(String(row), Uint8Array.of(version));
    const flush = storage.flush();
    while (!isAnyThreadInside() && flushedVersion() !== version) await nextTurn();
    process.listeners('exit')[0](0);
    assert.equal(isAnyThreadInside(), false);
    isAborted = flushedVersion() !== version;
    await flush;
    assert.equal(flushedVersion(), version);
  }
});

test('a thread starts no read after an open that an exit has waited for', async (t) => {
  const program = `
    const { parentPort, workerData } = require('node:worker_threads');
    const [gate] = workerData.coterieExitGates;
    const lmdb = require(workerData.installation).loadLmdb();
    const { open } = lmdb;
    lmdb.open = (options) => {
      const root = open(options);
      const { useReadTransaction } = root;
      root.useReadTransaction = () => {
        root.useReadTransaction = useReadTransaction;
        parentPort.postMessage({ isClosed: Atomics.load(gate, 0) === 1 });
        return root.useReadTransaction();
      };
      parentPort.postMessage('opened');
      while (Atomics.load(gate, 0) === 0) Atomics.wait(gate, 0, 0, 5);
      return root;
    };
    void require(workerData.engine).LmdbEngine.open(workerData.directory).close();`;
  const gate = createGate();
  const workerData = {
    installation: join(import.meta.dirname, '../installation.ts'),
    engine: join(import.meta.dirname, 'engine.ts'),
    directory: temporaryDirectory(t),
    coterieExitGates: [gate],
  };
  const worker = new Worker(program, { eval: true, workerData });
  await once(worker, 'message');
  const [read, ended] = [once(worker, 'message'), once(worker, 'exit')];
  await closeGate(gate);
  await sleep(200);
  gate.fill(0, 0, 1); // the process survives, so the gate opens again
  await ended;
  assert.deepEqual(await read, [{ isClosed: false }]);
});

test("the lmdb binding's memory is patched only in an application's worker threads", async (t) => {
  const access = t.mock.method(loadLmdb().nativeAddon, 'createBufferForAddress');
  const root = openEnvironment(temporaryDirectory(t));
  root.putSync('key', Buffer.alloc(1));
  await root.close();
  assert.equal(access.mock.callCount(), 0);
});

for (const moment of ['open', 'openDB', 'begin', 'write']) {
  test(`a thread that is terminated inside a transaction ends, and commits nothing: ${moment}`, {
    skip: process.platform !== 'linux',
  }, async (t) => {
    const directory = temporaryDirectory(t);
    await using program = new Subprocess('program').spawn(process.execPath, [TERMINATED_PROGRAM, directory, moment]);
    assert.equal(await program.line(/^terminated/), `terminated at ${moment}`);
    assert.equal(await program.ended, 0, program.complaints);
    const engine = LmdbEngine.open(directory);
    const storage = engine.storage('kv');
    storage.set('later', Uint8Array.of(1));
    await storage.flush();
    assert.deepEqual([...storage.entries('', 'z')], [['later', Uint8Array.of(1)]]);
    await engine.close();
  });
}

test('engines share one exit listener, and leave none behind', async (t) => {
  const before = process.listenerCount('exit');
  const engines = [LmdbEngine.open(temporaryDirectory(t)), LmdbEngine.open(temporaryDirectory(t))];
  for (const engine of engines) {
    engine.storage('kv').set('key', Uint8Array.of(1));
    await engine.storage('kv').flush();
  }
  assert.equal(process.listenerCount('exit'), before + 1);
  for (const engine of engines) await engine.close();
  assert.equal(process.listenerCount('exit'), before);
});
