// Needs its own process: it sets a flag of V8, and compares the globals before and after a simulation.
/** Tests how simulated programs load their modules, with real Node as the reference. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { simulate } from '../../src/exports/testing.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { PROGRAMS } from './modules.fixture.ts';

const QUIET = { seed: 1, members: 0, faults: [] };
const root = realpathSync(temporaryDirectory());

/** Writes the files, and returns the path of the first. */
function write(files: Readonly<Record<string, string>>): string {
  const folder = mkdtempSync(join(root, 'program-'));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  return join(folder, Object.keys(files)[0] ?? '');
}

/** Starts the program on each machine, and returns what each has printed by the time all have exited. */
async function outputs(entry: string, machines: readonly string[] = ['a']): Promise<string[]> {
  const printed: string[] = [];
  await simulate(QUIET, async ({ start, output }) => {
    const programs = await Promise.all(machines.map((name) => start(name, entry)));
    for (const { exited } of programs) await exited;
    for (const name of machines) printed.push(output(name).reduce((all, { text }) => `${all}${text}\n`, ''));
  });
  return printed;
}

for (const [title, files] of Object.entries(PROGRAMS)) {
  test(`modules load as in Node, separately on each simulated machine: ${title}`, async () => {
    const entry = write(files);
    const env = { ...process.env, NODE_OPTIONS: '' }; // a preloaded module would be in `require.cache`
    const { stdout } = await promisify(execFile)(process.execPath, [entry], { env });
    assert.deepEqual(await outputs(entry, ['a', 'b']), [stdout, stdout]);
  });
}

test("a program's globals and patches are hidden from the test, and gone afterwards", async () => {
  const entry = write({
    'main.cjs': `globalThis.mine = 1; globalThis.btoa = null; require('node:os').arch = null; process.cwd = () => '/';
      setInterval(() => {}, 1000);`,
  });
  const os = process.getBuiltinModule('node:os');
  const properties = (): unknown[] => [
    ...['mine', 'btoa'].map((key) => Object.getOwnPropertyDescriptor(globalThis, key)),
    Object.getOwnPropertyDescriptor(os, 'arch'),
    Object.getOwnPropertyDescriptor(process, 'cwd'),
  ];
  const values = (): unknown[] => [Reflect.get(globalThis, 'mine'), btoa('a'), os.arch(), process.cwd()];
  const [valuesBefore, propertiesBefore] = [values(), properties()];
  await simulate(QUIET, async ({ start }) => {
    await start('a', entry);
    assert.deepEqual(values(), valuesBefore);
  });
  assert.deepEqual(properties(), propertiesBefore);
});

test('a file that changes between simulations is compiled again', async () => {
  const entry = write({ 'main.mjs': 'console.log(1)' });
  assert.deepEqual(await outputs(entry), ['1\n']);
  writeFileSync(entry, 'console.log(22)');
  assert.deepEqual(await outputs(entry), ['22\n']);
});

test("a simulated program shares Coterie's own module instances with the test", async () => {
  const url = new URL('../../src/exports/testing.ts', import.meta.url);
  const entry = write({
    'main.mjs': `import { simulate } from '${url}'; import { createRequire } from 'node:module';
      console.log(simulate === same, createRequire(import.meta.url)(${JSON.stringify(url.pathname)}).simulate === same);`,
  });
  Reflect.set(globalThis, 'same', simulate);
  assert.deepEqual(await outputs(entry).finally(() => Reflect.deleteProperty(globalThis, 'same')), ['true true\n']);
});

test('an optional native addon is missing, and a required one fails the run', async () => {
  const optional = "try { require('./fast.node'); } catch (error) { console.log(error.code); }";
  assert.deepEqual(await outputs(write({ 'main.cjs': optional, 'fast.node': '' })), ['ERR_DLOPEN_DISABLED\n']);
  const required = write({ 'main.cjs': "require('./fast.node');", 'fast.node': '' });
  await assert.rejects(outputs(required), /native addon .*fast\.node cannot be simulated/);
});

test("a finished run's modules are garbage-collected", async () => {
  setFlagsFromString('--expose-gc');
  const collect: () => void = runInNewContext('gc');
  const states: WeakRef<object>[] = [];
  const entry = write({
    'main.mjs': `import state from './state.cjs'; const { cwd } = process;
      process.cwd = () => state && cwd(); globalThis.state = state; states.push(new WeakRef(state));`,
    'state.cjs': '',
  });
  Reflect.set(globalThis, 'states', states);
  for (let run = 0; run < 10; run += 1) await outputs(entry);
  Reflect.deleteProperty(globalThis, 'states');
  await new Promise(setImmediate);
  collect();
  // A leak would keep every instance. V8's caches may keep a few.
  assert.ok(states.length === 10 && states.filter((state) => state.deref()).length < 10);
});
