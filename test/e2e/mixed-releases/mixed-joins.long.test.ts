/** A member joins the cluster of another release. Outside the hunt, each test runs with one or two releases. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect } from '../../../src/exports/coterie.ts';
import { BASE_FORMAT, FORMAT } from '../../../src/runtimes/host/directory/format.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { MAIN } from '../../support/paths.ts';
import { freePorts } from '../../support/ports.ts';
import { sample } from '../../support/seeds.ts';
import { TestNode } from '../../support/servers/cluster.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import {
  formatAfterUpgrade,
  OPTIONS,
  RELEASE_0_2,
  RELEASE_0_3,
  RELEASE_0_4,
  RELEASE_0_5,
  RELEASE_0_6,
  RELEASE_0_7,
  RELEASE_0_8,
  RELEASE_0_9,
  RELEASE_0_10,
} from '../upgrades/released-data.ts';

const RELEASES = [
  RELEASE_0_2,
  RELEASE_0_3,
  RELEASE_0_4,
  RELEASE_0_5,
  RELEASE_0_6,
  RELEASE_0_7,
  RELEASE_0_8,
  RELEASE_0_9,
  RELEASE_0_10,
];

/** Returns a, which founds a cluster, and b, which joins it. Neither has started. */
async function founderAndJoiner(t: TestContext): Promise<TestNode[]> {
  const nodes: TestNode[] = [];
  t.after(() => Promise.all(nodes.map((node) => node.kill())));
  const directory = temporaryDirectory(t);
  const addresses = (await freePorts(4)).map((port) => `127.0.0.1:${port}`);
  for (const [index, name] of ['a', 'b'].entries()) {
    const flags = ['--peer', addresses[2 + index], ...(index > 0 ? ['--join', addresses[0]] : [])];
    nodes.push(new TestNode({ name, client: addresses[index], calls: 0 }, join(directory, name), flags));
  }
  return nodes;
}

async function run(node: TestNode, program: string): Promise<void> {
  await node.stop();
  node.program = program;
  await node.start();
}

/** Waits until both members vote, so that a write through this member needs both. */
async function writeThrough(node: TestNode): Promise<void> {
  await until(
    async () => (await node.status())?.members.filter(({ learner }) => !learner).length === 2 || undefined,
    () => `b does not become a voter: ${node.complaints}`,
  );
  await using store = connect(node.client, OPTIONS);
  await store.put('writer', node.program);
  assert.equal((await store.get('writer'))?.valueText, node.program);
}

for (const { version, commit, format } of sample(RELEASES, ({ minor }) => minor >= 7)) {
  test(`a member that joins a cluster of ${version} gets its format, and can be rolled back`, async (t) => {
    const { main } = await unpackRelease(commit);
    const [a, b] = await founderAndJoiner(t);
    await run(a, main);
    await run(b, MAIN);
    await writeThrough(b);
    await b.stop();
    assert.deepEqual([await a.format(), await b.format()], [format, format]);
    await run(b, main);
    await writeThrough(b);
  });
}

test('a member of 0.6 joins an unsharded cluster of this version, which can go back to 0.6 after all ran this one', async (t) => {
  const { main } = await unpackRelease(RELEASE_0_6.commit);
  const [a, b] = await founderAndJoiner(t);
  await run(a, MAIN);
  await run(b, main);
  await writeThrough(b);
  await run(b, MAIN);
  await writeThrough(b);
  await run(a, main);
  await writeThrough(a);
  assert.deepEqual([await a.format(), await b.format()], [BASE_FORMAT, BASE_FORMAT]);
});

test('a cluster is sharded beside a member of 0.6, and gets the newer format once that member is upgraded', async (t) => {
  const { main } = await unpackRelease(RELEASE_0_6.commit);
  const [a, b] = await founderAndJoiner(t);
  await run(a, MAIN);
  await run(b, main);
  await writeThrough(b);
  await shard(a);
  await writeThrough(b);
  assert.deepEqual([await a.format(), await b.format()], [BASE_FORMAT, BASE_FORMAT]);
  await run(b, MAIN);
  for (const node of [a, b]) await node.untilFormat(FORMAT);
});

// A new member has no data that it could refuse, so the cluster must refuse its connections.
const OUTDATED = RELEASES.filter(({ shardedFormat }) => shardedFormat < FORMAT);
for (const { version, commit, format } of sample(OUTDATED, (one) => one === RELEASE_0_6)) {
  const isSharded = format >= BASE_FORMAT;
  test(`a member of ${version} cannot join a cluster that has been upgraded${isSharded ? ' and sharded' : ''}`, async (t) => {
    const { main } = await unpackRelease(commit);
    const [a, b] = await founderAndJoiner(t);
    await run(a, main);
    await run(a, MAIN);
    if (isSharded) await shard(a);
    await a.untilFormat(formatAfterUpgrade(format, isSharded));
    run(b, main).catch(() => {}); // it is killed before it serves
    await a.complaint(/node "b" runs an earlier version/);
  });
}

async function shard({ client }: TestNode): Promise<void> {
  const { code, stderr } = await runRecorded(['shards', 'grow', '--at', 'm', '--endpoints', client]);
  assert.equal(code, 0, stderr);
}
