// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { pathsIn, temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { fromByteString as bytes } from '../../../store/api/byte-string.ts';
import { checkBackup, saveBackup, streamBackup } from '../../../store/backup/file/backup-file.ts';
import { findOldestRevision } from '../../../store/backup/file/backup-history.ts';
import { COMPACTION } from '../../../store/machine/mvcc/compaction.ts';
import { rowKey } from '../../../store/machine/mvcc/row.ts';
import { compact, EVERYTHING, put, range, remove, txn } from '../../../store/machine/requests.ts';
import { enableSharding, LONG_TIMEOUT, serveMember } from '../../../store/server/served.fixture.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

const newPath = pathsIn(temporaryDirectory());
const set = (key, value = '', lease = 0n) => put(bytes(key), bytes(value), { lease });
const together = (...requests) => txn([], requests);

async function run({ member }, ...requests) {
  let response = null;
  for (const request of requests) response = await member.call(request, LONG_TIMEOUT);
  return response;
}

async function keysOf(served, revision = 0) {
  const { kvs } = await run(served, range(EVERYTHING.key, { ...EVERYTHING, revision }));
  return kvs.map((kv) => ({ ...kv, key: [...kv.key], value: [...kv.value] }));
}

/** Saves a backup without the rows that match `isLeftOut`. */
async function backUp({ member }, isLeftOut = () => false) {
  async function pin() {
    const state = await member.pin();
    async function* pages() {
      for await (const page of state.pages) yield page.filter(([key]) => !isLeftOut(key));
    }
    return { ...state, pages: pages() };
  }
  return (await saveBackup(streamBackup({ pin }), newPath())).file;
}

async function assertRefused(file, at, why) {
  const data = newPath();
  const { code, stderr } = await runRecorded(['restore', file, '--at', `${at}`, '--data', data]);
  assert.match(stderr, why);
  assert.deepEqual([code, existsSync(data)], [1, false]);
}

async function leasesOf(served) {
  const { leases } = await run(served, { type: 'leases' });
  const times = await Promise.all(leases.map(({ id }) => run(served, { type: 'leaseTimeToLive', id, keys: false })));
  return Object.fromEntries(times.map(({ id, grantedTtlSeconds }) => [id, grantedTtlSeconds]));
}

test('restore --at restores any uncompacted revision of a backup or an etcd snapshot', async () => {
  await using source = await serveMember();
  await run(source, ...[6n, 7n, 8n].map((id) => ({ type: 'leaseGrant', id, ttlSeconds: 600 })));
  await run(source, set('a', 'first', 6n), set('a', 'good'), set('gone'), remove(bytes('gone')));
  const { revision } = await run(source, together(set('z', 'good', 7n), set('y', '', 8n), set('x', '', 8n)));
  await run(source, ...[6n, 8n].map((id) => ({ type: 'leaseRevoke', id, grantedAt: 0 })));
  const last = await run(source, set('a', 'bad'), remove(bytes('z')), set('new'));
  await run(source, compact(revision));
  const [backup, snapshot] = [await backUp(source), newPath()];
  await runRecorded(['snapshot', 'convert', backup, snapshot]);

  for (const file of [backup, snapshot]) {
    await assertRefused(file, revision - 1, new RegExp(`was compacted .* from ${revision} to ${last.revision}`));
    await assertRefused(file, last.revision + 1, /is after the backup/);
    const directory = newPath();
    const { stdout, stderr } = await runRecorded(['restore', file, '--at', `${revision}`, '--data', directory]);
    assert.match(stdout, new RegExp(`^restored revision ${revision} from .*\n1 unknown lease got 60 seconds`), stderr);
    await using restored = await serveMember({ directory });
    assert.deepEqual(await keysOf(restored), await keysOf(source, revision));
    assert.deepEqual(await leasesOf(restored), { 7: 600, 8: 60 });
  }

  await using target = await serveMember();
  await enableSharding([target], ['m']);
  const { stdout } = await runRecorded(['restore', backup, '--at', `${revision}`, '--into', target.address, '--json']);
  assert.equal(JSON.parse(stdout).unknownLeases, 1);
  assert.deepEqual(await keysOf(target), await keysOf(source, revision));
  assert.deepEqual(await leasesOf(target), { 7: 600, 8: 60 });
});

test('restore without --at recreates a missing lease with a 60 s TTL, unless no key uses it', async () => {
  await using source = await serveMember();
  await run(source, ...[7n, 8n].map((id) => ({ type: 'leaseGrant', id, ttlSeconds: 600 })));
  await run(source, set('a', '', 7n), set('b', '', 8n), set('b'));
  const directory = newPath();
  await runRecorded(['restore', await backUp(source, (key) => key.startsWith('mlease')), '--data', directory]);
  await using restored = await serveMember({ directory });
  assert.deepEqual(await leasesOf(restored), { 7: 60 });
});

test("restore --at rejects a sharded store's backup, even if its rows look like a history", async () => {
  await using source = await serveMember();
  await run(source, together(set('a'), set('b')), together(set('c'), remove(bytes('b'))));
  assert.equal(await findOldestRevision(await checkBackup(await backUp(source))), 1);
  await enableSharding([source], ['m']);
  const file = await backUp(source);
  for (const at of [2, (await checkBackup(file)).revision]) await assertRefused(file, at, /has no history/);
});

const BEFORE_SHARDING = {
  'a deletion': [set('a'), set('b'), remove(bytes('a'))],
  'only puts': [set('a'), set('b')],
  'a compaction': [set('a'), set('a'), compact(3), set('b')],
};
for (const [name, requests] of Object.entries(BEFORE_SHARDING)) {
  test(`restore --at rejects a backup without a compaction marker if the store was sharded after ${name}`, async () => {
    await using source = await serveMember();
    await run(source, ...requests);
    assert.notEqual(await findOldestRevision(await checkBackup(await backUp(source))), null);
    await enableSharding([source], ['m']);
    await assertRefused(await backUp(source, (key) => key === COMPACTION), 3, /has no history/);
  });
}

test('restore --at rejects a backup that lacks an overwritten key version, even without revision gaps', async () => {
  await using source = await serveMember();
  await run(source, together(set('a'), set('b')), set('b'));
  await assertRefused(await backUp(source, (key) => key === rowKey(2, 1)), 2, /has no history/);
});
