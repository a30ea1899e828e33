/** Only a store that is created entirely by members of this version gets a default retention setting. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect, open, type Store } from '../../../src/exports/coterie.ts';
import { ageSamples } from '../../../src/store/server/maintenance/retention.fixture.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { execute } from '../../support/command.ts';
import { MAIN } from '../../support/paths.ts';
import { freePorts } from '../../support/ports.ts';
import { TestCluster, TestNode } from '../../support/servers/cluster.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { eventually } from '../../support/until.ts';
import { OPTIONS, RELEASE_0_10 } from './released-data.ts';

const release = await unpackRelease(RELEASE_0_10.commit);
const YEAR_MS = 365 * 86_400_000;

async function run(...words: string[]): Promise<void> {
  const { code, stderr } = await runRecorded(words);
  assert.equal(code, 0, stderr);
}

/** Writes more revisions than the default retention keeps of an old history. Returns the first revision. */
async function writeHistory(store: Pick<Store, 'put'>): Promise<number> {
  const { revision } = await store.put('k', 'first');
  for (let round = 0; round < 24; round += 1)
    await Promise.all(Array.from({ length: 500 }, () => store.put('k', 'later')));
  return revision;
}

async function assertKeepsAll(store: Store, revision: number): Promise<void> {
  const { keepHistory, hasRetentionSetting } = await store.status();
  assert.deepEqual([keepHistory, hasRetentionSetting], [undefined, undefined]);
  assert.equal((await store.get('k', { revision }))?.valueText, 'first');
}

/**
 * Simulates the passing of a year. A store with automatic compaction would then find its revision samples a year old.
 */
function letYearPass(directory: string): void {
  if (existsSync(join(directory, 'retention.json'))) ageSamples(directory, YEAR_MS);
}

test('a store of 0.10 keeps all its history through a restart, a join, a backup and a restore', async (t) => {
  const nodes: TestNode[] = [];
  t.after(() => Promise.all(nodes.map((node) => node.kill())));
  const parent = temporaryDirectory(t);
  const at = (name: string): string => join(parent, name);
  let first: number;
  {
    await using store = await release.open(at('a'), { keepHistory: '1000d' });
    first = await writeHistory(store);
  }
  for (const options of [{ keepHistory: '1000d' }, {}, { backup: { to: at('continuous') } }]) {
    letYearPass(at('a'));
    await using store = await open(at('a'), { ...options });
    if (options.keepHistory === undefined) await assertKeepsAll(store, first);
  }

  const addresses = (await freePorts(4)).map((port) => `127.0.0.1:${port}`);
  for (const [index, name] of ['a', 'b'].entries()) {
    const flags = ['--peer', addresses[2 + index], ...(index > 0 ? ['--join', addresses[0]] : [])];
    nodes.push(new TestNode({ name, client: addresses[index], calls: 0 }, at(name), flags));
    await nodes[index].start();
  }
  const [a, b] = nodes;
  await eventually(async () => (await b.status())?.members.filter(({ learner }) => !learner).length === 2);
  await eventually(async () => (await runRecorded(['member', 'remove', 'a', '--endpoints', b.client])).code === 0);
  await a.kill();
  await run('backup', at('file'), '--endpoints', b.client);
  await b.stop();
  letYearPass(b.directory);
  await b.start();
  {
    await using store = connect(b.client, OPTIONS);
    await assertKeepsAll(store, first);
  }
  assert.equal(await b.format(), 11);

  await run('restore', at('file'), '--at', `${first}`, '--data', at('earlier'));
  await using earlier = await release.open(at('earlier'));
  assert.equal((await earlier.get('k'))?.valueText, 'first');
  for (const backup of ['file', 'continuous']) {
    const directory = at(`from-${backup}`);
    await run('restore', at(backup), '--data', directory);
    {
      await using store = await open(directory);
      first = await writeHistory(store);
    }
    letYearPass(directory);
    await using store = await open(directory);
    await assertKeepsAll(store, first);
    const { code, stderr } = await execute(process.execPath, [
      release.main,
      'restore',
      at(backup),
      '--data',
      `${directory}.old`,
    ]);
    assert.equal(code, 0, stderr);
  }
});

