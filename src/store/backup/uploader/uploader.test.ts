// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { eventually } from '../../../../test/support/until.ts';
import { fromByteString as bytes } from '../../api/byte-string.ts';
import { AuthRequest } from '../../api/command_pb.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import { compact, put, remove, txn } from '../../machine/requests.ts';
import { enableSharding, serveMember } from '../../server/served.fixture.ts';
import { listChains } from '../continuous/layout.ts';
import { MemoryDestination } from '../destinations/memory.fixture.ts';
import { connectDestination, restoreInto } from '../restore/restore-into.ts';
import { followMember } from './member-store.ts';
import {
  assertChainEquals,
  call,
  NO_SIGNAL,
  openChains,
  readManifests,
  readSegments,
  TestClock,
  TestUploader,
  write,
} from './uploader.fixture.ts';

const DAY_MS = 24 * 3_600_000;

async function setUp(t) {
  const served = await serveMember();
  t.after(() => served[Symbol.asyncDispose]());
  const { member } = served;
  const [destination, clock] = [new MemoryDestination(), new TestClock()];
  const follow = (options?) => new TestUploader(member, destination, clock, options);
  const chain = async (at = 0) => (await openChains(destination))[at];
  return { served, member, destination, clock, follow, chain };
}

function fail() {
  throw new Error('the destination is down');
}

for (const shards of [null, ['k3', 'k6'], 4]) {
  test(`a chain contains every change, and its full backup contains no history (shards: ${shards})`, async (t) => {
    const { served, member, destination, follow, chain } = await setUp(t);
    if (shards !== null) await enableSharding([served], shards);
    const change = async (round) => {
      const keys = [1, 4, 7].map((first) => bytes(`k${first + (round % 3)}`));
      await call(
        member,
        txn(
          [],
          keys.map((key) => put(key, bytes(`v${round}`))),
        ),
      );
      await call(member, remove(bytes(`k${round % 10}`)));
    };
    for (let round = 0; round < 10; round += 1) await change(round);
    const first = follow();
    await first.reaches(1);
    for (let round = 10; round < 20; round += 1) await change(round);
    assert.equal(await first.close(), true);
    for (let round = 20; round < 25; round += 1) await change(round);
    assert.equal(await follow().close(), true);

    assert.equal((await openChains(destination)).length, 1);
    await assertChainEquals(await chain(), member);
    const [manifest, ...others] = await readManifests(await chain());
    assert.deepEqual(others, []);
    assert(manifest.keys > 0 && manifest.keys <= 9);
    assert.deepEqual(first.warnings, []);
  });
}

test("the uploader writes nothing to the store, and records each lease's TTL once", async (t) => {
  const { member, follow, chain } = await setUp(t);
  const uploader = follow();
  await uploader.reaches(1);
  await call(member, { type: 'leaseGrant', id: 7n, ttlSeconds: 600 });
  await uploader.reaches((await call(member, put(bytes('a'), bytes('1'), { lease: 7n }))).revision);
  await call(member, put(bytes('b'), bytes('1'), { lease: 7n }));
  await uploader.close();
  assert.deepEqual(
    (await readSegments(await chain())).flatMap(({ leases }) => leases),
    [[7n, 600]],
  );

  await call(member, put(bytes('c'), bytes('1'), { lease: 7n }));
  const { appliedSlot } = member.status();
  await follow().close();
  assert.equal(member.status().appliedSlot, appliedSlot);
});

test('a revision that spans segments is restorable only when complete, even if the uploader dies midway', async (t) => {
  const { member, destination, follow, chain } = await setUp(t);
  await follow().close();
  for (let at = 0; at < 30; at += 1) {
    const keys = Array.from({ length: 1_000 }, (_, index) => bytes(`k/${at}/${index}`));
    await call(
      member,
      txn(
        [],
        Array.from({ length: 10 }, (_, part) =>
          txn(
            [],
            keys.slice(100 * part, 100 * part + 100).map((key) => put(key, key)),
          ),
        ),
      ),
    );
  }
  await follow().close();
  const { revision } = await call(member, remove(bytes('k/'), { end: bytes('k0') }));
  destination.afterCreate = () => {
    destination.before = fail;
  };
  const dying = follow();
  await dying.warns(/is down/);
  await dying.close(0);
  [destination.before, destination.afterCreate] = [() => {}, () => {}];
  const last = await (await chain()).readLastSegment();
  assert.deepEqual([last.position.revision, last.commits.at(-1).isComplete], [revision - 1, false]);

  await follow().close();
  await assertChainEquals(await chain(), member);
});

