/** Follows "A disk is full" of docs/operations/space.md. A disk of 128 MiB has a reserve of 32 MiB. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect, op, open, type Store } from '../../../src/exports/coterie.ts';
import { scrape } from '../../../src/store/server/monitoring/scrape.fixture.ts';
import { MAIN } from '../../support/paths.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { skipUnless } from '../../support/tools.ts';
import { findSecrets, secret } from '../purge/secrets.ts';
import { smallDisk } from './small-disk.ts';

const MiB = 2 ** 20;
const DISK_MIB = 128;
const VALUE = new Uint8Array(100_000).fill(7);
/** The current values take 15 MB, so a copy of them does not fit beside the reserve. */
const KEYS = 150;
const SMALL_KEYS = 60_000;

const probe = await smallDisk(1);
if (probe !== null) unmount(probe);
const options = { skip: skipUnless(probe !== null, 'needs root, to mount a file system'), timeout: 300_000 };

function unmount(disk: string): void {
  execFileSync('umount', ['--lazy', disk]);
  rmSync(disk, { recursive: true });
}

function freeMiB(disk: string): number {
  const { bavail, bsize } = statfsSync(disk);
  return (bavail * bsize) / MiB;
}

/** Returns a function that returns the minimum free space seen so far. */
function watchDisks(t: TestContext, disks: readonly string[]): () => number {
  let least = Number.POSITIVE_INFINITY;
  const timer = setInterval(() => (least = Math.min(least, ...disks.map(freeMiB))), 5);
  t.after(() => clearInterval(timer));
  return () => {
    clearInterval(timer);
    return least;
  };
}

/** Fills the disk as another program would, leaving `leftMiB` free. */
function addBallast(disk: string, leftMiB: number): void {
  writeFileSync(join(disk, 'ballast'), new Uint8Array(Math.floor((freeMiB(disk) - leftMiB) * MiB)));
}

async function emptyDisk(t: TestContext): Promise<string> {
  const disk = await smallDisk(DISK_MIB);
  assert.ok(disk !== null);
  t.after(() => unmount(disk));
  t.mock.method(process, 'emitWarning', () => {});
  return disk;
}

/** Starts members that each have their own disk. */
async function startCluster(t: TestContext, count: number) {
  const cluster = await TestCluster.prepare(count, [], MAIN);
  const disks = cluster.nodes.map(({ directory }) => directory);
  for (const disk of disks) {
    mkdirSync(disk);
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${DISK_MIB}m,mode=700`, 'tmpfs', disk]);
  }
  t.after(async () => {
    await cluster.killAll();
    for (const disk of disks) unmount(disk);
    await cluster.close();
  });
  await cluster.startAll();
  const coterie = (...words: string[]) => succeed(...words, '--endpoints', cluster.endpoints.join());
  return { cluster, disks, coterie };
}

async function succeed(...words: string[]): Promise<string> {
  const { code, stdout, stderr } = await runRecorded(words);
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

async function isAccepted(write: Promise<unknown>): Promise<boolean> {
  try {
    await write;
    return true;
  } catch (error) {
    assert.equal(error.code, 'noSpace', String(error));
    return false;
  }
}

function putLarge(store: Store, count: number): Promise<unknown> {
  const key = count % KEYS;
  return store.put(key < KEYS / 10 ? `old/${key}` : `data/${key % 10}/${key}`, VALUE);
}

/** Writes 100 small values. Each pass over the keys has another order. */
function putScattered(store: Store, count: number): Promise<unknown> {
  const step = [1, 7_919, 104_729, 15_485_863][Math.floor((100 * count) / SMALL_KEYS) % 4];
  const numbers = Array.from({ length: 100 }, (_, at) => ((100 * count + at) * step) % SMALL_KEYS);
  return store.commit({ success: numbers.map((number) => op.put(`key/${number}`, VALUE.subarray(0, 200))) });
}

/**
 * Writes until eight attempts in a row are refused. A fast load is briefly refused earlier, because its next flush
 * needs space.
 */
async function fill(write: (count: number) => Promise<unknown>): Promise<void> {
  for (let count = 0, refusals = 0; refusals < 8;) {
    if (await isAccepted(write(count))) [count, refusals] = [count + 1, 0];
    else refusals += await sleep(250, 1);
  }
}

/** Makes `writes` writes. Retries each for up to two minutes, to allow for a slow machine. */
async function writeAgain(writes: number, write: (count: number) => Promise<unknown>): Promise<void> {
  for (let count = 0; count < writes; count += 1) {
    for (let refusals = 0; !(await isAccepted(write(count))); refusals += await sleep(100, 1))
      assert.ok(refusals < 1_200, `write ${count} is still refused`);
  }
}

for (const [name, members, splits] of [
  ['one member', 1, []],
  ['three members', 3, []],
  ['shards', 3, ['data/3', 'data/6']],
] as const) {
  test(`writes resume after del and compact --all, in the file's free pages: ${name}`, options, async (t) => {
    const { cluster, disks, coterie } = await startCluster(t, members);
    if (splits.length > 0) await coterie('shards', 'grow');
    for (const key of splits) await coterie('shards', 'split', key);
    await using store = connect(cluster.endpoints, { timeoutMs: 60_000 });
    await fill((count) => putLarge(store, count));
    const leastMiB = watchDisks(t, disks);
    await coterie('del', 'old/', '--prefix');
    await coterie('compact', '--all');
    await writeAgain(100, (count) => putLarge(store, KEYS / 10 + count));
    assert.ok(leastMiB() > 16, 'the log keeps its half of the reserve');
    assert.equal(await store.count({ prefix: 'old/' }), 0);
    assert.equal(await store.count({ prefix: 'data/' }), KEYS - KEYS / 10);
    if (members > 1) return;
    assert.equal(await coterie('alarm', 'disarm'), 'no active alarms\n');
    assert.doesNotMatch(await coterie('status'), /\(low\)|problem/);
    assert.equal((await scrape(cluster.endpoints[0])).get('coterie_disk_low'), 0);
  });
}

