/** The rolling upgrade from the previous release, in a long and a short form. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect, op } from '../../../src/exports/coterie.ts';
import { BASE_FORMAT, FORMAT_0_11 } from '../../../src/runtimes/host/directory/format.ts';
import { connectNatively } from '../../../src/store/client/connection.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { ROOT, verifyJobs, verifyLease, verifyUsers, writeContents, writeUsers } from '../../releases/contents.ts';
import { verifyContents04, writeContents04 } from '../../releases/contents-0.4.ts';
import { verifyContents05, writeContents05 } from '../../releases/contents-0.5.ts';
import { verifyContents06, writeContents06 } from '../../releases/contents-0.6.ts';
import { writeContents07 } from '../../releases/contents-0.7.ts';
import { verifyContents08, writeContents08 } from '../../releases/contents-0.8.ts';
import { verifyContents09, writeContents09 } from '../../releases/contents-0.9.ts';
import { verifyContents010, writeContents010 } from '../../releases/contents-0.10.ts';
import { verifyLaterContents, writeLaterContents } from '../../releases/later-contents.ts';
import { operatorOf } from '../../releases/operator.ts';
import { execute } from '../../support/command.ts';
import { IS_WIDE, sample } from '../../support/seeds.ts';
import { TestCluster, type TestNode } from '../../support/servers/cluster.ts';
import { Load } from '../../support/servers/load.ts';
import { starting } from '../../support/servers/pace.ts';
import { PATIENCE_MS } from '../../support/until.ts';
import { ConcurrentGets, writeAndGetAll } from './concurrent-gets.ts';
import { untilLoggedFormat } from './logged-format.ts';
import { verifyCursors, type Writer } from './released-data.ts';

const AS_ROOT = { ...ROOT, timeoutMs: PATIENCE_MS };

/** This version, with a line on stderr when a batch of gets is first answered. */
const CURRENT = join(import.meta.dirname, 'report-batches.ts');

interface Variant {
  readonly isSharded: boolean;
  /**
   * Whether this is the long form, which also rolls members back to the old release, restarts one afterwards, and adds
   * users with the old CLI.
   */
  readonly isLong: boolean;
}

export function testRollingUpgrades(old: Writer): void {
  // Unless SEEDS=wide, test only a sharded store. upgrade.test.ts and released-data.long.test.ts cover a single group.
  for (const isSharded of sample([false, true], (each) => each)) {
    const cluster = `a ${isSharded ? 'sharded ' : ''}cluster of ${old.version}`;
    const when = isSharded ? 'during' : 'during and after';
    test(`${cluster} is upgraded under load, and can be rolled back ${when} the upgrade`, (t) =>
      upgrade(t, old, { isSharded, isLong: true }));
  }
}

export function testShortRollingUpgrade(old: Writer): void {
  test(`a cluster of ${old.version} is upgraded under load`, (t) =>
    upgrade(t, old, { isSharded: false, isLong: false }));
}

