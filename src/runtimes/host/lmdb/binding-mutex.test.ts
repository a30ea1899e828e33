// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { ROOT } from '../../../../test/support/paths.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { REVIEWED_LMDB_VERSION } from './binding-mutex.ts';

const skip = process.platform !== 'linux';

/** Writes to an environment in a worker thread, after `prelude`. Resolves with the number of accesses to the binding. */
async function countAccesses(t, prelude) {
  const program = `
    const fs = require('node:fs');
    const { parentPort, workerData } = require('node:worker_threads');
    const { nativeAddon } = require(workerData.installation).loadLmdb();
    const { openEnvironment } = require(workerData.environment);
    let { createBufferForAddress } = nativeAddon;
    let accesses = 0;
    nativeAddon.createBufferForAddress = (...values) => (accesses++, createBufferForAddress(...values));
    function changePackage(pattern, fields) {
      const { readFileSync } = fs;
      fs.readFileSync = (path, ...rest) => {
        const text = readFileSync(path, ...rest);
        return pattern.test(path) ? JSON.stringify({ ...JSON.parse(text), ...fields }) : text;
      };
      require('node:module').syncBuiltinESMExports();
    }
    ${prelude};
    const root = openEnvironment(workerData.directory);
    root.putSync('key', Buffer.alloc(1));
    root.close().then(() => parentPort.postMessage(accesses));`;
  const workerData = {
    installation: join(import.meta.dirname, '../installation.ts'),
    environment: join(import.meta.dirname, 'environment.ts'),
    directory: temporaryDirectory(t),
  };
  const worker = new Worker(program, { eval: true, workerData });
  const [[accesses]] = await Promise.all([once(worker, 'message'), once(worker, 'exit')]);
  return accesses;
}

test('the installed lmdb is the version whose internals the mutex workaround relies on', () => {
  const { dependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  assert.equal(dependencies.lmdb, REVIEWED_LMDB_VERSION, 'read the new source, as binding-mutex.ts says');
});

test("the workaround accesses the lmdb binding's memory in an application's worker thread", { skip }, async (t) => {
  assert.equal(await countAccesses(t, ''), 1);
});

for (const [name, prelude] of Object.entries({
  'on another version of lmdb': "changePackage(/lmdb.package.json$/, { version: '3.5.10' })",
  'on another version of its binary': "changePackage(/@lmdb.*package.json$/, { version: '3.5.10' })",
  'on a fork with the same version': "changePackage(/lmdb.package.json$/, { name: 'fork' })",
  'on a binary of unknown origin':
    "for (const file in require.cache) if (file.endsWith('.node')) delete require.cache[file]",
  'in Electron': "Object.defineProperty(process.versions, 'electron', { value: '38.0.0' })",
  "with V8's sandbox": "Object.defineProperty(process, 'config', { value: { variables: { v8_enable_sandbox: 1 } } })",
})) {
  test(`the binding's memory is left alone ${name}`, { skip }, async (t) => {
    assert.equal(await countAccesses(t, prelude), 0);
  });
}

test('an environment works if the binding gives no buffer', { skip }, async (t) => {
  assert.equal(await countAccesses(t, 'createBufferForAddress = () => undefined'), 1);
});
