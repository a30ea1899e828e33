import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { eventually } from '../../../../test/support/until.ts';
import { fromByteString as bytes } from '../../api/byte-string.ts';
import { AuthRequest } from '../../api/command_pb.ts';
import { compact, remove } from '../../machine/requests.ts';
import { ChainFolder } from '../continuous/layout.ts';
import { isInUse, storeIdOf, takeOver } from '../continuous/ownership.ts';
import { MemoryDestination } from '../destinations/memory.fixture.ts';
import { readCatalog } from '../restore/continuous/catalog.ts';
import { setUp } from './copies.fixture.ts';
import { takeOverUnlessOwner } from './take-over.ts';
import { assertChainEquals, call, NO_SIGNAL, openChains, readManifests, write } from './uploader.fixture.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

test('another store is refused until a takeover, which stops the former owner at its next upload', async (t) => {
  const { destination, clock, storeWith, paths } = setUp(t);
  const [original, other] = [await storeWith(1n, 'a'), await storeWith(2n, 'b')];
  assert.equal(await isInUse(destination, NO_SIGNAL), false);
  await using first = original.follow();
  await first.reaches(2);
  assert.equal(await isInUse(destination, NO_SIGNAL), true);
  const before = paths();
  await using second = other.follow({ keepMs: 1 });
  await assert.rejects(second.started, { code: 'destinationTaken' });
  await second.warns(/belongs to the store with the id 1, and this store has the id 2.*--take-over/);
  assert.deepEqual(paths(), before);

  assert.equal(await takeOverUnlessOwner(other.store, destination, NO_SIGNAL), true);
  await write(original.member, 'lost');
  await first.warns(/belongs to the store with the id 2/);
  assert.equal(await first.close(), false);
  const [earlier] = await openChains(destination);
  assert.equal((await earlier.readLastSegment()).position.revision, 2);
  await second.close(0);
  clock.advance(1_000);
  assert.equal(await other.follow().close(), true);
  await assertChainEquals((await openChains(destination))[1], other.member);
});

for (const [name, keys] of [
  ['is behind', ['a']],
  ['has other changes at the same revision', ['a', 'x']],
  ['differs only before the last revision', ['x', 'b']],
  ['has other changes and is ahead', ['a', 'x', 'y']],
]) {
  test(`a copy of the store that ${name} may not continue the backup`, async (t) => {
    const { destination, storeWith, paths } = setUp(t);
    const original = await storeWith(1n);
    const running = original.follow();
    await running.started;
    for (const key of ['a', 'b']) await write(original.member, key);
    await running.close();
    const before = paths();
    const uploader = (await storeWith(1n, ...keys)).follow();
    assert.equal(await uploader.close(), false);
    await assert.rejects(uploader.started, { code: 'destinationTaken', message: /is a copy or an older state/ });
    assert.match(
      paths()
        .filter((path) => !before.includes(path))
        .join(),
      /^chain-000001\/refusals\/[^,]+$/,
    );
    assert.equal(await takeOverUnlessOwner(original.store, destination, NO_SIGNAL), false);
  });
}

test('if a copy of a running store appends to its backup chain, the original forks a new chain, and each keeps to its own', async (t) => {
  const { destination, clock, storeWith } = setUp(t);
  const [original, copy] = [await storeWith(1n, 'a'), await storeWith(1n, 'a')];
  const running = original.follow({ keepMs: HOUR_MS });
  await running.reaches(2);
  const copied = copy.follow();
  await copied.reaches(await write(copy.member, 'staging'));
  await copied.close();
  await write(original.member, 'production');
  await running.warns(/a copy of this store writes to its backup/);
  await running.close();

  clock.advance(2 * DAY_MS);
  for (const { member, follow } of [original, copy]) {
    await write(member, 'later');
    assert.equal(await follow({ keepMs: HOUR_MS }).close(), true);
  }
  const chains = await openChains(destination);
  assert.deepEqual(
    chains.map(({ start }) => start.cause),
    ['first', 'fork'],
  );
  await assertChainEquals(chains[0], copy.member);
  await assertChainEquals(chains[1], original.member);

  assert.equal(await takeOverUnlessOwner(original.store, destination, NO_SIGNAL), true);
  assert.deepEqual([await copy.follow().close(), await original.follow().close()], [false, true]);
  assert.equal(await takeOverUnlessOwner(original.store, destination, NO_SIGNAL), false);
});

