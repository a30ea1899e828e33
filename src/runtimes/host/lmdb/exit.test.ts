// Needs its own process: it counts the listeners of the process.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { sample } from '../../../../test/seeds.ts';
import { Subprocess } from '../../../../test/support/subprocess.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { LmdbEngine } from './engine.ts';

const FLUSH_BYTES = 8_000_000;
const urlOf = (path: string) => JSON.stringify(new URL(path, import.meta.url).href);

const WRITERS = {
  'an engine': `
    const { LmdbEngine } = await import(${urlOf('./engine.ts')});
    const storage = LmdbEngine.open(directory + '/storage').storage('kv');
    for (let row = 0; row < ${FLUSH_BYTES / 200}; row += 1) storage.set(String(row), new Uint8Array(200));
    void storage.flush();`,
  'a shared store, whose writer is the thread of a thread': `
    const { open } = await import(${urlOf('../../../exports/coterie.ts')});
    const store = await open(directory, { shared: true });
    void (async () => {
      for (let row = 0; ; row += 1) await store.put(String(row), new Uint8Array(500_000));
    })();`,
};

const ENDINGS = {
  'process.exit()': 'process.exit(1)',
  'an uncaught error': 'setImmediate(() => { throw new Error("uncaught"); })',
  'an unhandled rejection': 'Promise.reject(new Error("unhandled"))',
};

const CASES = Object.entries(WRITERS).flatMap((writer) => Object.entries(ENDINGS).map((ending) => [writer, ending]));

for (const [[writer, write], [ending, end]] of sample(CASES, (_, index) => index === 1 || index === 3)) {
  test(`${ending} waits for the running commit of ${writer}`, async (t) => {
    const directory = temporaryDirectory(t);
    // The program finds the exit gates by their size, to end while a thread is inside.
    const program = `
      const directory = ${JSON.stringify(directory)};
      const gates = [];
      globalThis.SharedArrayBuffer = class extends SharedArrayBuffer {
        constructor(bytes) {
          super(bytes);
          if (bytes === 8) gates.push(new Int32Array(this));
        }
      };
      ${write}
      while (!gates.some((gate) => Atomics.load(gate, 1) > 0)) await new Promise(setImmediate);
      ${end}`;
    await using child = new Subprocess('program').spawn(process.execPath, ['--input-type=module', '--eval', program]);
    assert.equal(await child.ended, 1, child.complaints);
    assert.ok(statSync(join(directory, 'storage', 'data.mdb')).size > FLUSH_BYTES / 2, child.complaints);
  });
}

test('a thread that is terminated inside a transaction ends, and commits nothing', {
  skip: process.platform !== 'linux',
}, async (t) => {
  const directory = temporaryDirectory(t);
  const thread = new Worker(
    `const { openEnvironment } = require(${JSON.stringify(join(import.meta.dirname, 'environment.ts'))});
    const { transact } = require(${JSON.stringify(join(import.meta.dirname, 'transaction.ts'))});
    const root = openEnvironment(${JSON.stringify(directory)});
    const database = root.openDB({ name: 'storage/kv', keyEncoding: 'binary' });
    transact(root, () => {
      database.putSync(Buffer.from('abandoned'), Buffer.from('value'));
      require('node:worker_threads').parentPort.postMessage('inside');
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    });`,
    { eval: true },
  );
  await once(thread, 'message');
  await thread.terminate();
  const engine = LmdbEngine.open(directory);
  const storage = engine.storage('kv');
  storage.set('later', Uint8Array.of(1));
  await storage.flush();
  assert.deepEqual([...storage.entries('', 'z')], [['later', Uint8Array.of(1)]]);
  await engine.close();
});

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
