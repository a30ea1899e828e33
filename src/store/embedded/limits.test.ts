// Slow: the quick run omits this file.
// Needs its own process: it replaces functions of node:fs.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import fs, { readdirSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import { execute } from '../../../test/support/command.ts';
import { sample } from '../../../test/support/seeds.ts';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { skipWithoutPosix } from '../../../test/support/tools.ts';
import { ownerOf } from '../../runtimes/host/directory/directory.ts';
import { NodeStartError } from '../../runtimes/host/node-start-error.ts';
import { IMPORT_OPEN, MODES, seed } from './directory.fixture.ts';
import { open } from './open.ts';

const POSIX = { skip: skipWithoutPosix() };
const DAMAGE_ADVICE = /restore|repair|backup|replace/i;

const systemError = (code) => Object.assign(new Error(`${code}: injected`), { code, syscall: 'open' });

/** Makes a function of `fs.promises` fail for the matching paths, until the result is disposed. */
function failing(t, name, pattern, code) {
  const real = fs.promises[name];
  const fake = t.mock.method(fs.promises, name, async (path, ...rest) => {
    if (!pattern.test(String(path))) return real(path, ...rest);
    throw systemError(code);
  });
  syncBuiltinESMExports();
  return {
    [Symbol.dispose]: () => {
      fake.mock.restore();
      syncBuiltinESMExports();
    },
  };
}

function explains(remedy) {
  return ({ code, message }) => {
    assert.equal(code, 'directoryUnusable', message);
    assert.match(message, remedy);
    assert.doesNotMatch(message, DAMAGE_ADVICE);
    return true;
  };
}

test('a start on a full disk reports that, and removes all temporary files, including old ones', async (t) => {
  const directory = temporaryDirectory(t);
  const { writeFileSync: write } = fs;
  const full = t.mock.method(fs, 'writeFileSync', (path) => {
    write(path, '');
    throw systemError('ENOSPC');
  });
  syncBuiltinESMExports();
  await assert.rejects(open(directory), explains(/disk is full/));
  full.mock.restore();
  syncBuiltinESMExports();
  assert.deepEqual(readdirSync(directory), ['reserve']);

  await seed(directory, 'kept');
  writeFileSync(join(directory, `notes.${randomUUID()}`), "the user's");
  const names = readdirSync(directory);
  for (const name of ['identity.json', 'peers.json']) writeFileSync(join(directory, `${name}.${randomUUID()}`), '');
  await seed(directory, 'again');
  assert.deepEqual(readdirSync(directory), names);
});

test('a file that cannot be read for lack of descriptors is not treated as missing or damaged', async (t) => {
  const directory = temporaryDirectory(t);
  await seed(directory, 'kept');
  for (const file of [/identity\.json/, /peers\.json/, /removed\.json/]) {
    using _short = failing(t, 'readFile', file, 'EMFILE');
    await assert.rejects(open(directory), explains(/no free file descriptors/), String(file));
  }
  using _short = failing(t, 'readFile', /identity\.json/, 'EMFILE');
  await assert.rejects(ownerOf(directory), explains(/no free file descriptors/));
});

test('a start-up error advises a restore only if the cause may be damaged data', () => {
  const messageFor = (cause) => new NodeStartError(cause, { node: 'a', directory: 'data' }).message;
  assert.match(messageFor(new Error('the storage ends at slot 1')), DAMAGE_ADVICE);
  for (const code of ['EMFILE', 'ENOSPC', 'EROFS', 'ENOMEM', 'EACCES', 'ERR_ACCESS_DENIED', 'ERR_DLOPEN_DISABLED'])
    assert.doesNotMatch(messageFor(new Error('failed', { cause: systemError(code) })), DAMAGE_ADVICE, code);
});

test('under the permission model, open() names the flags that it needs and creates nothing', POSIX, async (t) => {
  const cwd = temporaryDirectory(t);
  const program = `${IMPORT_OPEN}
    for (const options of ${JSON.stringify(await Promise.all(Object.values(MODES).map((optionsOf) => optionsOf())))})
      await open('./data', options).catch(({ code, message }) => console.log(JSON.stringify({ code, message })));`;
  const flags = ['--permission', '--allow-fs-read=*', `--allow-fs-write=${cwd}`, '--input-type=module'];
  const { stdout, stderr } = await execute(process.execPath, [...flags, '-e', program], { cwd });
  const errors = stdout.trim().split('\n');
  assert.equal(errors.length, 3, stderr);
  for (const error of errors) explains(/"\.\/data".*--permission.*--allow-addons, --allow-worker/)(JSON.parse(error));
  assert.deepEqual(readdirSync(cwd), []);
});

for (const mode of sample(Object.keys(MODES), (mode) => mode === 'plain')) {
  test(`without free descriptors, a ${mode} store opens on a retry, and then keeps running`, POSIX, async (t) => {
    const program = `${IMPORT_OPEN}
      import assert from 'node:assert/strict';
      import { closeSync, openSync } from 'node:fs';
      const held = [];
      const exhaust = () => assert.throws(() => { for (;;) held.push(openSync('/dev/null')); }, { code: 'EMFILE' });
      const release = () => held.splice(0).map((descriptor) => closeSync(descriptor)).length;
      const options = ${JSON.stringify(await MODES[mode]())};
      exhaust();
      await assert.rejects(open('data', options), { code: 'directoryUnusable', message: /no free file descriptors/ });
      release();
      const store = await open('data', options);
      const { storageBytes } = await store.status();
      exhaust();
      await store.put('key', 'value');
      assert.ok((await store.status()).storageBytes >= storageBytes);
      release();
      await store.close();`;
    const limited = ['-c', 'ulimit -n 256 && exec "$0" --input-type=module -e "$1"', process.execPath, program];
    const { code, stderr } = await execute('sh', limited, { cwd: temporaryDirectory(t) });
    assert.equal(code, 0, stderr);
  });
}