test('while the destination is down the uploader stops reading, reports its lag, and loses nothing', async (t) => {
  const { member, destination, clock, follow, chain } = await setUp(t);
  const store = followMember(member);
  let received = 0;
  const watch = (revision, signal) => {
    const stream = store.watch(revision, signal);
    async function* counted() {
      for await (const response of stream) {
        received += response.events.length;
        yield response;
      }
    }
    return { requestProgress: stream.requestProgress, [Symbol.asyncIterator]: counted };
  };
  await using uploader = follow({ store: { ...store, watch } });
  await uploader.reaches(1);
  destination.before = fail;
  let revision = 0;
  for (let at = 0; at < 20; at += 1) ({ revision } = await call(member, put(bytes(`k${at}`), randomBytes(2 ** 20))));
  await uploader.warns(/^backupFailing/);
  clock.advance(120_000);
  await uploader.warns(/^backupLagging: .* is 120 s behind: the destination is down/);
  assert.deepEqual([uploader.status().lagMs, uploader.status().error], [120_000, 'the destination is down']);
  assert(received < 15, `${received} values were read`);

  destination.before = () => {};
  await uploader.reaches(revision);
  await eventually(() => uploader.status().lagMs === 0);
  assert.equal(uploader.status().error, null);
  assert.equal(uploader.warnings.filter((warning) => warning.startsWith('backupFailing')).length, 1);
  await assertChainEquals(await chain(), member);
});

test('close() gives up at its timeout, and reports which changes were not uploaded', async (t) => {
  const { member, destination, follow } = await setUp(t);
  const uploader = follow();
  await uploader.reaches(1);
  destination.before = fail;
  await write(member, 'a');
  await uploader.warns(/is down/);
  assert.equal(await uploader.close(1_000), false);
  assert.match(uploader.warnings.at(-1), /lacks the last changes: the destination is down/);
});

test('an upload whose response was lost is not repeated under another segment number', async (t) => {
  const { member, destination, follow, chain } = await setUp(t);
  destination.afterCreate = fail;
  const uploader = follow();
  await uploader.reaches(1);
  for (const key of ['a', 'b', 'c']) await uploader.reaches(await write(member, key));
  await uploader.close(0);
  const commits = (await readSegments(await chain())).flatMap(({ commits }) => commits);
  assert.deepEqual(
    commits.map(({ revision }) => revision),
    [2, 3, 4],
  );
  await assertChainEquals(await chain(), member);
});

test('two uploaders of one store write one chain', async (t) => {
  const { member, destination, follow, chain } = await setUp(t);
  const uploaders = [follow(), follow()];
  for (let at = 0; at < 20; at += 1) await uploaders[at % 2].reaches(await write(member, `k${at % 7}`, `${at}`));
  assert.deepEqual(await Promise.all(uploaders.map((uploader) => uploader.close())), [true, true]);
  assert.equal((await openChains(destination)).length, 1);
  await assertChainEquals(await chain(), member);
  assert.deepEqual(
    uploaders.flatMap(({ warnings }) => warnings),
    [],
  );
});

test("a commit's recorded time lies between the last poll before it and its arrival at the uploader", async (t) => {
  const { member, clock, follow, chain } = await setUp(t);
  const startMs = clock.wallMs();
  await write(member, 'before');
  await follow().close();
  clock.advance(3_600_000);
  await follow().close(); // nothing has changed, so the hour without an uploader is not a gap in the backup
  await write(member, 'missed');
  clock.advance(600_000);
  await follow().close();
  const commits = (await readSegments(await chain())).flatMap(({ commits }) => commits);
  assert.deepEqual(
    commits.map(({ afterMs, seenAtMs }) => [afterMs - startMs, seenAtMs - startMs]),
    [[3_600_000, 4_200_000]],
  );
});

test('an idle uploader records its position once a minute, and has no lag', async (t) => {
  const { member, clock, follow, chain } = await setUp(t);
  await write(member, 'a');
  await using uploader = follow();
  await uploader.reaches(2);
  const before = await (await chain()).folder.lastSegment();
  await clock.untilTimerOf(60_000, 2); // the timers of the idle writer and of the search for missing segments
  for (const stepMs of [59_000, 1_000]) {
    assert.equal(await (await chain()).folder.lastSegment(), before);
    clock.advance(stepMs);
    await eventually(() => uploader.status().lagMs === 0);
  }
  await eventually(async () => (await (await chain()).folder.lastSegment()) === before + 1);
  assert((await (await chain()).readLastSegment()).position.completeAtMs >= clock.wallMs() - 1_000);
});

