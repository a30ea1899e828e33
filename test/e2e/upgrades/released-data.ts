/** Opens the data that releases wrote. `released-data.test.ts` and its long form share these checks. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect, type Store } from '../../../src/exports/coterie.ts';
import {
  BASE_FORMAT,
  FORMAT_0_2,
  FORMAT_0_3,
  FORMAT_0_4,
  FORMAT_0_5,
  FORMAT_0_6,
  FORMAT_0_7,
  FORMAT_0_11,
} from '../../../src/runtimes/host/directory/format.ts';
import { connectNatively } from '../../../src/store/client/connection.ts';
import { type Commit, unpack } from '../../releases/archives.ts';
import { SESSION_STORES, sendFirstCommand, type UnacknowledgedWrite } from '../../releases/client-sessions.ts';
import {
  describeKeys,
  ROOT,
  SHORT_LIVED,
  verifyHistory,
  verifyJobs,
  verifyLease,
  verifyUsers,
} from '../../releases/contents.ts';
import { verifyContents04 } from '../../releases/contents-0.4.ts';
import { verifyContents05 } from '../../releases/contents-0.5.ts';
import { verifyContents06 } from '../../releases/contents-0.6.ts';
import { verifyContents07 } from '../../releases/contents-0.7.ts';
import { verifyContents08, verifyProgressCursor } from '../../releases/contents-0.8.ts';
import { verifyContents09 } from '../../releases/contents-0.9.ts';
import { verifyContents010 } from '../../releases/contents-0.10.ts';
import { verifyLaterContents } from '../../releases/later-contents.ts';
import { operatorOf } from '../../releases/operator.ts';
import { storedGroups } from '../../releases/stored-groups.ts';
import { MAIN } from '../../support/paths.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { eventually, PATIENCE_MS, until } from '../../support/until.ts';
import { greetingOf, untilLoggedFormat } from './logged-format.ts';

/** The data names the client addresses of another run, which must not be dialled. */
export const OPTIONS = { discover: false, timeoutMs: PATIENCE_MS };

export const readJson = async (...path: string[]) => JSON.parse(await readFile(join(...path), 'utf8'));

export async function serve(t: TestContext, count: number, data: string): Promise<TestCluster> {
  const cluster = await TestCluster.start(count, [], MAIN, data);
  t.after(() => cluster.close());
  return cluster;
}

/**
 * Checks every feature's data except keys and their history, and that the cluster upgrades to the format that it needs.
 */
export async function verifyFeatures(cluster: TestCluster, { minor }: Writer): Promise<void> {
  const { endpoints, nodes } = cluster;
  const options = { ...OPTIONS, ...(minor >= 2 && ROOT) };
  await using store = connect(endpoints, options);
  const leases = connectNatively(endpoints, options);
  try {
    await verifyLease(store, leases);
    if (minor >= 3) await verifyLaterContents(store, leases);
  } finally {
    await leases.close();
  }
  await verifyJobs(store);
  if (minor >= 4) await verifyContents04(store);
  if (minor >= 5) await verifyContents05(store);
  if (minor >= 6) await verifyContents06(store);
  if (minor >= 8) await verifyContents08(store);
  if (minor >= 9) await verifyContents09(store);
  if (minor >= 10) await verifyContents010(store);
  if (minor >= 2) await verifyUsers((login) => connect(endpoints, { ...OPTIONS, ...login }));
  await until(
    async () => (await store.get(SHORT_LIVED)) === null || undefined,
    () => `${SHORT_LIVED} does not expire`,
  );
  const format = (await eventually(() => greetingOf(cluster.node('a')))).isGrown ? FORMAT_0_11 : BASE_FORMAT;
  for (const node of nodes) {
    await untilLoggedFormat(node, format);
    await until(
      async () => (await node.format()) === format || undefined,
      () => `the directory of ${node.name} must get format ${format}`,
    );
  }
}