test('a defragmentation that does not fit beside the reserve is refused, and takes no space', options, async (t) => {
  const { cluster, disks } = await startCluster(t, 1);
  await using store = connect(cluster.endpoints, { timeoutMs: 60_000 });
  await writeAgain(KEYS, (count) => putLarge(store, count));
  const defragment = () => fetch(`http://${cluster.endpoints[0]}/v3/maintenance/defragment`, { method: 'POST' });
  assert.equal((await defragment()).status, 200);
  addBallast(disks[0], 40);
  const leastMiB = watchDisks(t, disks);
  const { message } = await (await defragment()).json();
  assert.match(message, /cannot defragment: a copy .* needs 1\d\.\d MB beside a reserve of 33.6 MB, .* free some/);
  assert.ok(leastMiB() > 32);
});

test(
  'a compaction of small, scattered rows does not fill the disk with the pages that it copies',
  options,
  async (t) => {
    const disk = await emptyDisk(t);
    await using store = await open(join(disk, 'a'), { timeoutMs: 60_000 });
    const putSmall = (count: number) => putScattered(store, count);
    await fill(putSmall);
    const leastMiB = watchDisks(t, [disk]);
    await store.compact((await store.status()).revision);
    await writeAgain(100, putSmall);
    assert.ok(leastMiB() > 8);
    assert.equal(await store.count({ prefix: 'key/' }), SMALL_KEYS);
  },
);

test(
  'a backup of a full disk succeeds, but fails before a compaction takes the space of the log',
  options,
  async (t) => {
    const { cluster, disks, coterie } = await startCluster(t, 1);
    await using store = connect(cluster.endpoints, { timeoutMs: 60_000 });
    await fill((count) => putScattered(store, count));
    const leastMiB = watchDisks(t, disks);
    const startBackup = () => fetch(`http://${cluster.endpoints[0]}/v3/maintenance/snapshot`, { method: 'POST' });
    const endOf = async (backup: Response) => (await backup.text()).slice(-400);
    const beforeCompaction = await startBackup();
    for (let key = 0; key < 10; key += 1) await sleep(150, await store.delete(`key/${key}`));
    assert.doesNotMatch(await endOf(beforeCompaction), /"error"/);
    const duringCompaction = await startBackup();
    await coterie('compact', '--all');
    await writeAgain(100, (count) => putScattered(store, count));
    assert.ok(leastMiB() > 16, 'the log keeps its half of the reserve');
    assert.match(await endOf(duringCompaction), /released, because it made the data file grow .* Start a new backup/);
  },
);

test("an embedded store's next write after compact() succeeds", options, async (t) => {
  await using store = await open(join(await emptyDisk(t), 'a'));
  await fill((count) => putLarge(store, count));
  await store.compact((await store.status()).revision);
  await store.put('more', VALUE);
});