test('a full backup is taken daily, and after each change of the users', async (t) => {
  const { member, clock, follow, chain } = await setUp(t);
  await using uploader = follow();
  await uploader.reaches(await write(member, 'a'));
  const hasManifests = (count) => eventually(async () => (await readManifests(await chain())).length === count);
  await call(member, AuthRequest.of({ action: 'addRole', role: 'reader' }));
  await hasManifests(2);
  const { backup } = (await readManifests(await chain()))[1];
  assert.deepEqual([...(await (await chain()).readPart(backup, 1)).users.roles.keys()], ['reader']);
  await uploader.reaches(await write(member, 'b'));
  clock.advance(DAY_MS);
  await hasManifests(3);
  await assertChainEquals(await chain(), member);
});

test('a full backup is taken after the retention setting changes, or its record is lost', async (t) => {
  const [directory, destination, clock] = [temporaryDirectory(t), new MemoryDestination(), new TestClock()];
  /** Runs an uploader, and returns the retention setting recorded in each full backup. */
  const run = async (keepHistory?) => {
    await using served = await serveMember({ directory, keepHistory });
    await served.member.catchUp();
    await new TestUploader(served.member, destination, clock).close();
    const [chain] = await openChains(destination);
    return await Promise.all((await chain.folder.listManifests()).map((backup) => chain.readRetention(backup)));
  };
  assert.deepEqual(await run({ revisions: 5 }), [{ revisions: 5 }]);
  assert.deepEqual(await run(), [{ revisions: 5 }]);
  assert.deepEqual(await run('all'), [{ revisions: 5 }, 'all']);
  for (const path of destination.objects.keys()) if (path.includes('/retention/')) destination.objects.delete(path);
  assert.deepEqual(await run(), [null, null, 'all']);
});

test('a compacted history starts a new chain, but a compaction of uploaded changes does not', async (t) => {
  const { member, destination, follow, chain } = await setUp(t);
  await write(member, 'a');
  await follow().close();
  await write(member, 'b');
  const { revision } = await call(member, remove(bytes('a')));
  await follow().close();
  await call(member, compact(revision));
  await follow().close();
  assert.equal((await openChains(destination)).length, 1);

  await write(member, 'c');
  await call(member, compact(await write(member, 'd')));
  const late = follow();
  await late.close();
  assert.match(late.warnings.join(), /^backupLagging: the backup has a gap, because the history was compacted/);
  assert.equal((await chain(1)).start.cause, 'gap');
  await assertChainEquals(await chain(1), member);
});

for (const shards of [null, ['m']]) {
  test(`a new chain starts if the old one ends at the empty store and the first writes are compacted (shards: ${shards})`, async (t) => {
    const { served, member, follow, chain } = await setUp(t);
    await follow().close();
    if (shards !== null) await enableSharding([served], shards);
    for (const key of ['a', 'b']) await write(member, key);
    await call(member, compact(await write(member, 'c')));
    const late = follow();
    await late.reaches(4);
    assert.equal(await late.close(), true);
    assert.equal((await chain(1)).start.cause, 'gap');
    await assertChainEquals(await chain(1), member);
  });
}

test('a chain that ends at the empty store continues if the first writes are not yet compacted', async (t) => {
  const { member, destination, follow, chain } = await setUp(t);
  await follow().close();
  await write(member, 'a');
  await follow().close();
  assert.equal((await openChains(destination)).length, 1);
  await assertChainEquals(await chain(), member);
});

test('if the uploader restarts while the destination is down, its lag still counts from when it first fell behind', async (t) => {
  const { member, destination, clock, follow } = await setUp(t);
  let report = null;
  const restart = () => follow({ earlier: report, onReport: (next) => (report = next) });
  await using first = restart();
  await first.reaches(1);
  destination.before = fail;
  const revision = await write(member, 'a');
  await first.warns(/is down/);
  clock.advance(600_000);
  await eventually(() => report.behindSinceMs !== null);
  await first.close(0);
  clock.advance(600_000);
  const second = restart();
  await second.warns(/is down/);
  assert.equal(second.status().lagMs, 1_200_000);
  destination.before = () => {};
  await second.reaches(revision);
  await second.close();
  assert.deepEqual(report, { revision, isFailing: false, behindSinceMs: null });
});

for (const source of ['taken', 'found']) {
  test(`the progress report matches the status once a full backup is ${source}, even if a listing hangs`, async (t) => {
    const { member, destination, follow } = await setUp(t);
    const revision = await write(member, 'a');
    if (source === 'found') await follow().close();
    const listing = Promise.withResolvers<void>();
    let report = null;
    await using uploader = follow({ onReport: (next) => (report = next) });
    const list = destination.list.bind(destination);
    t.mock.method(destination, 'list', async (folder, signal) => {
      if (folder.endsWith('/users') && uploader.status().lastFullBackupAtMs !== null) await listing.promise;
      return list(folder, signal);
    });
    try {
      while ((uploader.status().revision ?? 0) < revision) await setImmediate();
      await setImmediate();
      assert.equal(report.revision, revision);
    } finally {
      listing.resolve();
    }
  });
}