/** Checks that the saved cursors of watches still resume. */
export async function verifyCursors(store: Store, { minor }: Writer): Promise<void> {
  if (minor >= 7) await verifyContents07(store);
  if (minor >= 8) await verifyProgressCursor(store);
}

/** Checks the split or merge state in which each member's groups were stopped. */
async function verifyStoredGroups(data: string, expected: readonly string[]): Promise<void> {
  for (const member of ['a', 'b', 'c']) {
    const groups = await storedGroups(join(data, member));
    const steps = groups.map(({ from, phase, prepared }) => `${from}: ${phase}, ${prepared} prepared`);
    assert.deepEqual(steps.toSorted(), expected);
  }
}

/** Waits until no split or merge is in progress, and returns the keys at which the shards start. */
async function settledBoundaries({ endpoints }: TestCluster): Promise<string[]> {
  const operator = operatorOf(endpoints);
  const { groups } = await until(
    async () => {
      const overview = JSON.parse(await operator('shards --json'));
      return overview.splits.length + overview.merges.length === 0 ? overview : undefined;
    },
    () => 'the splits and merges do not finish',
  );
  return groups.flatMap(({ shard }) => shard?.from ?? []).toSorted();
}

export interface Writer {
  readonly version: string;
  /** The release's minor version, which determines the features that it can store. */
  readonly minor: number;
  readonly commit: Commit;
  /** The format that the release gives a store that is not sharded. */
  readonly format: number;
  readonly shardedFormat: number;
}

function release(minor: number, commit: Commit, format: number, shardedFormat = format): Writer {
  return { version: `0.${minor}`, minor, commit, format, shardedFormat };
}

