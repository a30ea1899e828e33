// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { TEST_HOST } from '../test-host.fixture.ts';
import { keepProcess } from '../time.ts';
import { dataPath } from './data-path.ts';
import { DataDirectory, DirectoryError, lockDirectory, ownerOf } from './directory.ts';
import { EMPTY_HISTORY, withNewIncarnation } from './incarnations.ts';
import { KnownPeers } from './known-peers.ts';
import { DirectoryHeldError } from './lock.ts';

const IDENTITY = { node: 'a', cluster: 'test' };

test("a directory is created, records its owner's identity, and can be reopened", async (t) => {
  const path = join(temporaryDirectory(t), 'not', 'there', 'yet');
  for (let life = 0; life < 2; life += 1) {
    const directory = await DataDirectory.open(path, IDENTITY);
    await directory.close();
  }
  assert.deepEqual(JSON.parse(await readFile(join(path, 'identity.json'), 'utf8')), {
    format: 11,
    ...IDENTITY,
    clusterId: '',
    lineage: { starts: 0, lives: [] },
  });
  assert.deepEqual((await readdir(path)).sort(), ['identity.json', 'reserve']);
});

test('opening a directory upgrades its format, unless the open is refused', async (t) => {
  const path = temporaryDirectory(t);
  const file = join(path, 'identity.json');
  for (const format of [4, 6, 7, 8, 9, 10]) {
    const stored = { format, ...IDENTITY, clusterId: '1', lineage: { starts: 3, lives: [] } };
    await writeFile(file, JSON.stringify(stored));
    await assert.rejects(DataDirectory.open(path, { ...IDENTITY, node: 'b' }), { code: 'directoryForeign' });
    assert.deepEqual(JSON.parse(await readFile(file, 'utf8')), stored);
    const directory = await DataDirectory.open(path, IDENTITY);
    const opened = JSON.parse(await readFile(file, 'utf8'));
    await directory.close();
    assert.deepEqual(opened, { ...stored, format: 11 });
  }
});

test('the directory of another node or cluster is refused, with both names', async (t) => {
  const path = temporaryDirectory(t);
  await (await DataDirectory.open(path, IDENTITY)).close();
  for (const asked of [
    { node: 'b', cluster: 'test' },
    { node: 'a', cluster: 'other' },
  ]) {
    await assert.rejects(DataDirectory.open(path, asked), (error) => {
      assert.ok(error instanceof DirectoryError);
      assert.equal(error.code, 'directoryForeign');
      assert.match(error.message, /belongs to node "a" of cluster "test"/);
      assert.ok(error.message.includes(`node "${asked.node}" of cluster "${asked.cluster}" was asked to use it`));
      return true;
    });
  }
  await (await DataDirectory.open(path, IDENTITY)).close();
});

test('a directory is matched by cluster id once it has one, even if the cluster is renamed', async (t) => {
  const path = temporaryDirectory(t);
  const directory = await DataDirectory.open(path, IDENTITY);
  await directory.identify('1d');
  await directory.identify('1d');
  await assert.rejects(directory.identify('2d'), { code: 'directoryForeign', message: /belongs to cluster 1d, but/ });
  await directory.close();
  const again = await DataDirectory.open(path, { node: 'a', cluster: 'longer' });
  assert.deepEqual([again.cluster, again.clusterId], ['test', '1d']);
  await again.close();
  await assert.rejects(DataDirectory.open(path, { node: 'b', cluster: 'test' }), { code: 'directoryForeign' });
});

test('the directory of an interrupted restore is refused, even before it has storage', async (t) => {
  const path = temporaryDirectory(t);
  await writeFile(join(path, 'restore-incomplete'), '');
  await assert.rejects(DataDirectory.open(path, IDENTITY), { message: /restore or copy .* did not finish/ });
});

test('an unreadable identity file is an error', async (t) => {
  const path = temporaryDirectory(t);
  for (const text of ['', '{"format":', '{"format":6,"node":"a","cluster":"test"}', 'null']) {
    await writeFile(join(path, 'identity.json'), text);
    const expected = { code: 'directoryFormat', message: /identity\.json is damaged\. Restore that file/ };
    await assert.rejects(DataDirectory.open(path, IDENTITY), expected, text);
  }
});

test('data of an unsupported version is refused, with migration instructions', async (t) => {
  const path = temporaryDirectory(t);
  const refused = async (identity: object): Promise<string> => {
    await writeFile(join(path, 'identity.json'), JSON.stringify(identity));
    const error: unknown = await DataDirectory.open(path, IDENTITY).catch((reason: unknown) => reason);
    assert.ok(error instanceof DirectoryError && error.code === 'directoryFormat');
    return error.message.replaceAll(path, 'DIR');
  };
  assert.match(await refused({ format: 2 }), /^an earlier version .*\(format 2, expected 12\).*'coterie migrate'/);
  assert.match(await refused({ format: 99 }), /^a later version .*\(format 99, expected 12\)\. Start that version, or/);
});

test('a directory that another version is using is reported as in use', async (t) => {
  const path = temporaryDirectory(t);
  const directory = await DataDirectory.open(path, IDENTITY);
  await writeFile(join(path, 'identity.json'), JSON.stringify({ format: 99 }));
  await assert.rejects(ownerOf(path), { code: 'directoryHeld' });
  await directory.close();
  await assert.rejects(ownerOf(path), { code: 'directoryFormat' });
});

