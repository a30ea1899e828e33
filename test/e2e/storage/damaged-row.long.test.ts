import assert from 'node:assert/strict';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect, type Store } from '../../../src/exports/coterie.ts';
import { TestCluster, type TestNode } from '../../support/servers/cluster.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';

const KEY = 'needle';
const NEEDLE = 'a value that is nowhere else';
const WITHOUT_CHECK = join(import.meta.dirname, 'without-consistency-check.ts');

async function text(store: Store, key = KEY): Promise<string> {
  return Buffer.from((await store.get(key))?.value ?? []).toString();
}

async function filesOf({ directory }: TestNode): Promise<[string, Buffer][]> {
  const storage = join(directory, 'storage');
  const files = (await readdir(storage, { recursive: true })).filter((name) => name.endsWith('data.mdb'));
  return Promise.all(files.map(async (name) => [join(storage, name), await readFile(join(storage, name))]));
}

/** Yields the file offsets of the value, or of the key's index entries, which are not followed by the value. */
function* placesOf(what: 'value' | 'index', bytes: Buffer): Iterable<number> {
  const text = what === 'value' ? NEEDLE : KEY;
  for (let at = bytes.indexOf(text); at !== -1; at = bytes.indexOf(text, at + 1)) {
    if (what === 'value' || !bytes.subarray(at, at + 100).includes(NEEDLE)) yield at;
  }
}

/** Stops a member as soon as the key is flushed, and corrupts a letter in its data file. */
async function stopAndDamage(node: TestNode, what: 'value' | 'index' = 'value'): Promise<void> {
  await until(
    async () => (await filesOf(node)).some(([, bytes]) => bytes.includes(NEEDLE)) || undefined,
    () => `${node.name} has not flushed`,
  );
  await node.stop(); // waits for the flush that wrote the key
  for (const [file, bytes] of await filesOf(node)) {
    for (const at of placesOf(what, bytes)) bytes[at] = 0x41;
    await writeFile(file, bytes);
  }
}

test('a cluster member reports a damaged row, and repairs it from its peers', async (t) => {
  const cluster = await TestCluster.start();
  t.after(() => cluster.close());
  const damaged = await cluster.follower();
  await using store = connect(cluster.endpoints);
  await store.put(KEY, NEEDLE);
  await store.put('other', 'whole');
  await stopAndDamage(damaged);
  damaged.program = WITHOUT_CHECK;
  await damaged.start();
  await using own = connect(damaged.client, { discover: false, timeoutMs: PATIENCE_MS });
  await own.get(KEY).catch((error) => assert.equal(error.code, 'unavailable')); // fails only if the repair is slow
  await damaged.complaint(/found row 6b[0-9a-f]* \(revision 2\) damaged in storage\//);
  await damaged.complaint(/has received the missing state/);
  assert.equal(await text(own), NEEDLE);
  assert.equal(await text(own, 'other'), 'whole');
});

test('the consistency check heals a damaged row that no client reads', async (t) => {
  const cluster = await TestCluster.start();
  t.after(() => cluster.close());
  const damaged = await cluster.follower();
  await using store = connect(cluster.endpoints, { timeoutMs: PATIENCE_MS });
  await store.put(KEY, NEEDLE);
  await stopAndDamage(damaged);
  await damaged.start();
  await damaged.complaint(/found row 6b[0-9a-f]* \(revision 2\) damaged in storage\//);
  await damaged.complaint(/has received the missing state/);
  await using own = connect(damaged.client, { discover: false, timeoutMs: PATIENCE_MS });
  assert.equal(await text(own), NEEDLE);
});

test('a follower heals a damaged row that many clients read at once', async (t) => {
  const cluster = await TestCluster.start();
  t.after(() => cluster.close());
  const damaged = await cluster.follower();
  await using store = connect(cluster.endpoints);
  await store.put(KEY, NEEDLE);
  await stopAndDamage(damaged);
  damaged.program = WITHOUT_CHECK;
  await damaged.start();
  await using own = connect(damaged.client, { discover: false });
  const readUntilAnswered = () =>
    until(
      () => text(own).catch(() => (damaged.isRunning ? undefined : 'the member has exited')),
      () => 'the key cannot be read',
    );
  const values = await Promise.all(Array.from({ length: 8 }, readUntilAnswered));
  assert.deepEqual(new Set(values), new Set([NEEDLE]));
});

test('a single-member store fails reads of a damaged value, and keeps serving other keys', async (t) => {
  const cluster = await TestCluster.start(1);
  t.after(() => cluster.close());
  const [node] = cluster.nodes;
  assert(node !== undefined);
  await using store = connect(node.client);
  await store.put(KEY, NEEDLE);
  await store.put('other', 'whole');
  await stopAndDamage(node);
  await node.start();
  const isNamed = { code: 'damagedRow', message: /key "needle", revision 2: .*storage\// };
  await assert.rejects(store.get(KEY), isNamed);
  assert.equal(await text(store, 'other'), 'whole');
  await store.compact((await store.status()).revision);
  await store.put(KEY, 'again');
  assert.equal(await text(store), 'again');
});

test('a single-member store rebuilds a damaged key index, and logs it', async (t) => {
  const cluster = await TestCluster.start(1);
  t.after(() => cluster.close());
  const [node] = cluster.nodes;
  assert(node !== undefined);
  await using store = connect(node.client);
  await store.put(KEY, NEEDLE);
  await store.put('other', 'whole');
  await stopAndDamage(node, 'index');
  await node.start();
  assert.equal(await text(store), NEEDLE);
  await node.complaint(/found the key index damaged in storage\/ and rebuilt it/);
  assert.equal(await text(store, 'other'), 'whole');
  assert.equal((await store.delete({ all: true })).deleted, 2);
});
