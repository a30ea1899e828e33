import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { MessageChannel } from 'node:worker_threads';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { skipWithoutPosix } from '../../../../test/support/tools.ts';
import { DirectoryGuard } from '../directory/guard.ts';
import { acceptConnection } from './service.ts';
import { SharedWrite } from './shared-write.ts';
import { ThreadDisk } from './thread-disk.ts';

function openDisk(t) {
  const path = join(temporaryDirectory(t), 'data');
  mkdirSync(join(path, 'wal'), { recursive: true });
  const guard = DirectoryGuard.create(path);
  guard.start('aaaaaaaaaaaa');
  const disk = new ThreadDisk(guard);
  t.after(() => disk.close().then(() => guard.close()));
  return { path, disk, guard };
}

test('a file is written at the given offsets, also after a rename, and the caller keeps its buffer', async (t) => {
  const { path, disk } = openDisk(t);
  const bytes = Buffer.from('..abcdef..');
  const file = await disk.create(join(path, 'old'));
  await file.write(bytes.subarray(2, 8), 0);
  await disk.rename(join(path, 'old'), join(path, 'new'));
  await file.write(bytes.subarray(2, 4), 6);
  await file.note(Buffer.from('X'), 1);
  await file.close();
  assert.equal(readFileSync(join(path, 'new'), 'utf8'), 'aXcdefab');
  assert.equal(await disk.lengthOf(join(path, 'new')), 8);
  assert.equal(bytes.toString(), '..abcdef..');
});

test('writes that overlap in time, and large ones, each keep their own bytes', async (t) => {
  const { path, disk } = openDisk(t);
  const file = await disk.create(join(path, 'file'));
  const parts = [Buffer.from('one'), Buffer.from('two'), Buffer.alloc(100_000, 'x')];
  await Promise.all([file.write(parts[0], 0), file.write(parts[1], 3)]);
  await file.write(parts[2], 6);
  assert.ok(readFileSync(join(path, 'file')).equals(Buffer.concat(parts)));
});

test('a failure keeps its code and path, and fails no other operation', async (t) => {
  const { path, disk } = openDisk(t);
  const missing = join(path, 'missing');
  const [failed, written] = [disk.open(missing), disk.replace(join(path, 'small'), 'text')];
  await assert.rejects(failed, { code: 'ENOENT', path: missing });
  await written;
  assert.equal(readFileSync(join(path, 'small'), 'utf8'), 'text');
});

test('a failed replacement leaves no temporary file', async (t) => {
  const { path, disk } = openDisk(t);
  await assert.rejects(disk.replace(join(path, 'wal'), 'text'), { syscall: 'rename' });
  assert.deepEqual(readdirSync(path), ['wal']);
});

test('closing waits for earlier operations, and leaves other disks working', async (t) => {
  const [first, second] = [openDisk(t), openDisk(t)];
  void first.disk.replace(join(first.path, 'small'), 'text');
  await first.disk.close();
  assert.equal(readFileSync(join(first.path, 'small'), 'utf8'), 'text');
  await assert.rejects(first.disk.roomIn(first.path), { message: 'the data directory is closed' });
  assert.ok((await second.disk.roomIn(second.path)) > 0);
});

test('no operation touches a directory that has been replaced', { skip: skipWithoutPosix() }, async (t) => {
  const { path, disk } = openDisk(t);
  const name = join(path, 'wal', 'segment');
  const file = await disk.create(name);
  rmSync(path, { recursive: true });
  mkdirSync(join(path, 'wal'), { recursive: true });
  writeFileSync(name, 'theirs');
  for (const operation of [
    () => disk.create(name),
    () => disk.open(name),
    () => disk.rename(name, `${name}.old`),
    () => disk.remove(name),
    () => disk.replace(name, 'ours'),
    () => file.write(Buffer.from('ours'), 0),
  ])
    await assert.rejects(operation, { code: 'directoryLost' }, String(operation));
  await file.close();
  assert.deepEqual(readdirSync(join(path, 'wal')), ['segment']);
  assert.equal(readFileSync(name, 'utf8'), 'theirs');
});

test('a write fails if only its file was deleted, and not the directory', { skip: skipWithoutPosix() }, async (t) => {
  const { path, disk } = openDisk(t);
  const name = join(path, 'wal', 'segment');
  const file = await disk.create(name);
  rmSync(name);
  await assert.rejects(file.write(Buffer.from('lost'), 0), { code: 'directoryLost' });
});

test('a folder replaced before the disk thread opens it counts as a lost directory', {
  skip: skipWithoutPosix(),
}, async (t) => {
  const { path, disk, guard } = openDisk(t);
  await disk.joinGuard();
  const storage = join(path, 'storage');
  mkdirSync(storage);
  guard.hold('storage');
  rmSync(storage, { recursive: true });
  mkdirSync(storage);
  await assert.rejects(disk.joinGuard(), { code: 'directoryLost' });
  await assert.rejects(disk.replace(join(path, 'small'), 'ours'), { code: 'directoryLost' });
});

test('a file replaced before both threads have opened it counts as a lost directory', {
  skip: skipWithoutPosix(),
}, async (t) => {
  const { path, disk } = openDisk(t);
  await disk.joinGuard();
  const name = join(path, 'wal', 'segment');
  const created = disk.create(name);
  // This thread does not receive the reply while it blocks.
  while (!existsSync(name)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
  rmSync(name);
  writeFileSync(name, 'theirs');
  await assert.rejects(created, { code: 'directoryLost' });
});

test('a request is dropped if the thread of its node has ended', async (t) => {
  const { path, guard } = openDisk(t);
  const hasThreadEnded = new Int32Array(new SharedArrayBuffer(4));
  const { port1: port, port2 } = new MessageChannel();
  t.after(() => port.close());
  acceptConnection({ port: port2, disk: { guard: guard.shared, write: new SharedWrite().memory, hasThreadEnded } });
  port.postMessage(['replace', join(path, 'early'), 'text']);
  await once(port, 'message');
  port.postMessage(['replace', join(path, 'late'), 'text']);
  await once(port2, 'message');
  hasThreadEnded[0] = 1;
  await setImmediate();
  assert.deepEqual(readdirSync(path).sort(), ['early', 'wal']);
});
