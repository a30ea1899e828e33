/**
 * A key's deadline is valid only on its own store's replicated clock. These tests check its conversion in continuous
 * backups.
 */
import assert from 'node:assert/strict';
import { globSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../src/cli/recorded-terminal.fixture.ts';
import { DAY_MS } from '../../src/kernel/duration.ts';
import { deadlineIdAfter, ttlId } from '../../src/store/api/deadline.ts';
import { DirectoryDestination } from '../../src/store/backup/destinations/directory.ts';
import { RemoteStore } from '../../src/store/backup/follow/remote-store.ts';
import { ChainWriter } from '../../src/store/backup/restore/continuous/chain.fixture.ts';
import { followMember } from '../../src/store/backup/uploader/member-store.ts';
import { systemClock } from '../../src/store/backup/uploader/timing.ts';
import { openChains, TestUploader } from '../../src/store/backup/uploader/uploader.fixture.ts';
import { enableSharding, LONG_TIMEOUT } from '../../src/store/server/served.fixture.ts';
import { eventually } from '../support/until.ts';
import {
  assertConverted,
  assertLeft,
  coterie,
  leasesOf,
  newPath,
  send,
  serveAtDay,
  serveRestored,
  set,
  writeKeys,
} from './deadlines.ts';

const DAY_SECONDS = 86_400;

function newDestination() {
  const path = newPath();
  const manifests = () => globSync(join(path, 'chain-*/full/*')).sort();
  return { path, manifests, destination: new DirectoryDestination({ kind: 'directory', path, name: path }) };
}

function inMember(_t, { member }) {
  return followMember(member);
}

function overTheNetwork(t, { address }) {
  const store = new RemoteStore([address], LONG_TIMEOUT);
  t.after(() => store[Symbol.asyncDispose]());
  return store;
}

for (const storeOf of [inMember, overTheNetwork]) {
  const follow = (t, source, destination) =>
    new TestUploader(source.member, destination, systemClock, { store: storeOf(t, source), intervalMs: 0 });

  for (const [from, to, isInFullBackup] of [
    [10, 0, true],
    [0, 10, false],
  ]) {
    test(`${storeOf.name}: a restore converts deadlines from day ${from} to day ${to}`, async (t) => {
      const { path, destination, manifests } = newDestination();
      await using source = await serveAtDay(from);
      if (isInFullBackup) await writeKeys(source);
      await using uploader = follow(t, source, destination);
      await eventually(() => manifests().length === 1, 'the full backup');
      if (!isInFullBackup) await uploader.reaches(await writeKeys(source));
      await using restored = await serveRestored(path);
      await assertConverted(restored);
      await using sharded = await serveAtDay(to);
      await enableSharding([sharded], ['hour/']);
      await coterie('restore', path, '--into', sharded.address);
      await assertConverted(sharded);
    });
  }

  test(`${storeOf.name}: shards grow triggers a full backup, and keys that share a lease restore together even without it`, async (t) => {
    const { path, destination, manifests } = newDestination();
    await using source = await serveAtDay(10);
    await using uploader = follow(t, source, destination);
    await eventually(() => manifests().length === 1, 'the first full backup');
    const before = await writeKeys(source);
    await uploader.reaches(before);
    await enableSharding([source], ['hour/']);
    const { hour } = await leasesOf(source);
    const { revision: after } = await send(source, set('hour/index', hour.id));
    await uploader.reaches(after);
    await eventually(() => manifests().length > 1, 'a full backup after shards grow');
    await uploader.close(60_000);
    assert.deepEqual(uploader.warnings, []);
    await using latest = await serveRestored(path);
    await assertConverted(latest);
    for (const manifest of manifests().slice(1)) rmSync(manifest);
    for (const revision of [before, after]) {
      await using restored = await serveRestored(path, '--at', `${revision}`);
      const leases = await assertConverted(restored);
      if (revision === after) assert.equal(leases.hour.id, hour.id);
    }
  });

  test(`${storeOf.name}: an uploader continues its chain after shards grow has changed the history`, async (t) => {
    const { path, destination, manifests } = newDestination();
    await using source = await serveAtDay(10);
    await using first = follow(t, source, destination);
    await eventually(() => manifests().length === 1, 'the first full backup');
    await first.reaches(await writeKeys(source));
    await first.close(60_000);
    const { revision } = await send(source, set('hour/late', (await leasesOf(source)).hour.id));
    await enableSharding([source], ['hour/']);
    await using second = follow(t, source, destination);
    await eventually(() => manifests().length === 2 || second.warnings.length > 0, 'a full backup after shards grow');
    assert.deepEqual([second.warnings, (await openChains(destination)).length], [[], 1]);
    rmSync(manifests()[1]);
    await using restored = await serveRestored(path, '--at', `${revision}`);
    const leases = await assertConverted(restored);
    assert.equal(leases['hour/late'].id, leases.hour.id);
  });
}

test('a store in which no key has had a deadline reports no replicated clock, even once sharded', async (t) => {
  await using source = await serveAtDay(10);
  const store = followMember(source.member);
  assert.equal((await store.readHead(t.signal)).clock, null);
  await enableSharding([source], ['m']);
  assert.equal((await store.readHead(t.signal)).clock, null);
});

test('a segment does not look up deadlines one by one', async (t) => {
  const { destination, manifests } = newDestination();
  await using source = await serveAtDay(0);
  const store = followMember(source.member);
  const lookUp = t.mock.method(store, 'readLeaseTtl');
  await using uploader = new TestUploader(source.member, destination, systemClock, { store, intervalMs: 0 });
  await eventually(() => manifests().length === 1, 'the full backup');
  await uploader.reaches((await send(source, set('a', ttlId(DAY_MS)))).revision);
  assert.equal(lookUp.mock.callCount(), 0);
});

/** A key gets 30 days. The store is idle for 10 days, is down for 5, and is idle for 3 more after one write. */
async function writeLongChain() {
  const { path, destination, manifests } = newDestination();
  const writer = await ChainWriter.start(destination);
  const pass = async (days, storeDays = days) => {
    writer.nowMs += days * DAY_MS;
    writer.clockMs += storeDays * DAY_MS;
    await writer.upload();
  };
  await writer.backUp();
  writer.clockMs = 100 * DAY_MS;
  const first = writer.commit({ month: 'v' }, deadlineIdAfter(130 * DAY_MS));
  await pass(0);
  await pass(10);
  const idleAtMs = writer.nowMs - 1_000;
  await writer.backUp();
  writer.nowMs += 5 * DAY_MS;
  const second = writer.commit({ plain: 'v' });
  await pass(0);
  await pass(3);
  return { path, manifests, pass, idleAtMs, revisions: [first.revision, second.revision] };
}

test('restored TTLs count from the replicated clock at the restore point, after idle days and an outage', async () => {
  const { path, manifests, idleAtMs, revisions } = await writeLongChain();
  rmSync(manifests()[1]);
  for (const [flags, days] of [
    [['--at', `${revisions[0]}`], 30],
    [['--at', new Date(idleAtMs).toISOString()], 20],
    [['--at', `${revisions[1]}`], 20],
    [[], 17],
  ]) {
    await using restored = await serveRestored(path, ...flags);
    assertLeft((await leasesOf(restored)).month, days * DAY_SECONDS);
  }
});

test('members that restore the same point get the same state, whichever full backup and segments they use', async () => {
  const { path, manifests, pass, revisions } = await writeLongChain();
  const cluster = ['--cluster', 'a=10.0.0.1:2380,b=10.0.0.2:2380'];
  const restore = (name, ...flags) =>
    runRecorded(['restore', path, ...cluster, '--name', name, '--data', newPath(), ...flags]);
  const idOf = ({ stdout, stderr }) => /as cluster (\w+)/.exec(stdout)?.[1] ?? assert.fail(stderr);
  const start = ['--revision', '1000000'];
  const [, suggested] = /--at (\S+)/.exec((await restore('a')).stderr);
  const latest = await restore('a', ...start);
  const [, advised] = /--at (\S+)/.exec(latest.stderr);
  const atRevision = await restore('a', ...start, '--at', `${revisions[1]}`);
  await pass(4);
  rmSync(manifests()[1]);
  for (const at of [suggested, advised]) assert.equal(idOf(await restore('b', ...start, '--at', at)), idOf(latest));
  assert.equal(idOf(await restore('b', ...start, '--at', `${revisions[1]}`)), idOf(atRevision));
  assert.notEqual(idOf(atRevision), idOf(latest));
});

test('a later full backup of the same revision has a later clock, and so restores to a different cluster', async () => {
  const { path, manifests, revisions } = await writeLongChain();
  const restore = async (days) => {
    await using restored = await serveRestored(path, '--at', `${revisions[0]}`, '--revision', '1000000');
    assertLeft((await leasesOf(restored)).month, days * DAY_SECONDS);
    return restored.member.status().clusterId;
  };
  const later = await restore(20);
  rmSync(manifests()[1]);
  assert.notEqual(await restore(30), later);
});