test('a running uploader is refused, and does not fork, if its own store has lost changes', async (t) => {
  const { destination, storeWith } = setUp(t);
  const [original, wiped] = [await storeWith(1n, 'a', 'b'), await storeWith(1n)];
  const broken = new AbortController();
  const current = () => (broken.signal.aborted ? wiped : original).store;
  const store = {
    ...original.store,
    readHead: (signal) => current().readHead(signal),
    watch: (revision, signal) =>
      current().watch(revision, broken.signal.aborted ? signal : AbortSignal.any([signal, broken.signal])),
  };
  await using uploader = original.follow({ store });
  await uploader.reaches(3);
  broken.abort();
  await uploader.warns(/is a copy or an older state/);
  assert.equal((await openChains(destination)).length, 1);
});

test('pruning keeps the full backup that precedes the retention window, and everything after it', async (t) => {
  const { destination, clock, storeWith } = setUp(t);
  const { member, follow } = await storeWith(1n, 'a');
  await destination.create('notes.txt', bytes('not ours'), NO_SIGNAL);
  for (let day = 0; day < 5; day += 1) {
    await write(member, `day ${day}`);
    await follow({ keepMs: 2.5 * DAY_MS }).close();
    clock.advance(DAY_MS);
  }
  const [chain] = await openChains(destination);
  const manifests = await readManifests(chain);
  assert.deepEqual(
    manifests.map(({ takenAtMs }) => (clock.wallMs() - takenAtMs) / DAY_MS),
    [4, 3, 2, 1],
  );
  assert.equal((await chain.folder.listBackupsWithParts()).length, 4);
  assert.equal((await chain.folder.listSegments().next()).value[0], manifests[0].firstSegment);
  assert(destination.objects.has('notes.txt'));
  await assertChainEquals(chain, member);
});

test("the previous owner's chain is pruned only after the new store has had data for the retention period", async (t) => {
  const { destination, clock, storeWith } = setUp(t);
  await (await storeWith(1n, 'a')).follow().close();
  const { member, follow } = await storeWith(2n, 'b');
  await call(member, remove(bytes('b')));
  await takeOver(destination, storeIdOf(2n), NO_SIGNAL);
  const runAfter = async (ms) => {
    clock.advance(ms);
    await follow({ keepMs: HOUR_MS }).close();
    return (await openChains(destination)).length;
  };
  assert.deepEqual([await runAfter(DAY_MS), await runAfter(DAY_MS)], [2, 2]);
  await write(member, 'c');
  assert.deepEqual([await runAfter(DAY_MS), await runAfter(HOUR_MS)], [2, 1]);
  await assertChainEquals((await openChains(destination))[0], member);
});

