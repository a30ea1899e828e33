// Slow: the quick run omits this file.
/** A member joins the cluster of the other release. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect } from '../../../src/exports/coterie.ts';
import { BASE_FORMAT } from '../../../src/runtimes/host/directory/format.ts';
import { extract, unpackRelease } from '../../releases/archives.ts';
import { MAIN } from '../../support/paths.ts';
import { freePorts } from '../../support/ports.ts';
import { TestNode } from '../../support/servers/cluster.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { untilLoggedFormat } from '../upgrades/logged-format.ts';
import { BEFORE_0_2, OPTIONS, RELEASE_0_10 } from '../upgrades/released-data.ts';

const { main: PREVIOUS } = await unpackRelease(RELEASE_0_10.commit);

/** Returns a, which bootstraps a cluster, and b, which joins it. Neither has started. */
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

test('this version joins a cluster of 0.10, and can be rolled back', async (t) => {
  const [a, b] = await founderAndJoiner(t);
  await run(a, PREVIOUS);
  await run(b, MAIN);
  await writeThrough(b);
  assert.deepEqual([await a.format(), await b.format()], [RELEASE_0_10.format, BASE_FORMAT]);
  await run(b, PREVIOUS);
  await writeThrough(b);
});

test('this version joins a cluster of 0.10 whose log begins in an earlier format', async (t) => {
  const [a, b] = await founderAndJoiner(t);
  extract(BEFORE_0_2.commit, 'one-member', join(a.directory, '..'));
  await run(a, PREVIOUS);
  await untilLoggedFormat(a, RELEASE_0_10.format);
  await run(b, MAIN);
  await writeThrough(b);
  await run(b, MAIN);
  await writeThrough(b);
});

test('0.10 joins a cluster upgraded to this version, which is then sharded and rolled back to 0.10', async (t) => {
  const [a, b] = await founderAndJoiner(t);
  await run(a, PREVIOUS);
  await untilLoggedFormat(a, RELEASE_0_10.format);
  await run(a, MAIN);
  await run(b, PREVIOUS);
  await writeThrough(b);
  const { code, stderr } = await runRecorded(['shards', 'grow', '--at', 'm', '--endpoints', a.client]);
  assert.equal(code, 0, stderr);
  await writeThrough(b);
  await run(a, PREVIOUS);
  await writeThrough(a);
});

test('0.10 is told why it cannot join a store that this version created, and joins once it is upgraded', async (t) => {
  const [a, b] = await founderAndJoiner(t);
  await run(a, MAIN);
  await run(b, PREVIOUS);
  await until(
    () => /reads formats up to 11, but .* has format 12/.test(b.complaints) || undefined,
    () => `b has not logged the reason: ${b.complaints}`,
  );
  await run(b, MAIN);
  await writeThrough(b);
  assert.equal((await b.status())?.hasRetentionSetting, true);
});