test('compact --all --data frees the disk of a closed store', options, async (t) => {
  const data = ['--data', join(await emptyDisk(t), 'a')];
  {
    await using store = await open(data[1]);
    await fill((count) => putLarge(store, count));
  }
  addBallast(join(data[1], '..'), 24);
  assert.match((await runRecorded(['put', 'more', '1', ...data])).stderr, /reserve .* compact --all --data/);
  await succeed('del', 'old/', '--prefix', ...data);
  await succeed('compact', '--all', ...data);
  await succeed('put', 'more', '1', ...data);
});

test('get --data does not wait for an unfinished compaction of a full disk', options, async (t) => {
  const disk = await emptyDisk(t);
  const directory = join(disk, 'a');
  let historyBytes: number;
  {
    await using store = await open(directory, { timeoutMs: 60_000 });
    const puts = Array.from({ length: 100 }, (_, key) => op.put(`key/${key}`, 'value'));
    for (let count = 0; count < 2_000; count += 1) await store.commit({ success: puts });
    const { revision, storageBytesInUse } = await store.status();
    historyBytes = storageBytesInUse;
    await store.compact(revision);
  }
  addBallast(disk, 12);
  assert.equal(await succeed('get', 'key/1', '--data', directory), 'value\n');
  rmSync(join(disk, 'ballast'));
  await using store = await open(directory);
  assert.ok((await store.status()).storageBytesInUse > historyBytes / 4);
});

for (const leftMiB of [0.5, 6]) {
  test(`deletes and compaction work if another program leaves ${leftMiB} MiB`, options, async (t) => {
    const { cluster, disks, coterie } = await startCluster(t, 1);
    await using store = connect(cluster.endpoints, { timeoutMs: 60_000 });
    await writeAgain(3 * KEYS, (count) => putLarge(store, count));
    await cluster.nodes[0].stop(); // flushes
    addBallast(disks[0], leftMiB);
    await cluster.startAll();
    await assert.rejects(store.put('more', '1'), { code: 'noSpace' });
    for (let digit = 0; digit < 10; digit += 1) await store.delete({ prefix: `data/${digit}/` });
    await coterie('compact', '--all');
    // With 6 MiB, the remaining values can be copied, which gives the file's space back.
    if (leftMiB < 1) rmSync(join(disks[0], 'ballast'));
    await writeAgain(1, () => store.put('more', VALUE));
    await cluster.killAll();
    await cluster.startAll();
    assert.equal(await store.count({ prefix: '' }), KEYS / 10 + 1);
    assert.deepEqual((await store.get('old/3'))?.value, VALUE);
  });
}

test('a purge names the member whose copy does not fit, and succeeds once there is space', options, async (t) => {
  const { cluster, disks, coterie } = await startCluster(t, 3);
  await using store = connect(cluster.endpoints, { timeoutMs: 60_000 });
  await writeAgain(KEYS, (count) => putLarge(store, count));
  await store.put(secret(1), secret(2));
  await store.delete(secret(1));
  await coterie('purge', '--all');
  await store.put(secret(3), secret(4));
  await store.delete(secret(3));
  addBallast(disks[1], 40);
  const leastMiB = watchDisks(t, [disks[1]]);
  const { code, stderr } = await runRecorded(['purge', '--all', '--endpoints', cluster.endpoints.join()]);
  assert.equal(code, 1);
  assert.match(stderr, /could not clean member b \(.* needs 1\d\.\d MB beside a reserve of 33.6 MB[^)]*\)\./);
  assert.ok(leastMiB() > 32);
  for (const disk of [disks[0], disks[2]]) assert.deepEqual(findSecrets(disk), {});
  rmSync(join(disks[1], 'ballast'));
  await coterie('purge', '--all');
  assert.deepEqual(findSecrets(disks[1]), {});
  assert.equal(await store.count({ prefix: '' }), KEYS);
});

test('a purge works on a disk that refuses writes, if little data remains', options, async (t) => {
  const disk = await emptyDisk(t);
  await using store = await open(join(disk, 'a'), { timeoutMs: 60_000 });
  await writeAgain(10, (count) => putLarge(store, count));
  await store.put(secret(1), secret(2));
  await store.purge('all');
  addBallast(disk, 6);
  await store.delete(secret(1));
  await store.purge('all');
  assert.deepEqual(findSecrets(disk), {});
  assert.equal(await store.count({ prefix: '' }), 10);
});
