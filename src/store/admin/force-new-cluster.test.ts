// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { open } from '../../exports/coterie.ts';
import { salvage } from '../backup/restore/salvage/salvage.ts';
import { remove } from '../machine/requests.ts';
import { PATIENT, stoppedCluster, write } from '../server/membership/admission/stopped-cluster.fixture.ts';
import { forceNewCluster } from './force-new-cluster.ts';

test('a forced member keeps no log or snapshot of its old cluster, which a joiner would refuse', async (t) => {
  const { root, start } = await stoppedCluster(t);
  const old = await start('c', { cluster: null, kind: { type: 'offline' } });
  const lastOldSlot = old.core.acceptor.log.last;
  await old.close();

  await forceNewCluster(join(root, 'c'), {});
  const { base } = (await start('c')).core.acceptor.log;
  assert.ok(base > lastOldSlot, `the log starts after slot ${base}, and the old cluster ended at slot ${lastOldSlot}`);
});

/** Returns a stopped cluster in which `c` has reached `revision`, and the others have gone on to `lostRevision`. */
async function withLaggingSurvivor(t) {
  const { root, start } = await stoppedCluster(t);
  const [a, b, c] = await Promise.all([...'abc'].map((name) => start(name)));
  await write(c);
  const { revision } = await c.call(remove(Uint8Array.of(1)), PATIENT);
  assert(await c.catchUp(PATIENT.timeoutMs));
  await c.close();
  for (let writes = 0; writes < 20; writes += 1) await write(a);
  await Promise.all([a.close(), b.close()]);
  return { root, directory: join(root, 'c'), revision, lostRevision: revision + 20 };
}

async function assertJumped(directory: string, lostRevision: number): Promise<void> {
  await using store = await open(directory, { name: 'c' });
  assert((await store.put('key', '')).revision > lostRevision);
  const resumed = store.watch({ prefix: '' }, { revision: lostRevision + 1 });
  await assert.rejects(Array.fromAsync(resumed), { code: 'compacted' });
}

test('a forced cluster continues above the lost revisions, and reports the revision before its jump', async (t) => {
  const { root, directory, revision, lostRevision } = await withLaggingSurvivor(t);
  assert.equal((await salvage(directory, join(root, 'salvaged'))).revision, revision);
  assert.equal((await forceNewCluster(directory, {})).revision, revision);
  const comparison = new RegExp(`already the only member.*compare the backup with revision ${revision}$`);
  for (let runs = 0; runs < 2; runs += 1) await assert.rejects(forceNewCluster(directory, {}), { message: comparison });
  await assertJumped(directory, lostRevision);
});

test('a second run repairs a directory in which a crash has left only one of the two new cluster ids', async (t) => {
  const { root, directory, revision, lostRevision } = await withLaggingSurvivor(t);
  const [oldLog, oldIdentity] = [join(root, 'old-log'), join(root, 'old-identity.json')];
  await cp(directory, oldLog, { recursive: true });
  await cp(join(directory, 'identity.json'), oldIdentity);
  await forceNewCluster(directory, {});
  await cp(join(directory, 'identity.json'), join(oldLog, 'identity.json'));
  await cp(oldIdentity, join(directory, 'identity.json'));

  assert.equal((await forceNewCluster(oldLog, {})).revision, revision);
  await assert.rejects(forceNewCluster(directory, {}), /already the only member.*compare the backup with revision/);
  for (const repaired of [oldLog, directory]) await assertJumped(repaired, lostRevision);
});
