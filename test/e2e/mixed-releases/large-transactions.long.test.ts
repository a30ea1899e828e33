/** A sharded store upgrades to format 12, which allows large transactions, once no member of 0.10 is left. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect, open, type Store } from '../../../src/exports/coterie.ts';
import { BASE_FORMAT, FORMAT_0_11 } from '../../../src/runtimes/host/directory/format.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { MAIN } from '../../support/paths.ts';
import { freePorts } from '../../support/ports.ts';
import { TestCluster, TestNode } from '../../support/servers/cluster.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { untilLoggedFormat } from '../upgrades/logged-format.ts';
import { OPTIONS, RELEASE_0_10 } from '../upgrades/released-data.ts';

const previous = await unpackRelease(RELEASE_0_10.commit);
const UNFINISHED = { code: 'tooManyOperations', message: /only 4096 .* finish the upgrade/ };

/** Increments `count` keys across both shards in one transaction. */
function addToAll(store: Store, count: number): Promise<void> {
  return store.transact((tx) => {
    for (let at = 0; at < count; at += 1) tx.add(`${'az'[at % 2]}/${at}`, 1);
  });
}

async function restart(node: TestNode, program: string): Promise<void> {
  await node.stop();
  node.program = program;
  await node.start();
}

async function grow(endpoints: readonly string[]): Promise<void> {
  const { code, stderr } = await runRecorded(['shards', 'grow', '--at', 'm', `--endpoints=${endpoints}`]);
  assert.equal(code, 0, stderr);
}

test('a sharded cluster keeps its transaction size limit while a member runs 0.10, and refuses 0.10 after lifting it', async (t) => {
  const cluster = await TestCluster.start(3, [], previous.main);
  t.after(() => cluster.close());
  const [a, b, c] = cluster.nodes;
  await grow(cluster.endpoints);
  for (const node of [a, b]) await restart(node, MAIN);
  await using store = connect(a.client, OPTIONS);
  await using atOldMember = connect(c.client, OPTIONS);
  await using oldClient = previous.connect(b.client, OPTIONS);

  await addToAll(store, 1_000);
  for (const client of [store, atOldMember]) await assert.rejects(addToAll(client, 5_000), UNFINISHED);
  await assert.rejects(addToAll(oldClient, 5_000), { code: 'tooManyOperations' });
  await c.stop();
  await assert.rejects(addToAll(store, 5_000), UNFINISHED);
  for (const node of cluster.nodes) assert.equal(await node.format(), BASE_FORMAT);

  await restart(c, MAIN);
  await addToAll(store, 5_000);
  await addToAll(oldClient, 5_000);
  assert.deepEqual(
    (await store.getMany(['a/0', 'z/4999'])).map((kv) => kv?.valueText),
    ['3', '2'],
  );
  for (const node of cluster.nodes) await untilLoggedFormat(node, FORMAT_0_11);

  await assert.rejects(restart(c, previous.main), /a later version of coterie wrote .*format 12/);
  await restart(c, MAIN);
  await addToAll(atOldMember, 5_000);
});

test('a sharded store refuses a joining member of 0.10 with the reason, and admits it once it is upgraded', async (t) => {
  const addresses = (await freePorts(4)).map((port) => `127.0.0.1:${port}`);
  const nodes: TestNode[] = [];
  t.after(() => Promise.all(nodes.map((node) => node.kill())));
  for (const [index, name] of ['a', 'b'].entries()) {
    const flags = ['--peer', addresses[2 + index], ...(index > 0 ? ['--join', addresses[0]] : [])];
    nodes.push(new TestNode({ name, client: addresses[index], calls: 0 }, temporaryDirectory(t), flags));
  }
  const [founder, joiner] = nodes;
  await founder.start();
  await grow([founder.client]);
  await untilLoggedFormat(founder, FORMAT_0_11);

  joiner.fork(previous.main, joiner.flags);
  await joiner.complaint(/node "b" reads formats up to 11, but the cluster of node "a" has format 12: upgrade node/);
  await using store = connect(founder.client, OPTIONS);
  await store.put('refused', '');
  await joiner.kill();
  await joiner.start();
  await using atJoiner = connect(joiner.client, OPTIONS);
  await addToAll(atJoiner, 5_000);
});

test('a large transaction commits during and right after `shards grow`', async (t) => {
  // start with 0.10, because a new cluster of this version already has format 12
  const cluster = await TestCluster.start(3, [], previous.main);
  t.after(() => cluster.close());
  for (const node of cluster.nodes) await restart(node, MAIN);
  await using store = connect((await cluster.follower()).client, OPTIONS);
  await addToAll(store, 5_000);
  for (const node of cluster.nodes) assert.equal(await node.format(), BASE_FORMAT);
  let isGrown = false;
  let rounds = 1;
  const growing = grow(cluster.endpoints).finally(() => {
    isGrown = true;
  });
  for (; !isGrown; rounds += 1) await addToAll(store, 5_000);
  await growing;
  await addToAll(store, 5_000);
  assert.equal((await store.get('z/4999'))?.valueText, String(rounds + 1));
});

test('the first call on a sharded directory of 0.10 may be a large transaction', async (t) => {
  const directory = join(temporaryDirectory(t), 'a');
  const [port] = await freePorts(1);
  const node = new TestNode({ name: 'a', client: `127.0.0.1:${port}`, calls: 0 }, directory, []);
  t.after(() => node.kill());
  await restart(node, previous.main);
  await grow([node.client]);
  await node.stop();
  await using store = await open(directory, { timeoutMs: OPTIONS.timeoutMs });
  await addToAll(store, 5_000);
  assert.equal((await store.get('z/4999'))?.valueText, '1');
});
