// Slow: the quick run omits this file.
/** Tests the engine inside an application that controls the thread pool, the file descriptors and the directories. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Subprocess } from '../../../../test/support/subprocess.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { DirectoryGuard, IDENTITY_FILE, WAL_FOLDER } from '../directory/guard.ts';
import { isOutOfDescriptors } from '../disk.ts';
import { loadLmdb } from '../installation.ts';
import { keepProcess } from '../time.ts';
import { LmdbEngine, StorageOpenError } from './engine.ts';
import { ShortageRetries, withDescriptorsForThread } from './shortage.ts';

const VALUE = Uint8Array.of(1);

/** Runs statements in a process with few descriptors, and waits until they have finished. */
async function run(directory: string, statements: string): Promise<void> {
  const program = `
    import assert from 'node:assert/strict';
    import fs from 'node:fs';
    import { LmdbEngine } from ${JSON.stringify(new URL('./engine.ts', import.meta.url).href)};
    const directory = ${JSON.stringify(directory)};
    setInterval(() => {}, 1000);
    ${statements}
    console.log('finished');`;
  const words = ['-c', 'ulimit -n 100 && exec "$@"', 'sh', process.execPath, '--input-type=module', '--eval', program];
  await using child = new Subprocess('program').spawn('sh', words, {
    env: { ...process.env, UV_THREADPOOL_SIZE: '1' },
  });
  assert.equal(await child.line(/finished/), 'finished');
}

test('an engine flushes, compacts and closes while the thread pool is blocked', async (t) => {
  const directory = temporaryDirectory(t);
  execFileSync('mkfifo', [join(directory, 'fifo')]);
  await run(
    directory,
    `fs.open(directory + '/fifo', 'r', () => {});
    fs.stat(directory, () => assert.fail('the pool is not blocked'));
    const engine = LmdbEngine.open(directory);
    const storage = engine.storage('kv');
    for (let row = 0; row < 200; row += 1) storage.set(String(row), new Uint8Array(100_000));
    await storage.flush();
    for (let row = 1; row < 200; row += 1) storage.delete(String(row));
    await storage.flush();
    storage.set('later', Uint8Array.of(1));
    await storage.flush();
    await engine.close();`,
  );
  assert.deepEqual(readdirSync(directory).sort(), ['1', 'clean-close', 'fifo']);
});

test('a flush waits for descriptors to start its thread and to open a compacted file', async (t) => {
  await run(
    temporaryDirectory(t),
    `const held = [];
    const causes = [];
    const takeAll = () => assert.throws(() => { for (;;) held.push(fs.openSync(directory)); }, { code: 'EMFILE' });
    const release = () => held.splice(0).forEach((descriptor) => fs.closeSync(descriptor));
    const engine = LmdbEngine.open(directory, (cause) => {
      causes.push(cause.code);
      release();
    });
    const storage = engine.storage('kv');
    const flush = (key) => (storage.set(key, Uint8Array.of(1)), storage.flush());
    takeAll();
    assert.throws(() => LmdbEngine.open(fs.mkdtempSync(directory + '/other')), /no free file descriptors/);
    await flush('a');
    takeAll();
    await assert.rejects(engine.reclaim(), { code: 'EMFILE' });
    await flush('b');
    release();
    await engine.reclaim();
    takeAll();
    await flush('c');
    assert.deepEqual(causes, ['EMFILE', 'EMFILE']);
    assert.equal([...storage.entries('', 'z')].length, 3);
    takeAll();
    await engine.close();
    release();`,
  );
});

test('a thread that fails to start for lack of descriptors is started again', async (t) => {
  const causes: unknown[] = [];
  const directory = temporaryDirectory(t);
  const retries = new ShortageRetries(DirectoryGuard.create(directory), (cause) => causes.push(cause));
  const start = async (): Promise<string> => {
    if (causes.length === 0) throw new Error('Cannot read package config /app/package.json: too many open files.');
    return 'started';
  };
  t.after(keepProcess());
  assert.equal(await retries.run(() => withDescriptorsForThread(directory, start)), 'started');
  assert.deepEqual(causes.map(isOutOfDescriptors), [true]);
});

test('a compacted copy that cannot be opened is abandoned, and later flushes are durable', async (t) => {
  const directory = temporaryDirectory(t);
  const engine = LmdbEngine.open(directory);
  const storage = engine.storage('kv');
  const open = t.mock.method(loadLmdb(), 'open', () => assert.fail('out of memory'));
  await assert.rejects(engine.reclaim(), /out of memory/);
  open.mock.restore();
  storage.set('later', VALUE);
  await storage.flush();
  await engine.close();
  const again = LmdbEngine.open(directory);
  assert.deepEqual(again.storage('kv').get('later'), VALUE);
  await again.close();
});

function openGuarded(t: TestContext, directory: string): LmdbEngine {
  mkdirSync(join(directory, WAL_FOLDER), { recursive: true });
  writeFileSync(join(directory, IDENTITY_FILE), 'incarnation');
  const guard = DirectoryGuard.create(directory);
  guard.start('incarnation');
  t.after(() => guard.close());
  return LmdbEngine.openFor(join(directory, 'storage'), { guard, onFull: () => {} });
}

function describeFiles(directory: string): string[] {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  return names.map((name) => `${name} ${statSync(join(directory, name), { bigint: true }).ctimeNs}`);
}

test('an engine whose directory was replaced touches nothing there, and closes', async (t) => {
  const directory = join(temporaryDirectory(t), 'data');
  const engine = openGuarded(t, directory);
  const storage = engine.storage('kv');
  rmSync(directory, { recursive: true });
  const successor = openGuarded(t, directory);
  successor.storage('kv');
  const before = describeFiles(directory);
  storage.set('key', VALUE);
  await assert.rejects(storage.flush(), { code: 'directoryLost' });
  await assert.rejects(engine.reclaim(), { code: 'directoryLost' });
  assert.throws(() => engine.storage('other'), { code: 'directoryLost' });
  await engine.close();
  assert.deepEqual(describeFiles(directory), before);
  await successor.close();
});

test('the first flush does not write to a copy that has replaced the directory', async (t) => {
  const directory = join(temporaryDirectory(t), 'data');
  const engine = openGuarded(t, directory);
  engine.storage('kv').set('key', VALUE);
  const flushed = engine.storage('kv').flush();
  renameSync(directory, `${directory}.old`); // before the writer thread has started
  cpSync(`${directory}.old`, directory, { recursive: true });
  const before = describeFiles(directory);
  await assert.rejects(flushed, { code: 'directoryLost' });
  await engine.close();
  assert.deepEqual(describeFiles(directory), before);
});

test('a flush fails if only the files of the storage were deleted', async (t) => {
  const directory = temporaryDirectory(t);
  const engine = openGuarded(t, directory);
  engine.storage('kv').set('key', VALUE);
  rmSync(join(directory, 'storage'), { recursive: true });
  await assert.rejects(engine.storage('kv').flush(), { code: 'ENOENT' });
  await engine.close();
  assert.deepEqual(readdirSync(directory).sort(), [IDENTITY_FILE, WAL_FOLDER]);
});

test('only corruption errors advise a restore', () => {
  const messageFor = (cause: Error) => new StorageOpenError('storage', cause).message;
  for (const code of ['EACCES', 'EMFILE', 'ENOSPC', 'ENOMEM', 'EROFS', 'ERR_ACCESS_DENIED'])
    assert.doesNotMatch(messageFor(Object.assign(new Error(code), { code })), /restore|replace/);
  assert.match(messageFor(new Error('MDB_INVALID: File is not an LMDB file')), /restore/);
});
