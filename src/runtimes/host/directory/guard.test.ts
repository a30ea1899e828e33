// Needs its own process: some tests replace `statSync`.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs, {
  chmodSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { skipWithoutPosix } from '../../../../test/support/tools.ts';
import { pretendNoBirthTimes, pretendTimesOfDeno, pretendUnstableInodes } from '../file-status.fixture.ts';
import { DirectoryGuard } from './guard.ts';
import { DirectoryLock } from './lock.ts';

const POSIX = { skip: skipWithoutPosix() };
const BIRTH_TIMES = {
  skip: POSIX.skip || (fs.statSync(temporaryDirectory()).birthtimeMs === 0 && 'temporary files have no birth time'),
};
/** Longer than a tick of the file system's clock. */
const TICK_MS = 20;

function createStore(path, incarnation) {
  mkdirSync(join(path, 'wal'), { recursive: true });
  writeFileSync(join(path, 'identity.json'), JSON.stringify({ incarnation }));
  writeFileSync(join(path, 'wal', 'segment'), '');
}

async function guarded(t) {
  const path = join(temporaryDirectory(t), 'data');
  createStore(path, 'aaaaaaaaaaaa');
  const guard = DirectoryGuard.create(path, './.data');
  guard.start('aaaaaaaaaaaa');
  t.after(() => guard.close());
  guard.check();
  await sleep(TICK_MS);
  return { path, guard };
}

async function starting(t) {
  const path = join(temporaryDirectory(t), 'data');
  mkdirSync(path);
  const lock = await DirectoryLock.take(path);
  t.after(() => lock.release());
  const guard = DirectoryGuard.create(path, path, structuredClone(lock.claim));
  guard.check();
  await sleep(TICK_MS);
  // A socket cannot be copied.
  for (const entry of readdirSync(path, { withFileTypes: true })) if (entry.isSocket()) rmSync(join(path, entry.name));
  guard.check();
  return { path, guard };
}

const LOSSES = {
  'is deleted': (path) => rmSync(path, { recursive: true }),
  'is moved': (path) => renameSync(path, `${path}.old`),
  'is replaced by a new store': (path) => {
    rmSync(path, { recursive: true });
    createStore(path, 'bbbbbbbbbbbb');
  },
  'is replaced by a copy of itself': (path) => {
    renameSync(path, `${path}.old`);
    execFileSync('cp', ['-a', `${path}.old`, path]); // unlike `fs.cp`, this keeps the exact times of files and folders
  },
  "is overwritten with another store's files": (path) => createStore(path, 'bbbbbbbbbbbb'),
};
for (const [name, lose] of Object.entries(LOSSES)) {
  test(`a check fails when the directory ${name}`, POSIX, async (t) => {
    const { path, guard } = await guarded(t);
    lose(path);
    assert.throws(() => guard.check(), {
      code: 'directoryLost',
      message: /"\.\/\.data" was deleted, moved or replaced/,
    });
  });

  test(`another thread's check fails when the directory ${name}`, POSIX, async (t) => {
    const { path, guard } = await guarded(t);
    const other = new DirectoryGuard(structuredClone(guard.shared));
    other.join();
    t.after(() => other.leave());
    other.check();
    lose(path);
    assert.equal(other.isOwn(), false);
  });

  test(`with Deno's timestamps, a check fails when the directory ${name}`, BIRTH_TIMES, async (t) => {
    pretendTimesOfDeno(t);
    const { path, guard } = await guarded(t);
    lose(path);
    assert.equal(guard.isOwn(), false);
  });

  if (name.includes('overwritten')) continue;
  test(`the startup check fails when the directory ${name}`, POSIX, async (t) => {
    const { path, guard } = await starting(t);
    lose(path);
    assert.equal(guard.isOwn(), false);
  });

  test(`with Deno's timestamps, the startup check fails when the directory ${name}`, BIRTH_TIMES, async (t) => {
    pretendTimesOfDeno(t);
    const { path, guard } = await starting(t);
    lose(path);
    assert.equal(guard.isOwn(), false);
  });
}

test('without birth times, a check fails for a copy that keeps the modification times', POSIX, async (t) => {
  pretendNoBirthTimes(t);
  const { path, guard } = await guarded(t);
  LOSSES['is replaced by a copy of itself'](path);
  assert.equal(guard.isOwn(), false);
});

test("without birth times and with Deno's timestamps, a check fails for a plain copy", POSIX, async (t) => {
  pretendNoBirthTimes(t);
  pretendTimesOfDeno(t);
  const { path, guard } = await guarded(t);
  renameSync(path, `${path}.old`);
  cpSync(`${path}.old`, path, { recursive: true });
  assert.equal(guard.isOwn(), false);
});

test('a check fails when only the storage is deleted', POSIX, async (t) => {
  const { path, guard } = await guarded(t);
  mkdirSync(join(path, 'storage'));
  guard.hold('storage');
  guard.check();
  rmSync(join(path, 'storage'), { recursive: true });
  assert.equal(new DirectoryGuard(guard.shared).isOwn(), false);
});

test('a check passes after a change of mode, and while identity.json is saved again', async (t) => {
  const { path, guard } = await guarded(t);
  const file = join(path, 'identity.json');
  const identity = readFileSync(file);
  const steps = [
    () => chmodSync(file, 0o600),
    () => rmSync(file),
    () => writeFileSync(file, ''),
    () => writeFileSync(file, identity),
  ];
  for (const step of steps) {
    step();
    assert.equal(guard.isOwn(), true, String(step));
  }
});

test('a deleted file marks the directory as lost, also for another thread', POSIX, async (t) => {
  const { path, guard } = await guarded(t);
  const segment = join(path, 'wal', 'segment');
  const descriptor = fs.openSync(segment, 'r');
  t.after(() => fs.closeSync(descriptor));
  const other = new DirectoryGuard(structuredClone(guard.shared));
  other.checkFile(descriptor, segment);
  rmSync(segment);
  assert.throws(() => other.checkFile(descriptor, segment), { code: 'directoryLost' });
  assert.equal(guard.isOwn(), false);
});

test('where inode numbers are unstable, a check passes until the directory is replaced', POSIX, async (t) => {
  const { path, guard } = await guarded(t);
  pretendUnstableInodes(t);
  assert.equal(guard.isOwn(), true);
  rmSync(path, { recursive: true });
  createStore(path, 'aaaaaaaaaaaa');
  assert.equal(guard.isOwn(), false);
});

test('with unstable inode numbers, the startup check passes until the directory is replaced', POSIX, async (t) => {
  const { path, guard } = await starting(t);
  pretendUnstableInodes(t);
  assert.equal(guard.isOwn(), true);
  LOSSES['is replaced by a copy of itself'](path);
  assert.equal(guard.isOwn(), false);
});