test('lag accumulates across short uploader runs, but only while changes remain to upload', async (t) => {
  const { member, destination, clock, follow } = await setUp(t);
  let report = null;
  const restart = () => follow({ earlier: report, onReport: (next) => (report = next) });
  await restart().close();
  destination.before = fail;
  await restart().close(0);
  clock.advance(600_000);
  {
    await using unchanged = restart();
    await unchanged.warns(/is down/);
    assert.equal(unchanged.status().lagMs, 0);
  }
  await write(member, 'a');
  for (const lagMs of [600_000, 1_200_000]) {
    clock.advance(600_000);
    await using short = restart();
    assert.equal(short.status().lagMs, lagMs);
  }
});

for (const [when, hasEarlierChain] of [
  ['the end of the last chain that can be restored', true],
  ['the start of the first chain', false],
] as const) {
  test(`after a restart without a full backup, the lag counts from ${when}`, async (t) => {
    const { member, destination, clock, follow } = await setUp(t);
    await write(member, 'a');
    const failParts = (method, path) => method === 'create' && path.includes('/parts/') && fail();
    if (!hasEarlierChain) destination.before = failParts;
    {
      await using first = follow();
      await (hasEarlierChain ? first.reaches(2) : first.warns(/is down/));
    }
    await write(member, 'b');
    await call(member, compact(await write(member, 'c')));
    destination.before = failParts;
    for (const lagMs of [600_000, 1_200_000]) {
      clock.advance(600_000);
      await using uploader = follow();
      await uploader.warns(/is down/);
      assert.equal(uploader.status().lagMs, lagMs);
    }
  });
}

test('an uploader starts again if its destination is emptied or its last segment is damaged', async (t) => {
  const { member, destination, clock, follow, chain } = await setUp(t);
  const uploader = follow();
  await uploader.reaches(await write(member, 'a'));
  destination.objects.clear();
  await uploader.reaches(await write(member, 'b'));
  await clock.untilTimerOf(60_000, 2); // the timers of the idle writer and of the search for missing segments
  clock.advance(60_000);
  await uploader.warns(/has a gap/);
  await uploader.close();
  const { folder } = await (await listChains(destination, NO_SIGNAL)).at(-1).open();
  await assertChainEquals(await folder.open(), member);

  destination.objects.set(folder.segmentPath(await folder.lastSegment()), randomBytes(100));
  for (const path of destination.objects.keys()) if (path.startsWith('chain-000001')) destination.objects.delete(path);
  await follow().close();
  await assertChainEquals(await chain(1), member);
});

test('a segment that goes missing is noticed by the hourly check, and a full backup replaces it', async (t) => {
  const { member, destination, clock, follow, chain } = await setUp(t);
  await using uploader = follow();
  await uploader.reaches(1);
  await uploader.reaches(await write(member, 'a'));
  const { folder } = await chain();
  const lost = await folder.lastSegment();
  await uploader.reaches(await write(member, 'b'));
  destination.objects.delete(folder.segmentPath(lost));
  await clock.untilTimerOf(3_600_000);
  clock.advance(3_600_000);
  await uploader.warns(new RegExp(`^backupFailing: ${folder.segmentPath(lost)} in memory is missing`));
  await eventually(async () => (await readManifests(await chain())).at(-1).firstSegment > lost);
});

test('a restore into the backed-up store starts a new chain, because watches do not report restored keys', async (t) => {
  const { served, member, destination, follow } = await setUp(t);
  await enableSharding([served], ['t']);
  const uploader = follow();
  await uploader.reaches(1);
  async function* records() {
    yield { type: 'key', kv: KeyValue.of({ key: bytes('a'), createRevision: 2, modRevision: 2, version: 1 }), sub: 0 };
  }
  await using target = connectDestination([served.address], {});
  await restoreInto({ id: 'backup', records }, target, { revision: 10, onProgress: () => {} });
  await uploader.reaches(await write(member, 'b'));
  await uploader.close();
  await assertChainEquals((await openChains(destination)).at(-1), member);
});

test('a history comparison that gets no response times out and is retried', async (t) => {
  const { member, clock, follow } = await setUp(t);
  const revision = await write(member, 'a');
  const store = followMember(member);
  let watches = 0;
  const silent = (signal) => ({
    requestProgress: () => {},
    [Symbol.asyncIterator]: () => ({ next: () => once(signal, 'abort').then(() => ({ done: true })) }),
  });
  const watch = (start, signal) => (watches++ === 0 ? silent(signal) : store.watch(start, signal));
  await using uploader = follow({ store: { ...store, watch } });
  await eventually(() => watches > 0);
  clock.advance(30_000);
  await uploader.reaches(revision);
});
