// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, lstatSync } from 'node:fs';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { skipUnless } from '../../../test/support/tools.ts';
import { eventually } from '../../../test/support/until.ts';
import { open } from '../../exports/coterie.ts';
import { salvage } from '../backup/restore/salvage/salvage.ts';
import { remove } from '../machine/requests.ts';
import { raiseUnwritten } from '../server/maintenance/raise-revision.ts';
import { newCluster, PATIENT, stoppedCluster, write } from '../server/membership/admission/stopped-cluster.fixture.ts';
import { jumpCommands } from '../sharding/disaster-recovery/commands.ts';
import { coreCommandV6 } from '../sharding/formats/requests.ts';
import { encodeEnvelope } from '../sharding/messages.ts';
import { forceNewCluster } from './force-new-cluster.ts';

test("force-new-cluster drops the old cluster's log and snapshot, which a joining member would reject", async (t) => {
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
  return { root, start, directory: join(root, 'c'), revision, lostRevision: revision + 20 };
}

async function assertJumped(directory: string, lostRevision: number): Promise<void> {
  await using store = await open(directory, { name: 'c' });
  assert((await store.put('key', '')).revision > lostRevision);
  const resumed = store.watch({ prefix: '' }, { revision: lostRevision + 1 });
  await assert.rejects(Array.fromAsync(resumed), { code: 'compacted' });
}

test('force-new-cluster bumps the revision above the lost ones, and reports the revision before the bump', async (t) => {
  const { root, directory, revision, lostRevision } = await withLaggingSurvivor(t);
  assert.equal((await salvage(directory, join(root, 'salvaged'))).revision, revision);
  assert.equal((await forceNewCluster(directory, {})).revision, revision);
  const comparison = new RegExp(`already the only member.*compare the backup with revision ${revision}$`);
  for (let runs = 0; runs < 2; runs += 1) await assert.rejects(forceNewCluster(directory, {}), { message: comparison });
  await assertJumped(directory, lostRevision);
});

test('rerunning force-new-cluster repairs a directory in which only the log or only identity.json has the new cluster id', async (t) => {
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

/** Copies the directory of a running member as a kill would leave it. Sockets cannot be copied. */
function copyAsKilled(from: string, to: string): void {
  cpSync(from, to, { recursive: true, filter: (path) => !lstatSync(path).isSocket() });
}

test('if a run is killed after the revision bump, later runs still report the revision before it', async (t) => {
  const { root, directory, revision, lostRevision, start } = await withLaggingSurvivor(t);
  const firstCommands = jumpCommands(1_000).map((command) => encodeEnvelope(coreCommandV6, command));
  const { node } = await start('c', { cluster: null, kind: { type: 'offline' }, forceNewCluster: true, firstCommands });
  const { written } = node.logPositions;
  await eventually(() => node.logPositions.durable >= written);
  const killed = join(root, 'killed');
  copyAsKilled(directory, killed);

  const comparison = new RegExp(`compare the backup with revision ${revision}$`);
  for (let runs = 0; runs < 2; runs += 1) await assert.rejects(forceNewCluster(killed, {}), { message: comparison });
  await assertJumped(killed, lostRevision);
});

test('a member killed after a revision bump by `copy` is not mistaken for an interrupted force-new-cluster', async (t) => {
  const { root, start } = await newCluster(t, 'a');
  const member = await start('a');
  assert(await member.catchUp(PATIENT.timeoutMs));
  assert(await raiseUnwritten(member.adminHost, 1_000));
  await write(member);
  copyAsKilled(join(root, 'a'), join(root, 'killed'));

  await assert.rejects(forceNewCluster(join(root, 'killed'), {}), { message: /start it as usual$/ });
});

const skip = skipUnless(process.getuid?.() === 0, 'needs root');

test("force-new-cluster run as root gives its new file to the directory's owner, with mode 0600", {
  skip,
}, async (t) => {
  const { directory } = await withLaggingSurvivor(t);
  execFileSync('chown', ['-R', '54321', directory]);
  await forceNewCluster(directory, {});
  const { uid, mode } = lstatSync(join(directory, 'coterie-forced-cluster.json'));
  assert.deepEqual([uid, mode & 0o777], [54_321, 0o600]);
});
