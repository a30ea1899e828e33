import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect } from '../../../src/exports/coterie.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { PATIENCE_MS } from '../../support/until.ts';

const KEYS = [...'abcdefghijklmnop'];

// A stall of a real process can cause an election, so only `test/simulation/link-cut.ts` checks that the leaders stay.
test('a sharded store serves every key while a link is a black hole, also after a restart', async (t) => {
  const cluster = await TestCluster.start(3);
  t.after(() => cluster.close());
  const grown = await runRecorded(['shards', 'grow', '--partitions', '4', `--endpoints=${cluster.endpoints}`]);
  assert.equal(grown.code, 0, grown.stderr);
  const useEveryMember = async (value: string): Promise<void> => {
    const startMs = performance.now();
    for (const { client } of cluster.nodes) {
      await using store = connect(client, { timeoutMs: PATIENCE_MS });
      await Promise.all(KEYS.map((key) => store.put(key, value)));
    }
    await using store = connect(cluster.endpoints, { timeoutMs: PATIENCE_MS });
    for (const key of KEYS) assert.equal((await store.get(key))?.valueText, value);
    t.diagnostic(`${value}: ${Math.round(performance.now() - startMs)} ms`);
  };
  await useEveryMember('healthy');
  const leader = await cluster.leader();
  const other = cluster.nodes.find((node) => node !== leader) ?? assert.fail();
  cluster.cutLink(leader, other);
  await useEveryMember('cut');
  t.diagnostic(await leader.complaint(/messages to it go through/));
  await leader.complaint(/timed out: nothing received/);
  await useEveryMember('connection closed');
  await other.kill();
  await other.start();
  await useEveryMember('restarted');
  // wait for relaying to start, or the node would never log that it has stopped
  await other.complaint(/messages to it go through/);
  cluster.rejoin(other);
  await other.complaint(/stopped relaying/);
  await useEveryMember('healed');
});