test('a path that can not be a directory is refused with the reason', async (t) => {
  const path = join(temporaryDirectory(t), 'file');
  await writeFile(path, '');
  await assert.rejects(DataDirectory.open(path, IDENTITY), (error) => {
    assert.ok(error instanceof DirectoryError);
    assert.equal(error.code, 'directoryUnusable');
    assert.match(error.message, /cannot use ".*file" as the data directory: E(EXIST|NOTDIR)/);
    return true;
  });
});

test('a second holder in the same process is refused', async (t) => {
  const path = temporaryDirectory(t);
  const directory = await DataDirectory.open(path, IDENTITY);
  await assert.rejects(DataDirectory.open(path, IDENTITY), (error) => {
    assert.ok(error instanceof DirectoryHeldError);
    assert.equal(error.pid, process.pid);
    assert.match(error.message, new RegExp(`in use by this process \\(${process.pid}\\): ".*", since 20`));
    return true;
  });
  await directory.close();
  await (await DataDirectory.open(path, IDENTITY)).close();
});

test("a live process's lock is respected, and a dead process's lock is ignored", async (t) => {
  const path = temporaryDirectory(t);
  const holder = spawn(process.execPath, [TEST_HOST, 'hold', path, '--user', 'root:secret'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  t.after(() => holder.kill('SIGKILL'));
  await once(holder.stdout, 'data');
  await assert.rejects(DataDirectory.open(path, IDENTITY), (error) => {
    assert.ok(error instanceof DirectoryHeldError);
    assert.equal(error.pid, holder.pid);
    assert.doesNotMatch(error.message, /secret/);
    assert.match(error.message, /in use by process \d+: ".*test-host.fixture.ts hold .*", since 20/);
    return true;
  });
  holder.kill('SIGKILL');
  await once(holder, 'exit');
  assert.equal((await readdir(path)).filter((name) => name.startsWith('lock-')).length, 1);
  const directory = await DataDirectory.open(path, IDENTITY);
  assert.equal((await readdir(path)).filter((name) => name.startsWith('lock-')).length, 1);
  await directory.close();
});

test('a lock is stale if its pid has been reused by another process', async (t) => {
  const path = temporaryDirectory(t);
  const earlier = `lock-${process.pid}-00000000.1-0a0a0a0a-0000-4000-8000-000000000000`;
  await writeFile(join(path, earlier), '');
  const directory = await DataDirectory.open(path, IDENTITY);
  await directory.close();
  assert.deepEqual((await readdir(path)).sort(), ['identity.json', 'reserve']);
});

test('at most one of many concurrent starts acquires the directory', async (t) => {
  const path = temporaryDirectory(t);
  let won = 0;
  for (let round = 0; round < 10; round += 1) {
    const attempts = await Promise.allSettled(Array.from({ length: 8 }, () => DataDirectory.open(path, IDENTITY)));
    const holders = attempts.filter((attempt) => attempt.status === 'fulfilled');
    for (const attempt of attempts) {
      if (attempt.status === 'rejected')
        assert.ok(attempt.reason instanceof DirectoryHeldError, String(attempt.reason));
    }
    assert.ok(holders.length <= 1, `${holders.length} hold it`);
    won += holders.length;
    for (const { value } of holders) await value.close();
    await rm(join(path, 'identity.json'), { force: true });
  }
  assert.ok(won > 0);
});

const outOfDescriptors = () => Promise.reject(Object.assign(new Error('too many open files'), { code: 'EMFILE' }));

test('an update of the identity waits for a free descriptor, until the node closes', async (t) => {
  t.after(keepProcess());
  const path = temporaryDirectory(t);
  const directory = await DataDirectory.open(path, IDENTITY);
  const replace = t.mock.method(directory.disk, 'replace');
  replace.mock.mockImplementationOnce(outOfDescriptors);
  await directory.identify('first');
  assert.equal(replace.mock.callCount(), 2);

  replace.mock.mockImplementation(outOfDescriptors);
  const update = directory.identify('second', { leaves: true });
  directory.stopWaiting();
  await assert.rejects(update, { code: 'EMFILE' });
  await directory.close();
  assert.equal((await ownerOf(path)).clusterId, 'first');
});

test('peers.json is saved again after a save that had no free descriptor', async (t) => {
  t.after(keepProcess());
  const saved = Promise.withResolvers();
  const [replace, onFailed] = [t.mock.fn((_file, text) => saved.resolve(text)), t.mock.fn()];
  replace.mock.mockImplementationOnce(outOfDescriptors);
  const peers = await KnownPeers.open(join(temporaryDirectory(t), 'peers.json'), onFailed, replace);
  peers.recordIncarnation('b', withNewIncarnation(EMPTY_HISTORY, 0));
  assert.deepEqual(Object.keys(JSON.parse(await saved.promise)), ['b']);
  assert.equal(onFailed.mock.callCount(), 1);
  await peers.close();
});

test('threads of a node that lost its lock can no longer write once the next node starts', async (t) => {
  const path = temporaryDirectory(t);
  const lock = await lockDirectory(dataPath(path), false);
  const dead = await DataDirectory.open(path, IDENTITY, lock.claim);
  await dead.beginIncarnation(0);
  const segment = await dead.disk.create(join(path, 'wal', 'segment'));
  await lock.release();
  const next = await DataDirectory.open(path, IDENTITY);
  await next.beginIncarnation(0);
  await assert.rejects(segment.write(Uint8Array.of(1), 0), /was deleted, moved or replaced/);
  next.guard.check();
  await Promise.all([dead.close(), next.close()]);
});