test('a cluster with an initial member of 0.10 has no retention setting, even after that member is upgraded', async (t) => {
  const cluster = await TestCluster.prepare(3, [], MAIN);
  t.after(() => cluster.close());
  const old = cluster.node('c');
  old.program = release.main;
  await cluster.startAll();
  for (const program of [MAIN, release.main]) {
    await old.stop();
    old.program = program;
    await old.start();
    await using store = connect(old.client, OPTIONS);
    await store.put('k', program);
    for (const node of cluster.nodes) {
      assert.equal((await eventually(() => node.status())).keepHistory, undefined);
      assert.equal(await node.format(), 11);
    }
  }
});

for (const [name, openB] of Object.entries({ 'this version': open, '0.10': release.open })) {
  test(`a cluster bootstrapped together with an instance of ${name} gets a format that both can read`, async (t) => {
    const parent = temporaryDirectory(t);
    const [first, second] = await freePorts(2);
    const cluster = { a: `127.0.0.1:${first}`, b: `127.0.0.1:${second}` };
    const stores = await Promise.all([
      open(join(parent, 'a'), { name: 'a', cluster }),
      openB(join(parent, 'b'), { name: 'b', cluster }),
    ]);
    await using a = stores[0];
    await using b = stores[1];
    await b.put('k', 'v');
    assert.equal((await a.status()).hasRetentionSetting, openB === open || undefined);
  });
}

test("the leader's --keep-history becomes a new cluster's retention setting, and persists without the flag", async (t) => {
  const cluster = await TestCluster.start(3);
  t.after(() => cluster.close());
  const restartAll = async (flagsOf: (node: TestNode) => readonly string[]): Promise<void> => {
    for (const node of cluster.nodes) await node.kill();
    for (const node of cluster.nodes) node.flags = flagsOf(node);
    await cluster.startAll();
  };
  await restartAll(({ flags }) => [...flags, '--keep-history', 'all']);
  for (const node of cluster.nodes) await eventually(async () => (await node.status())?.keepHistory === 'all');
  await restartAll(({ flags }) => flags.slice(0, -2));
  await using store = connect(cluster.endpoints, OPTIONS);
  await store.put('k', 'v');
  for (const node of cluster.nodes) await eventually(async () => (await node.status())?.keepHistory === 'all');
});

test('the retention setting reaches a member that joins by snapshot, and survives force-new-cluster', async (t) => {
  const nodes: TestNode[] = [];
  t.after(() => Promise.all(nodes.map((node) => node.kill())));
  const parent = temporaryDirectory(t);
  const at = (name: string): string => join(parent, name);
  {
    await using store = await open(at('original'), { keepHistory: 'all' });
    await store.backup(at('file'));
  }
  // after a restore, no log has the first slot, so a joining member needs a snapshot
  await run('restore', at('file'), '--data', at('a'));
  const addresses = (await freePorts(4)).map((port) => `127.0.0.1:${port}`);
  for (const [index, name] of ['a', 'b'].entries()) {
    const flags = ['--peer', addresses[2 + index], ...(index > 0 ? ['--join', addresses[0]] : [])];
    nodes.push(new TestNode({ name, client: addresses[index], calls: 0 }, at(name), flags));
    await nodes[index].start();
  }
  await eventually(async () => (await nodes[1].status())?.members.filter(({ learner }) => !learner).length === 2);
  for (const node of nodes) await node.kill();
  await run('member', 'force-new-cluster', at('b'));
  await using store = await open(at('b'), { name: 'b' });
  assert.equal((await store.status()).keepHistory, 'all');
});

test('0.10 refuses the directory of a new store, and restores its backups without the retention setting', async (t) => {
  const parent = temporaryDirectory(t);
  const at = (name: string): string => join(parent, name);
  {
    await using store = await open(at('data'), { shared: true, backup: { to: at('continuous') } });
    await store.put('k', 'v');
    await store.backup(at('file'));
  }
  for (const shared of [false, true])
    await assert.rejects(release.open(at('data'), { shared }), /a later version of coterie wrote .*format 12/);
  for (const backup of ['file', 'continuous']) {
    const [restored, again] = [at(`from-${backup}`), at(`again-${backup}`)];
    const { code, stderr } = await execute(process.execPath, [release.main, 'restore', at(backup), '--data', restored]);
    assert.equal(code, 0, stderr);
    await run('backup', `${restored}.backup`, '--from', restored);
    await run('restore', `${restored}.backup`, '--data', again);
    for (const directory of [restored, again]) {
      await using store = await open(directory);
      assert.equal((await store.get('k'))?.valueText, 'v');
      assert.equal((await store.status()).keepHistory, undefined);
    }
  }
});
