/**
 * A key's deadline is valid only on its own store's replicated clock. These tests check its conversion in backup files,
 * copies and etcd snapshots.
 */
import assert from 'node:assert/strict';
import { createWriteStream } from 'node:fs';
import { test } from 'node:test';
import { open } from '../../src/exports/coterie.ts';
import { DAY_MS } from '../../src/kernel/duration.ts';
import {
  deadlineIdAfter,
  isReplacementId,
  isReservedId,
  leaseForDeadline,
  ttlId,
} from '../../src/store/api/deadline.ts';
import { copyToNewDirectory } from '../../src/store/backup/copy/copy.ts';
import {
  checkBackup,
  readPages,
  saveBackup,
  saveVerified,
  streamBackup,
} from '../../src/store/backup/file/backup-file.ts';
import { connectBackend } from '../../src/store/client/connection.ts';
import { etcdSnapshotWriter } from '../../src/store/etcd/snapshot/serve-snapshot.ts';
import { DEADLINES_USED_ROW } from '../../src/store/machine/lease/deadlines.ts';
import { passHours } from '../../src/store/server/closed-time/clock-file.fixture.ts';
import { enableSharding, LONG_TIMEOUT, serveMember } from '../../src/store/server/served.fixture.ts';
import { freePorts } from '../support/ports.ts';
import { Etcd, isEtcdMissing } from '../support/servers/etcd.ts';
import { eventually } from '../support/until.ts';
import {
  assertConverted,
  assertLeft,
  backUp,
  clockOf,
  coterie,
  grant,
  leasesOf,
  newPath,
  send,
  serveAtDay,
  serveRestored,
  set,
  TTL_SECONDS,
  writeKeys,
} from './deadlines.ts';

const DAYS = [
  [10, 0],
  [0, 10],
];
const copy = (from, to) => coterie('copy', from.address, to.address, '--accept-lower-tokens');

async function assertKept(server, original) {
  const leases = await leasesOf(server);
  for (const [key, seconds] of Object.entries(TTL_SECONDS)) {
    assert.equal(leases[key].id, original[key].id);
    assertLeft(leases[key], seconds);
    assert(leases[key].seconds <= seconds);
  }
}

/** Saves a snapshot as `coterie etcd` serves it. */
async function serveSnapshot({ member }) {
  const file = newPath();
  const chunks = etcdSnapshotWriter(() => {})(member, { headers: new Map(), signal: new AbortController().signal });
  await saveVerified(
    chunks,
    file,
    () => {},
    async () => {},
  );
  return file;
}

async function convertBackup(source) {
  const file = newPath();
  await coterie('snapshot', 'convert', await backUp(source), file);
  return file;
}

test('a plain restore and force-new-cluster keep the deadlines and their clock, and a salvage drops both', async () => {
  const source = await serveAtDay(10);
  await writeKeys(source);
  const [original, file] = [await leasesOf(source), await backUp(source)];
  await source[Symbol.asyncDispose]();
  await using restored = await serveRestored(file);
  await assertKept(restored, original);
  assert.doesNotMatch(restored.printed, /unknown lease/);

  const directory = newPath();
  await coterie('member', 'salvage', source.directory, directory);
  await using salvaged = await serveMember({ directory });
  assert.deepEqual(
    Object.values(await leasesOf(salvaged)).map(({ id }) => id),
    [0n, 0n, 0n, 0n],
  );

  const [survivor, [a, b]] = [newPath(), await freePorts(2)];
  const cluster = ['--cluster', `a=127.0.0.1:${a},b=127.0.0.1:${b}`, '--revision', '1000000'];
  await coterie('restore', file, '--data', survivor, '--name', 'a', ...cluster);
  await coterie('member', 'force-new-cluster', survivor);
  await using forced = await serveMember({ directory: survivor });
  await assertKept(forced, original);
});

test('a backup with deadlines restores to format 12 without a retention setting', async () => {
  await using source = await serveAtDay(10);
  await writeKeys(source);
  const pin = async () => ({ ...(await source.member.pin()), retention: null });
  await using restored = await serveRestored((await saveBackup(streamBackup({ pin }), newPath())).file);
  assert.equal(restored.member.core.learner.membership.format, 12);
});

async function backUpEmbedded(data, to) {
  await using store = await open(data);
  await store.backup(to);
}

