// Guard: every round of CI includes this file.
/** A member that is too old is refused, both logs say why, and it returns with all data once it is upgraded. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { connect } from '../../../src/exports/coterie.ts';
import { VERSION } from '../../../src/kernel/version.ts';
import { BASE_FORMAT, FORMAT_0_11 } from '../../../src/runtimes/host/directory/format.ts';
import { unpack, unpackRelease } from '../../releases/archives.ts';
import { describeKeys, ROOT } from '../../releases/contents.ts';
import { MAIN } from '../../support/paths.ts';
import { freePorts } from '../../support/ports.ts';
import { TestCluster, TestNode } from '../../support/servers/cluster.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { eventually } from '../../support/until.ts';
import { greetingOf, untilLoggedFormat } from '../upgrades/logged-format.ts';
import { OPTIONS, RELEASE_0_5, RELEASE_0_6, RELEASE_0_10, readJson } from '../upgrades/released-data.ts';

const AS_ROOT = { ...OPTIONS, ...ROOT };
const previous = await unpackRelease(RELEASE_0_10.commit);

async function restart(node: TestNode, program: string): Promise<void> {
  await node.stop();
  node.program = program;
  await node.start();
}

/** Asserts that the member's own replica has the key, once it has caught up. */
async function assertHas({ client }: TestNode, key: string): Promise<void> {
  await using store = connect(client, AS_ROOT);
  await store.get(key);
  assert.notEqual(await store.get(key, { consistency: 'stale' }), null, key);
}

/** Asserts that both members log the reason. `refusing` may log it for an incoming or an outgoing connection. */
async function assertBothLog(refused: TestNode, refusing: TestNode, reason: string): Promise<void> {
  await refusing.complaint(new RegExp(`(refused a connection|no connection to node "${refused.name}"): ${reason}`));
  await refused.complaint(new RegExp(`no connection to node "${refusing.name}": it refused: ${reason}`));
}

// Of two members, the one whose name sorts first dials. So b dials one of its peers, and is dialed by the other.
test('a running member of 0.6 is refused by the others once they are upgraded', async (t) => {
  const old = await unpackRelease(RELEASE_0_6.commit);
  const cluster = await TestCluster.start(3, [], old.main);
  t.after(() => cluster.close());
  const [a, b, c] = cluster.nodes;
  await using oldClient = old.connect(cluster.endpoints, OPTIONS);
  await oldClient.put('before', '');

  await Promise.all([a, c].map((node) => restart(node, MAIN)));
  for (const node of [a, c]) {
    await untilLoggedFormat(node, BASE_FORMAT);
    const needed = `node "${node.name}" runs ${VERSION}, which needs 0.10 or later: upgrade node "b"`;
    await assertBothLog(b, node, `node "b" runs release 0.6 or earlier, but ${needed}`);
  }
  await using store = connect(cluster.endpoints, OPTIONS);
  await store.put('during', '');
  await oldClient.put('from an old client', '');
  assert.deepEqual([b.isRunning, await b.format()], [true, RELEASE_0_6.format]);
  await restart(b, old.main);
  await b.complaint(/it refused: node "b" runs release 0\.6/);

  await restart(b, MAIN);
  await a.stop(); // the next write needs the vote of b
  await store.put('after', '');
  for (const key of ['before', 'during', 'from an old client', 'after']) {
    await using own = connect(b.client, OPTIONS);
    assert.notEqual(await own.get(key), null, key);
  }
});

test('a member upgraded too early can rejoin its cluster of 0.6 by running 0.10', async (t) => {
  const old = await unpackRelease(RELEASE_0_6.commit);
  const cluster = await TestCluster.start(3, [], old.main);
  t.after(() => cluster.close());
  const [a, b] = cluster.nodes;
  await restart(b, MAIN);
  await b.complaint(/node "a" runs release 0\.6 or earlier/);
  await restart(b, previous.main);
  await a.stop(); // the next write needs the vote of b
  await using store = old.connect(cluster.endpoints, OPTIONS);
  await store.put('after', '');
});

/**
 * Sets up a cluster of 0.5 whose members a and b run 0.10, and have written a key. Member c is down, so the format
 * cannot be raised.
 */
async function unfinishedUpgrade(t: TestContext, fixture: string) {
  const data = await unpack(t, RELEASE_0_5.commit, fixture);
  const cluster = await TestCluster.prepare(3, [], previous.main, data);
  t.after(() => cluster.close());
  const [a, b] = cluster.nodes;
  await Promise.all([a.start(), b.start()]);
  await using store = previous.connect([a.client, b.client], AS_ROOT);
  await store.put('unfinished', '');
  for (const node of [a, b]) await untilLoggedFormat(node, RELEASE_0_5.format);
  return { cluster, data };
}

test('in an unfinished upgrade, this version refuses members of 0.10 until a majority has raised the format', async (t) => {
  const { cluster } = await unfinishedUpgrade(t, 'three-members');
  const [a, b, c] = cluster.nodes;
  await using store = connect([a.client, b.client], AS_ROOT);
  const startedMs = performance.now();
  await assert.rejects(store.put('refused', ''), {
    code: 'unavailable',
    message: /^not executed.*has not finished its upgrade to release 0\.6 or later.*upgrade the members first/,
  });
  assert(performance.now() - startedMs < OPTIONS.timeoutMs / 2, 'the client must not wait for its timeout');
  assert.match((await store.status()).version, /^0\.10\./);

  const [client, peer] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const flags = ['--peer', peer, '--join', a.client, '--user', `${ROOT.user}:${ROOT.password}`];
  await using joiner = new TestNode({ name: 'd', client, calls: 0 }, temporaryDirectory(t), flags);
  await assert.rejects(joiner.start(), /cannot join.*has not finished its upgrade to release 0\.6 or later/);
  assert.equal((await store.status()).members.length, 3);

  await restart(a, MAIN);
  await assertBothLog(b, a, 'node "b" runs release 0.10 or earlier, and the cluster has not finished its upgrade');
  await restart(c, MAIN);
  for (const node of [a, b, c]) await untilLoggedFormat(node, BASE_FORMAT);
  await c.stop(); // the next write needs the vote of b
  await store.put('finished', '');
  assert.equal(await store.get('refused'), null);
  for (const key of ['unfinished', 'finished']) await assertHas(b, key);
});

for (const fixture of ['three-members', 'merged']) {
  test(`a restart with this version completes an unfinished upgrade without the absent member: ${fixture}`, async (t) => {
    const { cluster, data } = await unfinishedUpgrade(t, fixture);
    const [a, b, c] = cluster.nodes;
    await cluster.killAll();
    await Promise.all([a, b].map((node) => restart(node, MAIN)));
    for (const node of [a, b]) await untilLoggedFormat(node, BASE_FORMAT);
    assert.equal((await eventually(() => greetingOf(a))).release, VERSION);

    await restart(c, MAIN);
    await untilLoggedFormat(c, fixture === 'merged' ? FORMAT_0_11 : BASE_FORMAT);
    await assertHas(c, 'unfinished');
    await using store = connect(c.client, AS_ROOT);
    const isLasting = ({ key, lease }) => key !== 'unfinished' && lease === '0';
    const { keys } = await readJson(data, 'expected.json');
    assert.deepEqual((await describeKeys(store)).filter(isLasting), keys.filter(isLasting));
  });
}
