import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../src/cli/recorded-terminal.fixture.ts';
import { FORMAT_0_3 } from '../../src/runtimes/host/directory/format.ts';
import { connect } from '../../src/store/client/index.ts';
import { unpack } from '../releases/archives.ts';
import { describeKeys, ROOT, SHORT_LIVED, verifyHistory } from '../releases/contents.ts';

import {
  OPTIONS,
  RELEASE_0_2,
  RELEASE_0_3,
  readJson,
  serve,
  settledBoundaries,
  testFixture,
  testShardedStore,
  verifyFeatures,
  verifyStoredGroups,
  WRITERS,
} from './released-data.ts';

for (const writer of WRITERS) testFixture(writer, 'one-member', 1);
testShardedStore(RELEASE_0_3);

for (const { version, commit, format } of [RELEASE_0_2, RELEASE_0_3]) {
  test(`a backup of ${version} is restored with its keys, leases, users, jobs and crons`, async (t) => {
    const data = await unpack(t, commit, 'backup');
    const backup = join(data, 'store.backup');
    const restored = await runRecorded(['restore', backup, '--data', join(data, 'a'), '--name', 'a']);
    assert.equal(restored.code, 0, restored.stderr);
    const cluster = await serve(t, 1, data);
    await using store = connect(cluster.endpoints, { ...OPTIONS, ...ROOT });
    assert.deepEqual(await describeKeys(store), (await readJson(data, 'expected.json')).keys);
    await verifyFeatures(cluster, format);
  });
}

test('a merged store of 0.3 has all its history, and finishes the merge in which it was stopped', async (t) => {
  const data = await unpack(t, '39c9ff22', 'merged');
  await verifyStoredGroups(data, [
    ': loading, 0 prepared', // the new group, which has no range yet
    ': settled, 0 prepared', // the group of the leases
    ': settled, 0 prepared', // the shard of the finished merge
    'j: ceded, 0 prepared',
    't: ceded, 0 prepared',
  ]);
  const expected = await readJson(data, 'expected.json');
  const cluster = await serve(t, 3, data);
  assert.deepEqual(await settledBoundaries(cluster), ['', 'j']);
  await using store = connect(cluster.endpoints, { ...OPTIONS, ...ROOT });
  assert.deepEqual(await describeKeys(store), expected.keys);
  await verifyHistory(store, expected);
  await verifyFeatures(cluster, FORMAT_0_3);
});

test('a store that 0.3 recovered opens with its keys, and continues above its revision of 16 digits', async (t) => {
  const data = await unpack(t, '39c9ff22', 'recovered');
  const [expected, recovery] = [await readJson(data, 'expected.json'), await readJson(data, 'recovery.json')];
  assert(recovery.revision > 1e15);
  const cluster = await serve(t, 3, data);
  assert.deepEqual(await settledBoundaries(cluster), ['', 'j', 't']);
  await using store = connect(cluster.endpoints, { ...OPTIONS, ...ROOT });
  assert.deepEqual(await describeKeys(store), expected.keys);
  assert.equal((await store.get(SHORT_LIVED, { revision: recovery.revision }))?.valueText, 'expiring');
  await assert.rejects(store.get('shop/apples', { revision: expected.compacted }), { code: 'compacted' });
  for (const key of ['bank/ann', 'orders/7', 'zoo/yak'])
    assert((await store.put(key, '1')).revision > recovery.revision);
  await verifyFeatures(cluster, FORMAT_0_3);
});
