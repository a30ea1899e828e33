/** Runs commands in a shell, with real pipes, files and devices as their standard streams. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect } from '../../../src/exports/coterie.ts';
import { LONG_TIMEOUT, serveMember } from '../../../src/store/server/served.fixture.ts';
import { execute } from '../../support/command.ts';
import { MAIN, ROOT } from '../../support/paths.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { PATIENCE_MS } from '../../support/until.ts';

const cwd = temporaryDirectory();
const served = await serveMember();
const store = connect(served.address, LONG_TIMEOUT);
const env = { COTERIE_ENDPOINTS: served.address };
after(async () => {
  await store.close();
  await served[Symbol.asyncDispose]();
});

function shell(line: string) {
  const script = `coterie() { "$NODE" "$MAIN" "$@"; }; ${line}`;
  return execute('sh', ['-c', script], { cwd, env: { ...env, NODE: process.execPath, MAIN } });
}

/** Returns the exit code and stderr of a command whose stdout pipe is closed before its first write. */
async function withClosedPipe(...words: string[]) {
  const options = { cwd, env: { ...process.env, ...env }, timeout: PATIENCE_MS, killSignal: 'SIGKILL' } as const;
  const child = spawn(process.execPath, [MAIN, ...words], options);
  child.stdout.destroy();
  const [[code], stderr] = await Promise.all([once(child, 'exit'), text(child.stderr)]);
  return [code, stderr];
}

test('put --stdin reads a pipe or a file, and put warns about a "-" value only with such input', async () => {
  const bytes = randomBytes(300_000);
  writeFileSync(join(cwd, 'value'), bytes);
  await shell('cat value | coterie put piped --stdin && coterie put redirected --stdin < value');
  for (const key of ['piped', 'redirected']) assert.ok(bytes.equals((await store.get(key)).value), key);
  for (const line of ['echo a | coterie put dash -', 'coterie put dash - < value'])
    assert.match((await shell(line)).stderr, /warning: .*--stdin/, line);
  assert.equal((await shell('coterie put dash - < /dev/null')).stderr, '');
});

test('a directory as stdin is an error, and not empty input', async () => {
  for (const line of ['put key --stdin', 'queue add jobs -', 'collection import things/ -']) {
    const { code, stderr } = await shell(`coterie ${line} < .`);
    assert.deepEqual([code, stderr], [2, 'coterie: stdin must be a pipe or a file, but is a directory\n'], line);
  }
});

test('a closed stdout pipe does not change the exit code of check or lab test', async () => {
  await runRecorded(['lab', 'new', 'rpc', join(cwd, 'rpc')]);
  assert.deepEqual(await withClosedPipe('lab', 'test', 'rpc', '--fail-fast'), [1, '']);
  assert.deepEqual(await withClosedPipe('check', 'transport/mistake'), [1, '']);
  assert.deepEqual(await withClosedPipe('check', join(ROOT, 'examples/lock/naive.ts')), [0, '']);
});

test('a closed pipe ends a command that would run until Ctrl-C', async () => {
  await store.put('watched', '');
  assert.deepEqual(await withClosedPipe('watch', 'watched', '--initial'), [0, '']);
  assert.deepEqual(await withClosedPipe('run', 'bully'), [0, '']);
});

test('a full output device gives a one-line error', { skip: !existsSync('/dev/full') }, async () => {
  await store.put('full', '1');
  for (const line of ['get full', 'put full 2', 'collection export f', '--help', 'etcd --version']) {
    const { code, stderr } = await shell(`coterie ${line} > /dev/full`);
    assert.match(stderr, /^coterie: cannot write to standard output: ENOSPC: no space left on device[^,\n]*\n$/, line);
    assert.equal(code, 1, line);
  }
});

test('a short write at the end of an output file is an error', async () => {
  await store.put('large', 'x'.repeat(100_000));
  const { code, stderr } = await shell('ulimit -f 8; NODE_DISABLE_COMPILE_CACHE=1 coterie get large > part');
  assert.match(stderr, /cannot write to standard output: EFBIG/);
  assert.equal(code, 1);
});
