import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { eventually } from '../../../test/support/until.ts';
import { servedCollections, usersOf } from '../commands/collections/served-collections.fixture.ts';
import { OutputError } from './stdout.ts';

const { store, cli } = await servedCollections();

/** Returns a stdout on which every write fails. */
function failing(code: string) {
  const stdout = {
    attempts: 0,
    write: async () => {
      stdout.attempts += 1;
      throw new OutputError(Object.assign(new Error(code), { code }));
    },
  };
  return stdout;
}

const STREAMS = ['get k --prefix', 'queue list mail', 'watch k --prefix --initial', 'elect leader --listen'];

async function fill(): Promise<void> {
  for (const key of ['k1', 'k2']) await store.put(key, '');
  await store.queue('mail').addMany([{ value: 1 }, { value: 2 }]);
}

test('after a closed pipe, a command runs to its end, and exits quietly with its own code', async () => {
  await usersOf(store).put('u1', { email: 'a' });
  for (const id of ['u2', 'u3']) await store.put(`users/${id}`, JSON.stringify({ email: id }));
  for (const [line, code] of [
    ['collection verify users/', 1],
    ['collection repair users/', 0],
    ['collection verify users/', 0],
    ['put k 1 --if-absent', 0],
    ['put k 1 --if-absent', 1],
    ['--help', 0],
  ])
    assert.deepEqual(await cli(line, failing('EPIPE')), { code, stdout: '', stderr: '' }, line);
});

test('a streaming command stops quietly when its pipe is closed', async () => {
  await fill();
  const lease = (await cli('lease grant 60')).stdout.trim();
  for (const line of [...STREAMS, 'elect leader', `lease keep-alive ${lease}`]) {
    const stdout = failing('EPIPE');
    assert.deepEqual(await cli(line, stdout), { code: 0, stdout: '', stderr: '' }, line);
    assert.equal(stdout.attempts, 1, line);
  }
  assert.equal(await store.count({ prefix: 'leader/' }), 0, 'the leader has resigned');
});

/** Repeats backups until the command ends, and interrupts it once it has saved three. */
async function repeatBackups(directory: string, code: string) {
  let hasEnded = false;
  const saved = () => readdirSync(directory).filter((name) => !name.endsWith('.part')).length;
  const interrupted = eventually(() => hasEnded || saved() >= 3).then(() => {});
  const printed = await cli(`backup ${directory} --every 1s`, {
    ...failing(code),
    interrupted: () => interrupted,
  });
  hasEnded = true;
  await interrupted;
  return { ...printed, saved: saved() };
}

test('a closed pipe ends repeated backups, with an error', async (t) => {
  const { code, stderr, saved } = await repeatBackups(temporaryDirectory(t), 'EPIPE');
  assert.deepEqual([code, saved], [1, 1]);
  assert.match(stderr, /^coterie: .* no further backups .*\n$/);
});

test('a full disk on stdout does not stop repeated backups', async (t) => {
  assert.ok((await repeatBackups(temporaryDirectory(t), 'ENOSPC')).saved >= 3);
});

test('any other stdout failure is reported once, and the exit code is not 0', async () => {
  await fill();
  for (const line of [...STREAMS, 'status', 'queue add mail 3', '--version', 'serve --help', 'lease --help']) {
    const { code, stderr } = await cli(line, failing('ENOSPC'));
    assert.match(stderr, /^coterie: cannot write to standard output: ENOSPC.*\n$/, line);
    assert.equal(code, 1, line);
  }
});

test('an output error after a change says that the change took effect, also as JSON', async () => {
  const { code, message } = JSON.parse((await cli('incr n --json', failing('ENOSPC'))).stderr);
  assert.equal(code, 'failed');
  assert.match(message, /any change still takes effect/);
  assert.equal((await store.get('n')).valueText, '1');
});
