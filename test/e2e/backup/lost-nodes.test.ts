import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect, open } from '../../../src/exports/coterie.ts';
import { freePorts } from '../../support/ports.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { PATIENCE_MS } from '../../support/until.ts';

const REMOVED = /removed .*while it was unreachable.* member salvage /;

async function succeed(...words: string[]): Promise<void> {
  const { code, stderr } = await runRecorded(words);
  assert.equal(code, 0, stderr);
}

test('nodes removed by a disaster recovery never serve again, and their last writes can be salvaged', async (t) => {
  const cluster = await TestCluster.start(3);
  t.after(() => cluster.close());
  const [survivor, lost] = [cluster.node('a'), [cluster.node('b'), cluster.node('c')]];
  await succeed('shards', 'grow', '--partitions', '3', '--endpoints', survivor.client);
  await survivor.kill();
  const keys = [...'0123456789'];
  {
    await using store = connect(cluster.node('b').client, { timeoutMs: PATIENCE_MS, discover: false });
    await store.put('deleted', '');
    await store.delete('deleted');
    for (const key of keys) await store.put(key, 'only on the lost nodes');
    await cluster.killAll();
  }
  await survivor.start();
  const unnamed = await runRecorded(['recover', '--confirm', '--endpoints', survivor.client]);
  assert.match(unnamed.stderr, /nothing was changed.* recover --lost b,c --lease-ttl TIME --confirm --endpoints /);
  const withoutTtl = await runRecorded(['recover', '--lost', 'b,c', '--confirm', '--endpoints', survivor.client]);
  assert.match(withoutTtl.stderr, /nothing was changed, because leases may be lost.*--lease-ttl must/);
  assert.match(withoutTtl.stdout, /choose with --lease-ttl.*a month left.*jobs of dead clients/s);
  const longer = await runRecorded(['recover', '--lease-ttl', '30d', '--endpoints', survivor.client]);
  assert.match(longer.stdout, /TTL of 2592000 s.*jobs of dead clients.*recover --lost b,c --lease-ttl.30d --confirm/s);
  await succeed('recover', '--lost', 'b,c', '--lease-ttl', '30d', '--confirm', '--endpoints', survivor.client);
  await Promise.all(lost.map((node) => assert.rejects(node.start(), REMOVED)));
  await survivor.kill();
  await Promise.all(lost.map((node) => assert.rejects(node.start(), REMOVED)));

  for (const { directory } of lost) {
    await succeed('member', 'salvage', directory, `${directory}-salvaged`);
    await using salvaged = await open(`${directory}-salvaged`);
    assert.equal(await salvaged.count({ prefix: '' }), keys.length);
    for (const key of keys) assert.equal((await salvaged.get(key))?.valueText, 'only on the lost nodes');
  }
});

test('instances excluded by force-new-cluster fail to open', async (t) => {
  const root = temporaryDirectory(t);
  const ports = await freePorts(3);
  const cluster = Object.fromEntries([...'abc'].map((name, index) => [name, `127.0.0.1:${ports[index]}`]));
  const start = (name: string) => open(join(root, name), { name, cluster });
  const stores = await Promise.all([...'abc'].map(start));
  for (const store of stores) await store.put('key', 'value');
  await Promise.all(stores.map((store) => store.close()));
  await succeed('member', 'force-new-cluster', join(root, 'a'));
  const assertRefused = () =>
    Promise.all([...'bc'].map((name) => assert.rejects(start(name), { code: 'removed', message: REMOVED })));
  {
    await using _survivor = await start('a');
    await assertRefused();
  }
  await assertRefused();
  await assert.rejects(open(join(root, 'b'), { name: 'b' }), { code: 'removed' });
});
