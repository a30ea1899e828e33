import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { fixture } from '../../../../test/etcd-snapshots/snapshots.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { checkEtcdSnapshot } from './snapshot.ts';

async function check(t, bytes) {
  const directory = temporaryDirectory(t);
  const file = join(directory, 'snapshot.db');
  await writeFile(file, bytes);
  return checkEtcdSnapshot(file, { skipHashCheck: true, onProgress: () => {} });
}

test('a snapshot of etcd 3.7 is read with its keys, leases and users', async (t) => {
  const { revision, source } = await check(t, fixture('3.7.db'));
  assert.equal(revision, 4);
  const records = Object.groupBy(await Array.fromAsync(source.records()), ({ type }) => type);
  const latest = new Map(records.key.map(({ kv }) => [Buffer.from(kv.key).toString('latin1'), kv]));
  assert.equal([...latest.values()].filter(({ version }) => version > 0).length, 93);
  assert.deepEqual(records.lease, [{ type: 'lease', id: latest.get('app/0/leased').lease, ttlSeconds: 3600 }]);
  const [{ users }] = records.users;
  assert.deepEqual([users.isEnabled, [...users.users.keys()]], [true, ['app', 'root']]);
});

test('a snapshot from a newer etcd is rejected, because its schema may differ', async (t) => {
  const later = fixture('3.7.db').subarray(0, -32).toString('latin1').replaceAll('3.7.0', '3.8.0');
  await assert.rejects(check(t, Buffer.from(later, 'latin1')), /storage version "3.8.0", .* reads up to 3.7/);
});