for (const [causes, remaining] of [
  [['gap', 'gap'], [3]],
  [['fork', 'takeover'], [3]],
  [
    ['fork', 'gap'],
    [1, 3],
  ],
]) {
  test(`pruning after a ${causes.join(' and a ')} leaves chain ${remaining.join(' and ')}, and never a hole`, async (t) => {
    const { destination, clock, storeWith } = setUp(t);
    const { follow } = await storeWith(1n, 'a');
    for (const [index, cause] of ['first', ...causes].entries()) {
      const start = { storeId: storeIdOf(1n), cause, startedAtMs: clock.wallMs() };
      await new ChainFolder(destination, index + 1, NO_SIGNAL).create(start);
      await follow().close();
    }
    const steps = [];
    destination.before = (method) => {
      if (method === 'remove') steps.push(new Map(destination.objects));
    };
    for (let run = 0; run < 2; run += 1) {
      clock.advance(2 * HOUR_MS);
      await follow({ keepMs: HOUR_MS }).close();
    }
    for (const objects of steps) {
      const interrupted = Object.assign(new MemoryDestination(), { objects });
      assert.deepEqual((await readCatalog(interrupted, NO_SIGNAL)).unreadable, []);
    }
    const { chains } = await readCatalog(destination, NO_SIGNAL);
    assert.deepEqual(
      chains.filter(({ backups }) => backups.length > 0).map(({ number }) => number),
      remaining,
    );
  });
}

/** Returns a store with a full backup from each of the last three days, whose destination has no space left. */
async function withFullDestination(t) {
  const { destination, clock, storeWith } = setUp(t);
  const store = await storeWith(1n, 'a');
  for (let day = 0; day < 3; day += 1) {
    await store.follow().close();
    clock.advance(DAY_MS);
  }
  const { size } = destination.objects;
  destination.before = (method) => {
    if (method === 'create' && destination.objects.size >= size) throw new Error('no space left');
  };
  return { ...store, destination, clock };
}

for (const [when, isCompacted] of [
  ['although a full backup is due', false],
  ['although it has no room to start the next chain', true],
] as const) {
  test(`a full destination is pruned, ${when}, and the backup recovers`, async (t) => {
    const { destination, member, follow } = await withFullDestination(t);
    await write(member, 'b');
    const revision = await write(member, 'c');
    if (isCompacted) await call(member, compact(revision));
    await using uploader = follow({ keepMs: HOUR_MS });
    await uploader.reaches(revision);
    await eventually(() => uploader.status().error === null);
    assert.equal(await uploader.close(), true);
    await assertChainEquals((await openChains(destination)).at(-1), member);
  });
}

test('a destination that fills up is pruned once a backup becomes old enough, while an upload is stuck', async (t) => {
  const { clock, member, follow } = await withFullDestination(t);
  await using uploader = follow({ keepMs: 2.5 * DAY_MS });
  const revision = await write(member, 'b');
  await uploader.warns(/no space left/);
  await uploader.finishPruning();
  clock.advance(2 * DAY_MS);
  await uploader.reaches(revision);
});

for (const [what, hinder] of Object.entries({
  fails: () => Promise.reject(new Error('deleting is denied')),
  hangs: (released) => released,
})) {
  test(`pruning that ${what} delays neither segments nor full backups`, async (t) => {
    const { destination, clock, member, follow } = await withFullDestination(t);
    const released = Promise.withResolvers<void>();
    let removals = 0;
    destination.before = (method) => (method === 'remove' && ++removals ? hinder(released.promise) : undefined);
    await using uploader = follow({ keepMs: HOUR_MS });
    try {
      await eventually(() => removals > 0 && uploader.status().lastFullBackupAtMs === clock.wallMs());
      await uploader.reaches(await write(member, 'b'));
      await call(member, AuthRequest.of({ action: 'addRole', role: 'reader' }));
      const [chain] = await openChains(destination);
      await eventually(async () => (await chain.folder.listManifests()).length === 5);
      if (what === 'fails') await uploader.warns(/deleting is denied/);
    } finally {
      released.resolve();
    }
  });
}

test('if a full backup has lost a part, a new one is taken and the older full backup is not pruned', async (t) => {
  const { destination, clock, storeWith, paths } = setUp(t);
  const { follow } = await storeWith(1n, 'a');
  await follow().close();
  clock.advance(DAY_MS);
  await follow().close();
  destination.objects.delete(paths().findLast((path) => path.includes('/parts/')));
  clock.advance(2 * HOUR_MS);
  await follow({ keepMs: HOUR_MS }).close();
  const [chain] = await openChains(destination);
  await eventually(async () => (await readManifests(chain)).length === 3);
});