for (const [producer, save] of Object.entries({
  'store.backup(file)': backUpEmbedded,
  'store.backup(stream)': (data, file) => backUpEmbedded(data, createWriteStream(file)),
  'backup --data': (data, file) => coterie('backup', file, '--data', data),
  'backup --from': (data, file) => coterie('backup', file, '--from', data),
})) {
  test(`${producer} counts the days in which an embedded store was closed`, async () => {
    const [data, file] = [newPath(), newPath()];
    const store = await open(data);
    await store.put('month', 'v', { ttlMs: 30 * DAY_MS });
    await store.close();
    // The backup races with the start's first write to the log, so try several times.
    for (let days = 2; days <= 10; days += 2) {
      passHours(data, 48);
      await save(data, file);
      assert.equal(Math.round((await checkBackup(file)).timeMs / DAY_MS), days);
    }
    await using restored = await serveRestored(file);
    assertLeft((await leasesOf(restored)).month, 20 * 86_400);
  });
}

test('a copy counts the days in which an embedded store was closed', async () => {
  const data = newPath();
  const store = await open(data);
  await store.put('month', 'v', { ttlMs: 30 * DAY_MS });
  await store.put('day', 'v', { ttlMs: DAY_MS });
  await store.close();
  passHours(data, 240);
  const directory = newPath();
  await coterie('copy', data, directory);
  await using copied = await serveMember({ directory });
  const leases = await leasesOf(copied);
  assert.deepEqual(Object.keys(leases), ['month']);
  assertLeft(leases.month, 20 * 86_400);
});

for (const [from, to] of DAYS) {
  test(`restore --at and a copy to a directory convert deadlines from a store whose clock is at day ${from}`, async () => {
    await using source = await serveAtDay(from);
    const revision = await writeKeys(source);
    await send(source, set('later'));
    await using restored = await serveRestored(await backUp(source), '--at', `${revision}`);
    await assertConverted(restored);
    const directory = newPath();
    await coterie('copy', source.address, directory);
    await using copied = await serveMember({ directory });
    await assertConverted(copied);
  });

  test(`restore --into and copy convert deadlines from day ${from} to day ${to}`, async () => {
    await using source = await serveAtDay(from);
    await writeKeys(source);
    await using sharded = await serveAtDay(to);
    await enableSharding([sharded], ['hour/']);
    await coterie('restore', await backUp(source), '--into', sharded.address);
    await assertConverted(sharded);
    await using target = await serveAtDay(to);
    await copy(source, target);
    await assertConverted(target);
  });

  for (const snapshotOf of [serveSnapshot, convertBackup]) {
    test(`${snapshotOf.name} converts deadlines from a store whose clock is at day ${from}`, {
      skip: isEtcdMissing,
    }, async (t) => {
      await using source = await serveAtDay(from);
      await writeKeys(source);
      const file = await snapshotOf(source);
      await using restored = await serveRestored(file);
      await assertConverted(restored);
      const etcd = await Etcd.restore(file);
      t.after(() => etcd.stop());
      await assertConverted(etcd);
    });
  }

  test(`two copies to etcd convert deadlines from a store whose clock is at day ${from}`, {
    skip: isEtcdMissing,
  }, async (t) => {
    await using source = await serveAtDay(from);
    await writeKeys(source);
    const etcd = await Etcd.start();
    t.after(() => etcd.stop());
    for (let run = 0; run < 2; run += 1) {
      await copy(source, etcd);
      await assertConverted(etcd);
    }
  });
}

test('restore --at gives a one-minute TTL to a key whose deadline passed before the backup', async () => {
  await using source = await serveAtDay(10);
  const { revision } = await send(source, set('brief', ttlId(1)));
  await eventually(async () => (await leasesOf(source)).brief === undefined, 'the expiry');
  await using restored = await serveRestored(await backUp(source), '--at', `${revision}`);
  assert.match(restored.printed, /1 unknown lease got 60 seconds/);
  const { id } = (await leasesOf(restored)).brief;
  assert.equal((await send(restored, { type: 'leaseKeepAlive', id })).ttlSeconds, 60);
});

test('a lease that replaces a deadline avoids ids that the source or the target uses for other keys', async () => {
  await using source = await serveAtDay(10);
  const revision = await writeKeys(source);
  const { hour, month } = await leasesOf(source);
  const { timeMs } = await clockOf(source);
  const [takenInSource, takenInTarget] = [hour, month].map(({ id }) => leaseForDeadline(id, timeMs));
  await send(source, grant(takenInSource.id, 600), set('own', takenInSource.id));
  await using target = await serveAtDay(0);
  await send(target, grant(takenInTarget.id, takenInTarget.ttlSeconds), set('other', takenInTarget.id));
  await copy(source, target);
  const copied = await assertConverted(target);
  assert.notEqual(copied.month.id, takenInTarget.id);
  await using restored = await serveRestored(await backUp(source), '--at', `${revision + 1}`);
  await using converted = await serveRestored(await convertBackup(source));
  for (const { own } of [copied, await assertConverted(restored), await assertConverted(converted)]) {
    assert.equal(own.id, takenInSource.id);
    assertLeft(own, 600);
  }
});

