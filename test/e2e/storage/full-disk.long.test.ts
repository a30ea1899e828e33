import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { appendFile, readdir, rm, statfs, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect, open, type Store } from '../../../src/exports/coterie.ts';
import { scrape } from '../../../src/store/server/monitoring/scrape.fixture.ts';
import { freePorts } from '../../support/ports.ts';
import { TestCluster, TestNode } from '../../support/servers/cluster.ts';
import { skipUnless } from '../../support/tools.ts';
import { eventually, until } from '../../support/until.ts';
import { trackTimers } from '../embedded/timers.ts';
import { smallDisk } from './small-disk.ts';

const VALUE = new Uint8Array(100_000).fill(7);

async function isRefused(store: Store, key: string): Promise<boolean> {
  try {
    await store.put(key, VALUE);
    return false;
  } catch (error) {
    assert.equal((error as { code?: string }).code, 'noSpace', String(error));
    return true;
  }
}

test('on a full disk, a member refuses writes but serves reads, deletes and compactions, and recovers once space is freed', async (t) => {
  const disk = await smallDisk(48);
  if (disk === null) return t.skip(skipUnless(false, 'needs root, to mount a file system'));
  const [port = 0, calls = 0] = await freePorts(2);
  const node = new TestNode({ name: 'a', client: `127.0.0.1:${port}`, calls }, join(disk, 'a'), []);
  t.after(async () => {
    await node.kill();
    execFileSync('umount', ['--lazy', disk]);
    await rm(disk, { recursive: true });
  });
  await node.start();
  await using store = connect(node.client);
  const kept: string[] = [];
  for (;;) {
    const key = `key/${kept.length}`;
    if (await isRefused(store, key)) break;
    kept.push(key);
  }
  assert.ok(kept.length > 50, `${kept.length} writes`);
  // another program fills the rest of the disk
  await writeFile(join(disk, 'ballast'), new Uint8Array(1 << 27)).catch(() => undefined);
  await until(
    async () => (await isRefused(store, 'more')) || undefined, // succeeds once the member has checked its free space
    () => node.complaints,
  );
  assert.equal((await scrape(node.client)).get('coterie_store_full{cause="disk"}'), 1);
  for (const key of kept) assert.deepEqual((await store.get(key))?.value, VALUE);
  assert.equal((await store.delete(kept[0] ?? '')).deleted, 1);
  await store.compact((await store.status()).revision);
  await node.kill();
  await node.start();
  assert.ok(await isRefused(store, 'more'));
  await rm(join(disk, 'ballast'));
  const last = kept.at(-1) ?? '';
  await store.delete({ from: 'key/', to: last }); // deleting and compacting frees space without further action
  await store.compact((await store.status()).revision);
  await until(
    async () => !(await isRefused(store, 'more')) || undefined,
    () => node.complaints,
  );
  assert.deepEqual((await store.get(last))?.value, VALUE);
  assert.equal(await store.get(kept[0] ?? ''), null);
});

test('a store whose disk fills while it is idle refuses the very next write, and accepts writes once space is freed', async (t) => {
  const disk = await smallDisk(48);
  if (disk === null) return t.skip(skipUnless(false, 'needs root, to mount a file system'));
  t.after(async () => {
    execFileSync('umount', ['--lazy', disk]);
    await rm(disk, { recursive: true });
  });
  const untilIdle = trackTimers(t);
  const emitWarning = t.mock.method(process, 'emitWarning', () => {});
  await using store = await open(join(disk, 'a'));
  await store.put('kept', VALUE);
  await untilIdle();
  const { bavail, bsize } = await statfs(disk);
  await writeFile(join(disk, 'ballast'), new Uint8Array(bavail * bsize - (1 << 20)));
  assert.ok(await isRefused(store, 'more'));
  assert.deepEqual(
    emitWarning.mock.calls.map(({ arguments: [, options] }) => options.code),
    ['diskShort'],
  );
  await untilIdle();
  await rm(join(disk, 'ballast'));
  assert.ok(!(await isRefused(store, 'more')));
  assert.deepEqual((await store.get('kept'))?.value, VALUE);
});

test('a leader whose disk is full transfers leadership to a member with free space, and writes go on', async (t) => {
  const cluster = await TestCluster.start();
  const full = await cluster.leader();
  const disk = await smallDisk(200);
  t.after(async () => {
    await cluster.killAll();
    if (disk !== null) for (const mounted of [full.directory, disk]) execFileSync('umount', ['--lazy', mounted]);
    if (disk !== null) await rm(disk, { recursive: true });
    await cluster.close();
  });
  if (disk === null) return t.skip(skipUnless(false, 'needs root, to mount a file system'));
  await full.kill();
  execFileSync('cp', ['-a', `${full.directory}/.`, disk]);
  execFileSync('mount', ['--bind', disk, full.directory]);
  await full.start();
  await using store = connect(cluster.endpoints);
  for (let other = await cluster.leader(); other !== full; other = await cluster.leader()) {
    await other.stop();
    await cluster.startAll();
  }
  const { bavail, bsize } = await statfs(disk);
  await writeFile(join(disk, 'ballast'), new Uint8Array(bavail * bsize - (1 << 20)));
  await until(
    async () => (await cluster.leader()) !== full || undefined,
    () => full.complaints,
  );
  for (let index = 0; index < 20; index += 1) await store.put(`key/${index}`, VALUE);
  assert.deepEqual((await store.get('key/7'))?.value, VALUE);

  const status = await until(
    async () => {
      const result = await runRecorded(['status', '--endpoints', cluster.endpoints.join()]);
      return result.code === 0 ? result.stdout : undefined;
    },
    () => 'a healthy status',
  );
  assert.match(
    status,
    new RegExp(`MB \\(low\\).*tolerates 0 failures\\n.*note: ${full.name} \\(.* free\\) is low`, 's'),
  );
  const other = await cluster.leader();
  const lowDisk = async ({ client }: TestNode) => (await scrape(client)).get('coterie_disk_low');
  assert.deepEqual([await lowDisk(full), await lowDisk(other)], [1, 0]);
  const page = async () => (await fetch(`http://${other.client}/`)).text();
  await eventually(async () => /MB free\) is low on disk space/.test(await page()));
  assert.equal((await fetch(`http://${full.client}/readyz`)).status, 200);
});

test('a second restart on a full disk reports the cause, leaves no file behind, and loses nothing', async (t) => {
  const disk = await smallDisk(24);
  if (disk === null) return t.skip(skipUnless(false, 'needs root, to mount a file system'));
  t.after(async () => {
    execFileSync('umount', ['--lazy', disk]);
    await rm(disk, { recursive: true });
  });
  const [directory, ballast] = [join(disk, 'data'), join(disk, 'ballast')];
  const fill = () => assert.rejects(appendFile(ballast, new Uint8Array(1 << 25)), { code: 'ENOSPC' });
  const readKey = async () => {
    await using store = await open(directory);
    return (await store.get('key')).valueText;
  };
  {
    await using store = await open(directory);
    await store.put('key', 'kept');
  }
  await fill();
  assert.equal(await readKey(), 'kept'); // this start uses up the reserved disk space
  await fill();
  const names = await readdir(directory);
  await assert.rejects(readKey(), { code: 'directoryUnusable', message: /The disk is full: free some space/ });
  assert.deepEqual(await readdir(directory), names);
  await rm(ballast);
  assert.equal(await readKey(), 'kept');
});
