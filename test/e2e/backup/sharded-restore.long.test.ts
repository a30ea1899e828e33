import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect } from '../../../src/exports/coterie.ts';
import { enableSharding, serveMember } from '../../../src/store/server/served.fixture.ts';
import { unpack } from '../../releases/archives.ts';
import { describeKeys, ROOT, verifyUsers } from '../../releases/contents.ts';
import { MAIN } from '../../support/paths.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { until } from '../../support/until.ts';

const OPTIONS = { timeoutMs: 60_000 };

async function succeed(...words) {
  const { code, stdout, stderr } = await runRecorded(words);
  assert.equal(code, 0, stderr);
  return { stdout, stderr };
}

async function shardedCluster(t, count, ...flags) {
  const cluster = await TestCluster.start(count);
  t.after(() => cluster.close());
  await succeed('shards', 'grow', ...flags, `--endpoints=${cluster.endpoints}`);
  return cluster;
}

test('a backup of 0.2 is restored into hash partitions, with its keys and users', async (t) => {
  const data = await unpack(t, 'bb9b3f3', 'backup');
  const cluster = await shardedCluster(t, 3, '--partitions', '4');
  await succeed('restore', join(data, 'store.backup'), `--into=${cluster.endpoints}`);
  await using store = connect(cluster.endpoints, { ...OPTIONS, ...ROOT });
  assert.deepEqual(await describeKeys(store), JSON.parse(await readFile(join(data, 'expected.json'), 'utf8')).keys);
  await verifyUsers((login) => connect(cluster.endpoints, { ...OPTIONS, ...login }));
});

test('a killed restore leaves a store that serves nothing, and a rerun distributes the keys across shards', async (t) => {
  const file = join(await unpack(t, 'bb9b3f3', 'backup'), 'large.backup');
  await using source = await serveMember();
  await enableSharding([source], 2);
  await using old = connect(source.address, OPTIONS);
  for (let start = 0; start < 20_000; start += 200)
    await Promise.all(Array.from({ length: 200 }, (_, index) => old.put(`key/${start + index}`, 'v'.repeat(1_000))));
  await succeed('backup', file, `--endpoints=${source.address}`);

  // Placement balances replicas, the lease group's included. With fewer nodes or shards, a node's fair share can be all shards.
  const cluster = await shardedCluster(t, 5, '--split-size', '6MiB');
  const endpoints = `--endpoints=${cluster.endpoints}`;
  const restore = ['restore', file, `--into=${cluster.endpoints}`];
  const child = spawn(process.execPath, [MAIN, ...restore], { stdio: 'ignore' });
  t.after(() => child.kill('SIGKILL'));
  await until(
    async () => (await cluster.node('a').status())?.isRestoring,
    () => 'the restore does not begin',
  );
  child.kill('SIGKILL');
  await once(child, 'close');
  await cluster.killAll();
  await cluster.startAll();
  assert.match((await runRecorded(['status', endpoints])).stdout, /a restore has not finished/);
  assert.match((await runRecorded(['get', 'key/1', endpoints])).stderr, /a restore into this store has not finished/);

  const { stdout, stderr } = await succeed(...restore);
  t.diagnostic(stderr + stdout);
  await using store = connect(cluster.endpoints, OPTIONS);
  assert.deepEqual(await describeKeys(store), await describeKeys(old));
  const { groups, nodes } = JSON.parse((await succeed('shards', '--json', endpoints)).stdout);
  const shards = groups.filter(({ shard }) => shard !== null);
  t.diagnostic(shards.map(({ replicas }) => replicas.join('')).join(' '));
  assert(shards.length >= 6);
  for (const { node } of nodes)
    assert(
      shards.some(({ replicas }) => !replicas.includes(node)),
      `${node} has all keys`,
    );
});