test('a copied replacement lease does not inherit the TTL of a target lease with the same id', async () => {
  await using source = await serveAtDay(10);
  await writeKeys(source);
  await enableSharding([source], ['m']);
  const { month } = await leasesOf(source);
  await using target = await serveAtDay(0);
  // The TTL cannot be derived from the lease id, because `shards grow` subtracts the duration of its transfer.
  await send(target, grant(month.id, 600), set('other', month.id));
  await copy(source, target);
  assertLeft((await assertConverted(target)).other, 600);
});

test('leases that replace deadlines are still recognized as such by clients after a second copy', async () => {
  await using source = await serveAtDay(0);
  await writeKeys(source);
  await using target = await serveAtDay(10);
  await copy(source, target);
  const first = await leasesOf(target);
  await copy(source, target);
  const { month } = await assertConverted(target);
  assert.notEqual(month.id, first.month.id);
  assert(isReplacementId(month.id));
});

test('repeated copies reuse their empty leases', async () => {
  await using source = await serveAtDay(0);
  await writeKeys(source);
  await using target = await serveAtDay(10);
  for (let run = 0; run < 5; run += 1) await copy(source, target);
  await assertConverted(target);
  assert.equal((await send(target, { type: 'leases' })).leases.length, 4);
});

test('a copy stops if its source is sharded meanwhile', async () => {
  await using source = await serveAtDay(10);
  await writeKeys(source);
  const backend = connectBackend([source.address], LONG_TIMEOUT);
  const call = async (request, signal) => {
    if (request.type === 'leases') await enableSharding([source], ['m']);
    return backend.call(request, signal);
  };
  const sharding = { call, status: (signal) => backend.status(signal) };
  await assert.rejects(
    copyToNewDirectory(sharding, newPath(), () => {}),
    /sharded while it was being copied/,
  );
  await backend.close();
});

test('the backup of a sharded store has leases instead of deadlines, in the format of earlier releases', async () => {
  await using source = await serveAtDay(10);
  await writeKeys(source);
  await enableSharding([source], ['hour/']);
  const backup = await checkBackup(await backUp(source));
  assert.equal(backup.format, 8);
  assert(!(await Array.fromAsync(readPages(backup))).flat().some(([key]) => key === DEADLINES_USED_ROW));
  await using restored = await serveRestored(backup.file);
  await assertConverted(restored);
});

test('real leases with reserved ids are renumbered, except in a plain restore', async () => {
  await using source = await serveAtDay(0, { hasDeadlines: false });
  const ids = { deadline: deadlineIdAfter(5_000), request: ttlId(1_000) };
  const leases = { ...ids, inTheWay: BigInt.asUintN(63, ids.deadline) };
  for (const [key, id] of Object.entries(leases)) await send(source, grant(id, 3_600), set(key, id));
  const { revision } = await send(source, set('deadline/index', ids.deadline));
  const [file, directory] = [await backUp(source), newPath()];
  await using target = await serveAtDay(10);
  await copy(source, target);
  await coterie('copy', source.address, directory);
  await using copied = await serveMember({ directory });
  await using restored = await serveRestored(file, '--at', `${revision}`);
  for (const server of [target, copied, restored]) {
    const found = await leasesOf(server);
    for (const lease of Object.values(found)) assertLeft(lease, 3_600);
    assert(Object.values(found).every(({ id }) => id > 0n));
    assert.equal(new Set(Object.values(found).map(({ id }) => id)).size, 3);
    assert.deepEqual([found.inTheWay.id, found['deadline/index'].id], [leases.inTheWay, found.deadline.id]);
  }
  await using plain = await serveRestored(file);
  assert.equal((await leasesOf(plain)).deadline.id, ids.deadline);
});

test('a migration from etcd keeps reserved ids, unless the target has deadlines', {
  skip: isEtcdMissing,
}, async (t) => {
  const etcd = await Etcd.start();
  t.after(() => etcd.stop());
  const id = deadlineIdAfter(5_000);
  await send(etcd, grant(id, 3_600), set('key', id));
  const directory = newPath();
  await coterie('copy', etcd.address, directory);
  await using copied = await serveMember({ directory });
  await using asEtcd = await serveMember({ avoidsDeadlines: true });
  await using withDeadlines = await serveAtDay(10);
  for (const target of [asEtcd, withDeadlines]) await copy(etcd, target);
  const found = await Promise.all([copied, asEtcd, withDeadlines].map(leasesOf));
  for (const { key } of found) assertLeft(key, 3_600);
  assert.deepEqual(
    found.map(({ key }) => isReservedId(key.id)),
    [true, true, false],
  );
});