export const BEFORE_0_2: Writer = { ...release(1, 'd408555', 4), version: 'format 4' };
export const RELEASE_0_2: Writer = release(2, 'bb9b3f3', FORMAT_0_2);
export const RELEASE_0_3: Writer = release(3, '39c9ff22', FORMAT_0_3);
export const RELEASE_0_4: Writer = release(4, '136f8113', FORMAT_0_4);
export const RELEASE_0_5: Writer = release(5, '67963e5b', FORMAT_0_5);
export const RELEASE_0_6: Writer = release(6, '5aeba2db', FORMAT_0_6);
export const RELEASE_0_7: Writer = release(7, 'efeaf377', FORMAT_0_7);
export const RELEASE_0_8: Writer = release(8, '72b55418', FORMAT_0_6, FORMAT_0_7);
export const RELEASE_0_9: Writer = release(9, 'fbe3511c', FORMAT_0_6, FORMAT_0_7);
export const RELEASE_0_10: Writer = release(10, '822f9756', FORMAT_0_6, FORMAT_0_7);
export const WRITERS: readonly Writer[] = [
  BEFORE_0_2,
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

export function testFixture(writer: Writer, fixture: string, count: number): void {
  const { version, minor, commit, format } = writer;
  test(`the fixture ${fixture} of ${version} opens with its keys, history, leases, jobs and crons`, async (t) => {
    const data = await unpack(t, commit, fixture);
    assert.equal((await readJson(data, 'a/identity.json')).format, format);
    const expected = await readJson(data, 'expected.json');
    const cluster = await serve(t, count, data);
    for (const endpoint of cluster.endpoints) {
      await using store = connect(endpoint, { ...OPTIONS, ...(minor >= 2 && ROOT) });
      assert.deepEqual(await describeKeys(store), expected.keys);
      await verifyHistory(store, expected);
      await verifyCursors(store, writer);
    }
    await verifyFeatures(cluster, writer);
  });
}

export function testShardedStore(writer: Writer): void {
  const { version, commit } = writer;
  test(`a sharded store of ${version} finishes the splits and the transaction that were in progress when it stopped`, async (t) => {
    const data = await unpack(t, commit, 'sharded');
    await verifyStoredGroups(data, [
      ': held, 1 prepared', // the first shard, which splits at e
      ': loading, 0 prepared', // its right-hand shard, which has no range yet
      ': settled, 0 prepared', // the group of the leases
      'j: ceded, 0 prepared',
      'n: settled, 0 prepared',
      't: settled, 1 prepared',
    ]);
    const [expected, transfer] = [await readJson(data, 'expected.json'), await readJson(data, 'transfer.json')];
    const cluster = await serve(t, 3, data);
    assert.deepEqual(await settledBoundaries(cluster), ['', 'e', 'j', 'n', 't']);

    await using store = connect(cluster.endpoints, { ...OPTIONS, ...ROOT });
    const balances = { 'bank/ann': '70', 'zoo/yak': '130' };
    for (const [key, balance] of Object.entries(balances)) {
      const { valueText, modRevision, version } = (await store.get(key)) ?? assert.fail(`${key} is gone`);
      assert.deepEqual([valueText, modRevision, version], [balance, transfer.revision, 2]);
    }
    const isUntouched = ({ key }) => !(key in balances);
    assert.deepEqual((await describeKeys(store)).filter(isUntouched), expected.keys.filter(isUntouched));
    await verifyHistory(store, expected);
    await verifyCursors(store, writer);
    await verifyFeatures(cluster, writer);
  });
}

export function testMergedAndRecoveredStores(writer: Writer): void {
  const { version, minor, commit } = writer;
  test(`a merged store of ${version} keeps its history, and finishes the merge that was in progress when it stopped`, async (t) => {
    const data = await unpack(t, commit, 'merged');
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
    await verifyCursors(store, writer);
    await verifyFeatures(cluster, writer);
  });

  test(`a store after a disaster recovery by ${version} opens with its keys, and continues above its bumped revision`, async (t) => {
    const data = await unpack(t, commit, 'recovered');
    const [expected, recovery] = [await readJson(data, 'expected.json'), await readJson(data, 'recovery.json')];
    assert(recovery.revision > (minor === 3 ? 1e15 : 1e9));
    const cluster = await serve(t, 3, data);
    assert.deepEqual(await settledBoundaries(cluster), ['', 'j', 't']);
    await using store = connect(cluster.endpoints, { ...OPTIONS, ...ROOT });
    assert.deepEqual(await describeKeys(store), expected.keys);
    assert.equal((await store.get(SHORT_LIVED, { revision: recovery.revision }))?.valueText, 'expiring');
    await assert.rejects(store.get('shop/apples', { revision: expected.compacted }), { code: 'compacted' });
    for (const key of ['bank/ann', 'orders/7', 'zoo/yak'])
      assert((await store.put(key, '1')).revision > recovery.revision);
    await verifyFeatures(cluster, writer);
  });
}

export function testClientSessions({ version, commit }: Writer): void {
  for (const name of Object.keys(SESSION_STORES)) {
    test(`a write that ${version} executed is not executed again when its client retries it: ${name}`, async (t) => {
      const data = join(await unpack(t, commit, 'client-sessions'), name);
      const writes: UnacknowledgedWrite[] = await readJson(data, 'writes.json');
      const [endpoint] = (await serve(t, 1, data)).endpoints;
      await using store = connect(endpoint, OPTIONS);
      for (const { keys, session, revision } of writes) {
        assert.equal(await sendFirstCommand(endpoint, session, keys), revision);
        for (const key of keys)
          assert.partialDeepStrictEqual(await store.get(key), { version: 1, modRevision: revision });
      }
    });
  }
}

export function testBackup(writer: Writer): void {
  const { version, commit } = writer;
  test(`a backup of ${version} is restored with its keys, leases, users, jobs and crons`, async (t) => {
    const data = await unpack(t, commit, 'backup');
    const backup = join(data, 'store.backup');
    const restored = await runRecorded(['restore', backup, '--data', join(data, 'a'), '--name', 'a']);
    assert.equal(restored.code, 0, restored.stderr);
    const cluster = await serve(t, 1, data);
    await using store = connect(cluster.endpoints, { ...OPTIONS, ...ROOT });
    assert.deepEqual(await describeKeys(store), (await readJson(data, 'expected.json')).keys);
    await verifyFeatures(cluster, writer);
  });
}
