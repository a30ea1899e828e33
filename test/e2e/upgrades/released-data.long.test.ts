// Guard: every round of CI includes this file.
import assert from 'node:assert/strict';
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { equal } from '../../../src/kernel/data/equal.ts';
import { LEASES, owns } from '../../../src/store/api/shard.ts';
import { serveMember } from '../../../src/store/server/served.fixture.ts';
import { CORE, replicaName, successorsOfAll } from '../../../src/store/sharding/map.ts';
import { readLeaseReferences } from '../../../src/store/sharding/shard/lease-references.ts';
import { unpack } from '../../releases/archives.ts';
import { freePorts } from '../../support/ports.ts';
import { sample } from '../../support/seeds.ts';
import { until } from '../../support/until.ts';
import { testContinuation, testRestores } from './released-backups.ts';
import {
  RELEASE_0_2,
  RELEASE_0_3,
  RELEASE_0_4,
  RELEASE_0_5,
  RELEASE_0_6,
  RELEASE_0_7,
  RELEASE_0_8,
  RELEASE_0_9,
  RELEASE_0_10,
  readJson,
  testBackup,
  testFixture,
  testMergedAndRecoveredStores,
  testShardedStore,
  WRITERS,
} from './released-data.ts';

// `npm run check` opens a single member of every release, and the other stores of the last release.
for (const writer of sample(WRITERS, (each) => each === RELEASE_0_10)) testFixture(writer, 'three-members', 3);
for (const release of [
  RELEASE_0_2,
  RELEASE_0_3,
  RELEASE_0_4,
  RELEASE_0_5,
  RELEASE_0_6,
  RELEASE_0_7,
  RELEASE_0_8,
  RELEASE_0_9,
]) {
  testShardedStore(release);
  testBackup(release);
}
for (const release of sample(
  [RELEASE_0_3, RELEASE_0_4, RELEASE_0_5, RELEASE_0_6, RELEASE_0_7, RELEASE_0_8, RELEASE_0_9],
  (each) => each === RELEASE_0_3,
))
  testMergedAndRecoveredStores(release);
testRestores(RELEASE_0_10, 'sharded');
for (const kind of ['embedded', 'sharded'] as const) testContinuation(RELEASE_0_10, kind, { isRolledBack: true });

test('after the upgrade, each lease of a sharded store of 0.3 needs only the shards that hold its keys', async (t) => {
  const data = await mkdtemp(join(tmpdir(), 'coterie-e2e-'));
  await cp(await unpack(t, RELEASE_0_3.commit, 'sharded'), data, { recursive: true });
  const ports = await freePorts(3);
  const cluster = new Map(['a', 'b', 'c'].map((name, at) => [name, { host: '127.0.0.1', port: ports[at] }]));
  const served = await Promise.all(
    Array.from(cluster.keys(), (name) => serveMember({ name, cluster, directory: join(data, name) })),
  );
  t.after(async () => {
    await Promise.all(served.map((one) => one[Symbol.asyncDispose]()));
    await rm(data, { recursive: true });
  });
  const { node } = served[0].member;
  const leased = Map.groupBy((await readJson(data, 'expected.json')).keys, ({ lease }) => BigInt(lease));
  leased.delete(0n);
  assert(leased.size > 1);
  const isExact = ([lease, keys]): boolean => {
    const { map } = node.inspect(replicaName(CORE)).machine.state;
    const { storage } = node.inspect(replicaName(LEASES.group)).machine.versions;
    const holders = map.shards.filter((shard) => keys.some(({ key }) => owns(shard, key)));
    // the fixture's two splits leave lease references that cover too many shards
    const hasSplit = map.shards.length === 5;
    return hasSplit && equal(successorsOfAll(map, readLeaseReferences(storage, lease)), holders);
  };
  await until(
    () => (node.runs(replicaName(LEASES.group)) && leased.entries().every(isExact)) || undefined,
    () => 'the references stay too wide',
  );
});
