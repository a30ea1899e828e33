/** Each `follow()` starts a new uploader without state from earlier ones, as after a restart in a new container. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { eventually } from '../../../../test/support/until.ts';
import { compact } from '../../machine/requests.ts';
import { findLatestMoment } from '../restore/continuous/latest-moment.ts';
import { setUp, type TestStore } from './copies.fixture.ts';
import type { SourceStore } from './source-store.ts';
import { takeOverUnlessOwner } from './take-over.ts';
import { assertChainEquals, call, NO_SIGNAL, openChains, write } from './uploader.fixture.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;
const LACKS_CHANGES = /it has changes that this store lacks/;
const RECORDED = /has refused a copy or an older state .* first restore it into another directory.*--take-over/;

/** Returns a store that has a backup, and a copy that lacks its last change. */
async function withCopy(t: TestContext) {
  const site = setUp(t);
  const { destination, clock, storeWith, paths } = site;
  const [original, copy] = [await storeWith(1n, 'a', 'order'), await storeWith(1n, 'a')];
  await original.follow().close();
  return {
    ...site,
    original,
    copy,
    refusals: () => paths().filter((path) => path.includes('/refusals/')),
    causes: async () => (await openChains(destination)).map(({ start }) => start.cause).join(),
    /** Lets a refused uploader complete one more attempt. */
    async retry() {
      let attempts = 0;
      destination.before = (_method, path) => {
        if (path === '') attempts += 1;
      };
      await eventually(() => {
        clock.advance(10_000);
        return attempts >= 2;
      });
    },
  };
}

/** Compacts the history beyond the end of the backup. */
async function outrunBackup({ member }: TestStore): Promise<void> {
  for (let count = 0; count < 5; count += 1) await write(member, 'visits');
  await call(member, compact(await write(member, 'visits')));
}

async function assertRefused({ follow }: TestStore, message: RegExp): Promise<void> {
  await using uploader = follow({ keepMs: 1 });
  await assert.rejects(uploader.started, { code: 'destinationTaken', message });
  await uploader.finishPruning();
}

test('a stale copy stays refused after a compaction and any restarts, and writes and deletes nothing', async (t) => {
  const { destination, clock, copy } = await withCopy(t);
  await assertRefused(copy, LACKS_CHANGES);
  const methods = new Set<string>();
  destination.before = (method) => void methods.add(method);
  await assertRefused(copy, LACKS_CHANGES);
  await outrunBackup(copy);
  for (let restart = 0; restart < 100; restart += 1) {
    clock.advance(HOUR_MS);
    await assertRefused(copy, RECORDED);
  }
  assert.deepEqual([...methods].sort(), ['list', 'read']);
  const latest = await findLatestMoment(destination, { chain: undefined, signal: NO_SIGNAL, timeoutMs: MINUTE_MS });
  assert.partialDeepStrictEqual(latest.moment, { chain: 1, revision: 3 });
});

test('a refused copy of the store may upload after it takes over the backup, and a takeover writes no refusal record', async (t) => {
  const { destination, original, copy, causes, refusals } = await withCopy(t);
  await assertRefused(copy, LACKS_CHANGES);
  await outrunBackup(copy);
  assert.equal(await takeOverUnlessOwner(copy.store, destination, NO_SIGNAL), true);
  await outrunBackup(copy);
  assert.equal(await copy.follow().close(), true);
  assert.equal(await causes(), 'first,takeover,gap');
  assert.equal(await takeOverUnlessOwner(original.store, destination, NO_SIGNAL), true);
  assert.equal(refusals().length, 1);
});

test("a copy's refusal does not apply to the original store, whose history still matches the backup", async (t) => {
  const { destination, original, copy, causes } = await withCopy(t);
  await assertRefused(copy, LACKS_CHANGES);
  assert.equal(await takeOverUnlessOwner(original.store, destination, NO_SIGNAL), false);
  await write(original.member, 'b');
  assert.equal(await original.follow().close(), true);
  assert.equal(await causes(), 'first');
});

for (const when of ['has written', 'was idle for a minute', 'was idle and has stopped'] as const) {
  test(`the original store starts a new chain after a gap, if it ${when} since a copy was refused`, async (t) => {
    const { destination, clock, original, copy, causes, paths } = await withCopy(t);
    await using running = original.follow();
    await clock.untilTimerOf(MINUTE_MS);
    await assertRefused(copy, LACKS_CHANGES);
    const segments = (): number => paths().filter((path) => path.includes('/changes/')).length;
    const before = segments();
    if (when === 'has written') await write(original.member, 'b');
    clock.advance(when === 'was idle for a minute' ? MINUTE_MS : 3_000);
    if (when === 'was idle and has stopped') await running.close();
    await eventually(() => segments() > before);
    await running.close(0);

    await outrunBackup(original);
    assert.equal(await original.follow().close(), true);
    assert.equal(await causes(), 'first,gap');
    await assertChainEquals((await openChains(destination))[1], original.member);
  });
}