async function upgrade(t: TestContext, old: Writer, { isSharded, isLong }: Variant): Promise<void> {
  const format = isSharded ? old.shardedFormat : old.format;
  const release = await unpackRelease(old.commit);
  const cluster = await TestCluster.start(3, [], release.main);
  t.after(() => cluster.close());
  const { endpoints, nodes } = cluster;
  const [a, b, c] = [cluster.node('a'), cluster.node('b'), cluster.node('c')];
  const runRelease = async (line: string, input = ''): Promise<void> => {
    const typed = [release.main, ...line.split(' '), `--endpoints=${endpoints}`];
    const { code, stderr } = await execute(process.execPath, typed, { input });
    assert.equal(code, 0, `${line}: ${stderr}`);
  };
  const runInProcess = async (line: string, input = ''): Promise<void> => {
    const typed = [...line.split(' '), `--endpoints=${endpoints}`];
    const { code, stderr } = await runRecorded(typed, { input: async () => input });
    assert.equal(code, 0, `${line}: ${stderr}`);
  };
  if (isSharded) await runRelease('shards grow --at j,t');
  for (const node of nodes) await untilLoggedFormat(node, format);
  await using oldClient = release.connect(endpoints, AS_ROOT);
  await using newClient = connect(endpoints, AS_ROOT);
  await using anonymous = release.connect(endpoints, { timeoutMs: PATIENCE_MS });
  await writeContents(anonymous);
  await writeLaterContents(release, endpoints);
  await writeContents04(anonymous);
  await writeContents05(anonymous);
  await writeContents06(anonymous);
  await writeContents07(anonymous);
  await writeContents08(anonymous);
  await writeContents09(anonymous);
  await writeContents010(anonymous, release.checkout);
  await writeUsers(isLong ? runRelease : runInProcess);

  await using oldLoad = new Load(endpoints, 4, release.connect(endpoints, AS_ROOT));
  await using newLoad = new Load(endpoints, 4, connect(endpoints, AS_ROOT));
  await using gets = new ConcurrentGets(newClient);
  const operator = operatorOf(endpoints);
  let round = 0;
  const writeAndReadAt = async (node: TestNode): Promise<void> => {
    await using local = connect(node.client, { ...AS_ROOT, discover: false });
    for (const [name, client] of Object.entries({ oldClient, newClient })) {
      const value = `${name} ${round}`;
      const lease = await client.lease(3_600, { keepAlive: false });
      await client.commit({ success: [op.put('bank/ann', value, { lease }), op.put('zoo/yak', value)] });
      assert.equal(await client.increment(`rounds/${name}`), round);
      assert.equal((await local.get('zoo/yak'))?.valueText, value);
    }
    await newClient.transact((tx) => tx.add('rounds/added', 1, { max: round }));
    assert.equal((await local.get('rounds/added'))?.valueText, String(round));
    await writeAndGetAll(local, 'local', round);
  };
  const restart = async (node: TestNode, program: string, how: 'stop' | 'kill' = 'stop'): Promise<void> => {
    round += 1;
    await node[how]();
    // A lagging member must get this value from the other members' database files, whichever version they run.
    await newClient.put(`large/${round}`, new Uint8Array(300_000));
    node.program = program;
    await node.start();
    // A login hashes a password, which is slow while the loads compete for the CPU.
    await starting(writeAndReadAt(node));
    await starting(operator(`role add role-${round}`));
    await starting(verifyUsers((login) => release.connect(node.client, { ...login, timeoutMs: PATIENCE_MS })));
    // Copying a shard is slow under full load, so unless SEEDS=wide, only the first two rounds run with the loads at
    // full speed.
    const reshard = (line: string) => (IS_WIDE || round <= 2 ? operator(line) : starting(operator(line)));
    if (isSharded) await reshard(`shards split large/${round}`);
    if (isSharded && round % 2 === 0) await reshard(`shards merge large/${round - 1}`);
    await Promise.all([oldLoad.progress(20), newLoad.progress(20)]);
  };
  await restart(a, CURRENT);
  if (isLong) {
    await restart(b, CURRENT, 'kill');
    await restart(a, release.main);
    await restart(c, CURRENT);
    await restart(b, release.main, 'kill');
    await restart(a, CURRENT);
  } else await restart(c, CURRENT, 'kill');
  await restart(b, CURRENT);
  for (const node of nodes) await untilLoggedFormat(node, isSharded ? FORMAT_0_11 : BASE_FORMAT);
  if (isLong) await restart(c, CURRENT, 'kill');

  await Promise.all([oldLoad.stop(), newLoad.stop(), gets.stop()]);
  if (isSharded) assert.match(nodes.map(({ complaints }) => complaints).join('\n'), /^a batch of gets was answered$/m);
  for (const load of [oldLoad, newLoad]) {
    assert.equal(load.unknown, 0, 'native clients retry every write until it is answered');
    for (const endpoint of endpoints) await load.verify([endpoint], AS_ROOT);
  }
  await verifyJobs(newClient);
  await verifyContents04(newClient);
  await verifyContents05(newClient);
  await verifyContents06(newClient);
  await verifyContents08(newClient);
  await verifyContents09(newClient);
  await verifyContents010(newClient);
  await verifyCursors(newClient, old);
  const leases = connectNatively(endpoints, AS_ROOT);
  try {
    await verifyLease(newClient, leases);
    await verifyLaterContents(newClient, leases);
  } finally {
    await leases.close();
  }
  if (isSharded) return; // a sharded store's new format rules out a rollback
  await a.stop();
  a.program = release.main;
  await a.start();
  for (const node of isLong ? [b, c] : []) {
    await node.stop();
    node.program = release.main;
    await node.start();
  }
  await newLoad.verify([a.client], AS_ROOT);
  for (const node of nodes) {
    await using local = connect(node.client, { ...AS_ROOT, discover: false });
    await writeAndGetAll(local, node.client, round);
  }
}
