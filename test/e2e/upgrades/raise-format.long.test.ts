/** `coterie raise-format` enables key deadlines in a store that 0.10 created. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect, open } from '../../../src/exports/coterie.ts';
import { deadlineOf } from '../../../src/store/api/deadline.ts';
import { passHours } from '../../../src/store/server/closed-time/clock-file.fixture.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { MAIN } from '../../support/paths.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { eventually } from '../../support/until.ts';
import { OPTIONS, RELEASE_0_10 } from './released-data.ts';

const release = await unpackRelease(RELEASE_0_10.commit);
const HOUR_MS = 3_600_000;

async function getsDeadline(store, key = 'probe') {
  await store.put(key, 'v', { ttlMs: HOUR_MS });
  return deadlineOf((await store.get(key)).lease) !== null;
}

test("a cluster's format is raised only once all its members are up and run this release", async (t) => {
  const cluster = await TestCluster.prepare(3, [], release.main);
  t.after(() => cluster.close());
  await cluster.startAll();
  const [a, b, c] = cluster.nodes;
  const raise = (node) => runRecorded(['raise-format', '--endpoints', node.client]);
  const refusal = async (node, pattern) => {
    const { code, stderr } = await raise(node);
    assert.notEqual(code, 0);
    return pattern.test(stderr);
  };
  await using running = connect(
    cluster.nodes.map((node) => node.client),
    OPTIONS,
  );
  assert.equal(await getsDeadline(running), false);
  assert.ok(await refusal(a, /does not run Coterie 0\.11/));
  for (const node of [a, b]) {
    await node.stop();
    node.program = MAIN;
    await node.start();
  }
  await eventually(() => refusal(a, /member "c" runs an earlier release: upgrade it/));
  for (const node of cluster.nodes) {
    await using store = connect(node.client, { ...OPTIONS, discover: false });
    assert.equal(await getsDeadline(store), false);
  }
  await c.stop();
  await eventually(() => refusal(a, /member "c" is not connected/));
  c.program = MAIN;
  await c.start();
  {
    await using store = connect(a.client, OPTIONS);
    assert.equal(await getsDeadline(store, 'leased'), false);
  }
  for (const node of cluster.nodes) assert.equal(await node.format(), 11);

  const writing = Promise.all(
    ['w', 'x', 'y', 'z'].map(async (prefix) => {
      let count = 1;
      while (!(await getsDeadline(running, `${prefix}/${count}`))) count += 1;
      assert.equal(await running.count({ prefix: `${prefix}/` }), count);
    }),
  );
  await Promise.all([writing, eventually(async () => (await raise(b)).code === 0)]);
  const again = await raise(c);
  assert.match(again.stdout, /format 12\. There is no way back to 0\.10\.\nFrom now on/);
  for (const node of cluster.nodes) await eventually(async () => (await node.format()) === 12);
  await using store = connect(a.client, OPTIONS);
  assert.equal(await getsDeadline(store), true);
  assert.notEqual(await store.get('leased'), null);
  const { keepHistory, hasRetentionSetting } = await store.status();
  assert.deepEqual([keepHistory, hasRetentionSetting], [undefined, undefined]);
});

test("a directory's format is raised only while no process shares it, and its TTLs keep running", async (t) => {
  const directory = join(temporaryDirectory(t), 'data');
  const raise = () => runRecorded(['raise-format', '--data', directory, '--json']);
  {
    await using old = await release.open(directory);
    await old.put('leased', 'v', { ttlMs: HOUR_MS });
  }
  {
    await using store = await open(directory, { shared: true });
    assert.equal(await getsDeadline(store), false);
    assert.match((await raise()).stderr, /first stop all processes that share the directory/);
  }
  await (await release.open(directory)).close();

  assert.deepEqual(JSON.parse((await raise()).stdout), { format: 12, hasDeadlines: true });
  await assert.rejects(release.open(directory), /format 12/);
  {
    await using store = await open(directory);
    assert.equal(await getsDeadline(store), true);
    assert.notEqual(await store.get('leased'), null);
    assert.equal((await store.status()).keepHistory, undefined);
  }
  passHours(directory, 2);
  await using store = await open(directory);
  assert.deepEqual(await store.getMany(['leased', 'probe']), [null, null]);
});