test("a copy that writes its own chain records no refusal in the original store's chain", async (t) => {
  const { original, storeWith, refusals, causes } = await withCopy(t);
  await using running = original.follow();
  await running.reaches(3);
  const copy = await storeWith(1n, 'a', 'order', 'staging');
  await copy.follow().close();
  await write(original.member, 'production');
  await running.warns(/a copy of this store writes to its backup/);
  await running.close();
  assert.equal(await copy.follow().close(), true);
  assert.deepEqual(refusals(), []);
  await outrunBackup(original);
  assert.equal(await original.follow().close(), true);
  assert.equal(await causes(), 'first,fork,gap');
});

test('a running copy stays refused after a compaction while the original continues, and records the refusal again', async (t) => {
  const { clock, original, copy, causes, retry } = await withCopy(t);
  await using running = copy.follow();
  await running.warns(LACKS_CHANGES);
  await outrunBackup(copy);
  clock.advance(MINUTE_MS);
  await original.follow().close();
  await retry();
  await running.close(0);
  await assertRefused(copy, RECORDED);
  assert.equal(await causes(), 'first');
});

test('an uploader whose server was rolled back while it ran starts no fork after a compaction', async (t) => {
  const { original, copy, causes, retry } = await withCopy(t);
  const rolledBack = new AbortController();
  const store: SourceStore = {
    ...original.store,
    readHead: (signal) => (rolledBack.signal.aborted ? copy : original).store.readHead(signal),
    watch: (revision, signal) =>
      rolledBack.signal.aborted
        ? copy.store.watch(revision, signal)
        : original.store.watch(revision, AbortSignal.any([signal, rolledBack.signal])),
  };
  await using uploader = original.follow({ store });
  await uploader.reaches(3);
  rolledBack.abort();
  await uploader.warns(LACKS_CHANGES);
  await outrunBackup(copy);
  await retry();
  assert.equal(await causes(), 'first');
});

test('a copy stays refused while its refusal record cannot be uploaded, and uploads it later', async (t) => {
  const { destination, copy, refusals, retry } = await withCopy(t);
  destination.before = (method) => {
    if (method === 'create') throw new Error('read-only file system');
  };
  await using running = copy.follow();
  const message = /store lacks.*could not be recorded.*read-only file system.*--take-over/;
  await assert.rejects(running.started, { code: 'destinationTaken', message });
  await outrunBackup(copy);
  assert.deepEqual(refusals(), []);
  await retry();
  await running.close(0);
  await assertRefused(copy, RECORDED);
});

test('an unreadable refusal record is not treated as absent', async (t) => {
  const { destination, copy, causes } = await withCopy(t);
  await assertRefused(copy, LACKS_CHANGES);
  await outrunBackup(copy);
  destination.before = (_method, path) => {
    if (path.includes('/refusals')) throw new Error('503');
  };
  await using uploader = copy.follow();
  await assert.rejects(uploader.started, { message: '503' });
  assert.equal(await causes(), 'first');
});

for (const folder of ['refusals', 'changes']) {
  test(`a refusal survives damage to the last object in ${folder}/`, async (t) => {
    const { destination, copy, paths } = await withCopy(t);
    await assertRefused(copy, LACKS_CHANGES);
    await outrunBackup(copy);
    destination.objects.set(
      paths().findLast((path) => path.includes(`/${folder}/`)),
      new Uint8Array(),
    );
    await assertRefused(copy, RECORDED);
  });
}

test('a refusal record left from a deleted chain does not apply to a new chain in that folder', async (t) => {
  const { destination, original, copy, paths, refusals } = await withCopy(t);
  await assertRefused(copy, LACKS_CHANGES);
  for (const path of paths()) if (!refusals().includes(path)) destination.objects.delete(path);
  await original.follow().close();
  await outrunBackup(original);
  assert.equal(await original.follow().close(), true);
});

test('refusal records are pruned with their segments, and with their chain', async (t) => {
  const { clock, original, copy, paths, refusals } = await withCopy(t);
  const runAfterDay = async (): Promise<void> => {
    clock.advance(DAY_MS);
    await original.follow({ keepMs: HOUR_MS }).close();
  };
  for (let day = 0; day < 2; day += 1) {
    await assertRefused(copy, LACKS_CHANGES);
    await runAfterDay();
  }
  assert.equal(refusals().length, 1);
  await outrunBackup(original);
  await runAfterDay();
  await runAfterDay();
  assert.deepEqual(
    paths().filter((path) => path.startsWith('chain-000001')),
    [],
  );
});
