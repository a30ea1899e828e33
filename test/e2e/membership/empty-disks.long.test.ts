import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { test } from 'node:test';
import { connect, open } from '../../../src/exports/coterie.ts';
import { coterie } from '../../support/command.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { eventually, PATIENCE_MS } from '../../support/until.ts';

test('two members with empty disks serve nothing while the third is down, and log that they wait for it', async (t) => {
  const cluster = await TestCluster.start(3);
  t.after(() => cluster.close());
  const [a, b, c] = [cluster.node('a'), cluster.node('b'), cluster.node('c')];
  {
    await using store = connect(cluster.endpoints, { timeoutMs: PATIENCE_MS });
    await store.put('orders/1', 'paid');
    await using survivor = connect(c.client, { discover: false });
    await eventually(() => survivor.get('orders/1', { consistency: 'stale' }));
  }
  await Promise.all(cluster.nodes.map((node) => node.stop()));
  for (const { directory } of [a, b]) await rm(directory, { recursive: true });

  await Promise.all([a.start(), b.start()]);
  for (const node of [a, b]) await node.complaint(/does not vote yet: "c" at 127\.0\.0\.1:\d+ cannot be reached/);
  const probe = async (path: string) => (await fetch(`http://${a.client}/${path}`)).status;
  assert.deepEqual([await probe('livez'), await probe('readyz'), await probe('health')], [200, 503, 503]);

  await using store = connect([a.client, b.client]);
  const calls = [store.get('orders/1'), store.get('orders/1', { consistency: 'stale' }), store.put('orders/2', 'paid')];
  await Promise.all(calls.map((call) => assert.rejects(call, { code: 'unavailable', message: /waits for c/ })));

  const { code, stdout } = await coterie(['status', '--endpoints', `${a.client},${b.client}`, '--json']);
  const { findings } = JSON.parse(stdout);
  assert.deepEqual(
    [code, findings.map(({ code, what }) => `${code}: ${what}`)],
    [1, ['waitingForMembers: a, b have no data, and wait for c']],
  );

  await c.start();
  for (const node of [a, b]) await node.complaint(/has lost data.*force-new-cluster/);
  assert.doesNotMatch(c.complaints, /empty directory/);
  await Promise.all(cluster.nodes.map((node) => node.stop()));
  const salvaged = `${c.directory}-salvaged`;
  assert.equal((await coterie(['member', 'salvage', c.directory, salvaged])).code, 0);
  await using recovered = await open(salvaged);
  assert.equal((await recovered.get('orders/1'))?.valueText, 'paid');
});