test('a refused copy stays refused once its history is compacted, until a takeover', async (t) => {
  const { destination, clock, storeWith, paths } = setUp(t);
  await (await storeWith(1n, 'a')).follow().close();
  const copy = await storeWith(1n, 'x');
  await using uploader = copy.follow();
  await uploader.warns(/is a copy/);
  const before = paths();
  await call(copy.member, compact(await write(copy.member, 'y')));
  let attempts = 0;
  destination.before = (_method, path) => {
    if (path === '') attempts += 1;
  };
  await eventually(() => {
    clock.advance(10_000);
    return attempts >= 3;
  });
  assert.deepEqual(paths(), before);

  assert.equal(await takeOverUnlessOwner(copy.store, destination, NO_SIGNAL), true);
  await eventually(() => {
    clock.advance(10_000);
    return uploader.status().revision !== null;
  });
  await assertChainEquals((await openChains(destination))[1], copy.member);
});

for (const method of ['list', 'create']) {
  test(`a copy of the store prunes nothing before it uploads its own full backup, even after one failed ${method} request`, async (t) => {
    const { destination, clock, storeWith } = setUp(t);
    const [original, copy] = [await storeWith(1n, 'a'), await storeWith(1n, 'x', 'y')];
    await call(copy.member, compact(3));
    for (let day = 0; day < 2; day += 1) {
      await original.follow().close();
      clock.advance(DAY_MS);
    }
    const requests: string[] = [];
    let hasFailed = false;
    destination.before = async (requested, path) => {
      if (requested === 'remove' || (requested === 'create' && path.includes('/full/'))) requests.push(requested);
      if (requested === 'create' && path.includes('/parts/')) await setTimeout(300);
      if (hasFailed || requested !== method) return;
      hasFailed = true;
      throw new Error('503');
    };
    await copy.follow({ keepMs: HOUR_MS }).close();
    assert.equal(requests[0], 'create');
  });
}

test('a copy of the store that started its own chain prunes nothing from the chain that the original still writes', async (t) => {
  const { clock, storeWith, paths } = setUp(t);
  const [original, copy] = [await storeWith(1n, 'a'), await storeWith(1n, 'x', 'y')];
  await call(copy.member, compact(3));
  for (let day = 0; day < 2; day += 1) {
    await original.follow().close();
    clock.advance(DAY_MS);
  }
  await copy.follow().close();
  clock.advance(60_000);
  await original.follow().close();
  const before = paths();
  await copy.follow({ keepMs: HOUR_MS }).close();
  assert.deepEqual(
    before.filter((path) => !paths().includes(path)),
    [],
  );
});

test('a full backup dated by a clock that was set back causes no pruning within the retention period', async (t) => {
  const { destination, clock, storeWith } = setUp(t);
  const { member, follow } = await storeWith(1n, 'a');
  for (const stepMs of [0, -1_000 * DAY_MS, 1_000 * DAY_MS]) {
    clock.advance(stepMs);
    await write(member, 'a');
    await follow({ keepMs: 7 * DAY_MS }).close();
  }
  assert.equal((await readManifests((await openChains(destination))[0])).length, 3);
});

test('the original store does not mistake a takeover by a copy with the same id for its own', async (t) => {
  const { destination, storeWith } = setUp(t);
  const [original, copy] = [await storeWith(1n, 'a'), await storeWith(1n, 'x')];
  await original.follow().close();
  assert.equal(await takeOverUnlessOwner(original.store, destination, NO_SIGNAL), false);
  assert.equal(await takeOverUnlessOwner(copy.store, destination, NO_SIGNAL), true);
  assert.equal(await original.follow().close(), false);
  assert.equal(await copy.follow().close(), true);
  await assertChainEquals((await openChains(destination))[1], copy.member);
});
