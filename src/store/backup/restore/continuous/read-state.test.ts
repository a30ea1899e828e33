// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import { seedCount } from '../../../../../test/support/seeds.ts';
import { noUsers } from '../../../machine/auth/users.ts';
import { takeOver } from '../../continuous/ownership.ts';
import { MemoryDestination } from '../../destinations/memory.fixture.ts';
import { highestSeen, readCatalog } from './catalog.ts';
import { ChainWriter, START_MS } from './chain.fixture.ts';
import { selectChain, withState } from './read-state.ts';
import { retryReads } from './retry-reads.ts';
import { surveyDestination } from './survey-destination.ts';

const { signal } = new AbortController();
const LATEST = { type: 'latest' };
const atRevision = (revision) => ({ type: 'revision', revision });
const atSecond = (second) => ({ type: 'time', timeMs: START_MS + Math.round(second * 1_000) });
const text = (bytes) => Buffer.from(bytes).toString();

const STRICT = { onProgress() {}, acceptsOlderUsers: false };

async function restore(destination, target, chain) {
  const selection = await selectChain(await readCatalog(destination, signal), target, chain);
  return withState(selection, STRICT, async ({ source, moment, warnings }) => {
    const records = await Array.fromAsync(source.records());
    const keys = records.filter(({ type }) => type === 'key');
    const values = Object.fromEntries(keys.map(({ kv }) => [text(kv.key), text(kv.value)]));
    return { id: source.id, records, values, moment, warnings: [...selection.warnings, ...warnings].join('\n') };
  });
}

/**
 * Expects the restore to be refused. Restores each restore point that the error suggests, by time and by revision, and
 * returns the revisions.
 */
async function refusal(destination, target, why) {
  const { message } = await restore(destination, target).then(
    () => assert.fail(`restored ${JSON.stringify(target)}`),
    (error) => error,
  );
  assert.match(message, why);
  const nearest = {};
  const pattern = /nearest (earlier|later) .*? is (?:--chain (\d+) )?--at (?:(\S+Z) \(revision )?(\d+)/g;
  for (const [, side, chain, time, revision] of message.matchAll(pattern)) {
    const targets = [atRevision(Number(revision)), ...(time ? [{ type: 'time', timeMs: Date.parse(time) }] : [])];
    for (const suggested of targets)
      assert.equal((await restore(destination, suggested, chain && Number(chain))).moment.revision, Number(revision));
    nearest[side] = Number(revision);
  }
  return nearest;
}

function survey(destination, scope = { type: 'everything' }, onObject = () => {}) {
  return surveyDestination(destination, { scope, signal, onObject });
}

function corrupt(destination, path) {
  destination.objects.set(path, Buffer.from(destination.objects.get(path)).fill(7, 30, 34));
}

/** Revision N is committed in second N - 1 and sets `n` to N. The full backups are of revisions 1 and 5. */
async function twoBackups({ recordsUsers = true } = {}) {
  const destination = new MemoryDestination();
  const writer = await ChainWriter.start(destination);
  writer.recordsUsers = recordsUsers;
  const first = await writer.backUp();
  await writer.follow({ n: '2', a: '' }, { n: '3', b: '' }, { n: '4' }, { n: '5', a: null });
  const second = await writer.backUp();
  await writer.follow({ n: '6' }, { n: '7' }, { n: '8' });
  return { destination, writer, first, second, folder: writer.chain.folder };
}

test('restoring any revision or time of a random chain reproduces the store, with the same id', async () => {
  const changes = fc.dictionary(fc.constantFrom('a', 'a\0', 'ab', 'b', 'é'), fc.option(fc.string()), { minKeys: 1 });
  const step = fc.record({ changes, skips: fc.nat(2), next: fc.constantFrom('wait', 'upload', 'split', 'backUp') });
  const property = fc.property(fc.array(step, { maxLength: 12 }), async (steps) => {
    const destination = new MemoryDestination();
    const writer = await ChainWriter.start(destination);
    await writer.backUp();
    const states = [{ revision: 1, timeMs: START_MS, values: {} }];
    for (const { changes, skips, next } of steps) {
      writer.nowMs += 300;
      writer.revision += skips;
      const commit = writer.commit(changes);
      states.push({ revision: commit.revision, timeMs: writer.nowMs, values: writer.values() });
      if (next === 'split') {
        writer.commits.splice(-1, 1, { ...commit, isComplete: false, changes: commit.changes.slice(0, 1) });
        await writer.upload({ revision: commit.revision - 1, completeAtMs: writer.completeAtMs });
        writer.commits.push({ ...commit, offset: 1, changes: commit.changes.slice(1) });
      }
      if (next === 'upload') await writer.upload();
      if (next === 'backUp') await writer.backUp();
    }
    await writer.upload();
    for (const [index, { revision, timeMs, values }] of states.entries()) {
      const lastSkipped = (states[index + 1]?.revision ?? revision + 1) - 1;
      const times = [timeMs, timeMs + 299].map((timeMs) => ({ type: 'time', timeMs }));
      const { id } = await restore(destination, atRevision(revision));
      for (const target of [atRevision(lastSkipped), ...times]) {
        const restored = await restore(destination, target);
        assert.deepEqual([restored.values, restored.moment, restored.id], [values, { chain: 1, revision, timeMs }, id]);
      }
    }
    assert.deepEqual((await restore(destination, LATEST)).values, writer.values());
    assert.deepEqual((await survey(destination)).chains[0].problems, []);
  });
  await fc.assert(property, { numRuns: seedCount(8, 500) });
});

test('a revision is restorable only when complete, and is uploaded anew after an uploader restart', async () => {
  const { destination, writer } = await twoBackups();
  writer.nowMs += 1_000;
  const abandoned = writer.commit({ n: 'half', other: 'half' });
  writer.commits = [{ ...abandoned, isComplete: false }];
  await writer.upload({ revision: 8, completeAtMs: writer.completeAtMs });
  assert.deepEqual((await restore(destination, LATEST)).values, { n: '8', b: '' });
  assert.deepEqual(await refusal(destination, atRevision(9), /ends before it/), { earlier: 8 });
  assert.equal(highestSeen(await readCatalog(destination, signal)).revision, 9);
  writer.revision = 8;
  await writer.follow({ n: '9' });
  assert.deepEqual((await restore(destination, LATEST)).values, { n: '9', b: '' });
});

test('a restore has only the leases that keys use, and the users of the full backup', async () => {
  const destination = new MemoryDestination();
  const writer = await ChainWriter.start(destination);
  writer.commit({ a: '' }, -7n);
  writer.leases.push([-7n, 70], [8n, 80]);
  writer.users = { ...noUsers(), roles: new Map([['reader', []]]) };
  await writer.backUp();
  writer.leases.push([9n, 90]);
  writer.commit({ b: '' }, 9n);
  await writer.upload();
  assert.deepEqual((await restore(destination, LATEST)).records.slice(2), [
    { type: 'lease', id: 9n, ttlSeconds: 90 },
    { type: 'lease', id: -7n, ttlSeconds: 70 },
    { type: 'users', users: writer.users },
  ]);
});

test('each object is downloaded once, and failed reads are retried', async () => {
  const { destination, folder } = await twoBackups();
  const selection = await selectChain(await readCatalog(retryReads(destination), signal), LATEST);
  const reads = [];
  destination.before = (_, path) => {
    if (reads.push(path) === 4) throw new Error('connection reset');
  };
  const readTwice = async ({ source }) => [
    await Array.fromAsync(source.records()),
    await Array.fromAsync(source.records()),
  ];
  const [once, again] = await withState(selection, STRICT, readTwice);
  assert.deepEqual(again, once);
  assert.equal(reads.length, new Set(reads).size + 1);
  assert(!reads.includes(folder.segmentPath(5)));
});

describe('restoring by time', () => {
  test('a restore is refused for a time before the first full backup, or more than five seconds after the backup ends', async () => {
    const { destination } = await twoBackups();
    assert.deepEqual(await refusal(destination, atSecond(-0.001), /no complete full backup is that old/), { later: 1 });
    assert.equal((await restore(destination, atSecond(12))).moment.revision, 8);
    assert.deepEqual(await refusal(destination, atSecond(12.001), /ends before it/), { earlier: 8 });
  });

  test('a restore is refused for times when the uploader was down or catching up, but not when the store was idle', async () => {
    const { destination, writer } = await twoBackups();
    writer.nowMs = START_MS + 100_000;
    writer.commit({ n: '9' });
    await writer.upload({ completeAtMs: writer.completeAtMs });
    await writer.follow({ n: '10' });
    writer.nowMs = START_MS + 200_000;
    await writer.upload();
    await writer.follow({ n: '11' });
    assert.equal((await restore(destination, atSecond(12))).moment.revision, 8);
    for (const second of [12.001, 99, 100.5])
      assert.deepEqual(await refusal(destination, atSecond(second), /down or far behind/), { earlier: 8, later: 10 });
    assert.deepEqual((await restore(destination, atRevision(9))).moment, { chain: 1, revision: 9, timeMs: null });
    assert.equal((await restore(destination, atSecond(150))).moment.revision, 10);
    const [{ gaps }] = (await survey(destination)).chains;
    assert.deepEqual(
      gaps.map(({ cause, from, to }) => [cause, from.timeMs - START_MS, to.timeMs - START_MS]),
      [['lag', 7_000, 101_000]],
    );
  });
});

test('a full backup dated early by a clock that was set back does not restore changes after the target time', async () => {
  const { destination, writer } = await twoBackups();
  writer.nowMs = 1_000;
  await writer.backUp();
  writer.nowMs = START_MS + 10_000;
  await writer.upload();
  assert.deepEqual((await restore(destination, atSecond(5))).values, { n: '6', b: '' });
});

describe('damage', () => {
  const HARMS = {
    missing: (destination, path) => destination.objects.delete(path),
    damaged: corrupt,
  };
  for (const [harm, apply] of Object.entries(HARMS)) {
    test(`a ${harm} segment is never skipped`, async () => {
      const { destination, folder } = await twoBackups();
      apply(destination, folder.segmentPath(3)); // revision 3
      apply(destination, folder.segmentPath(8)); // revision 7
      const why = new RegExp(`changes/0000000/000000000[38] in memory is ${harm}`);
      assert.equal((await restore(destination, atSecond(1))).moment.revision, 2);
      for (const target of [atRevision(3), atRevision(4), atSecond(1.001), atSecond(3.5)])
        assert.deepEqual(await refusal(destination, target, why), { earlier: 2, later: 5 });
      for (const target of [LATEST, atRevision(8), atSecond(7)])
        assert.deepEqual(await refusal(destination, target, why), { earlier: 6 });
      const [{ gaps, range, problems }] = (await survey(destination)).chains;
      assert.deepEqual(
        gaps.map(({ from, to }) => [from.revision, to?.revision]),
        [
          [2, 5],
          [6, undefined],
        ],
      );
      assert.deepEqual([range.to.revision, problems.length], [6, 2]);
    });

    test(`a full backup with a ${harm} part is replaced by an older one, which gives the same result`, async () => {
      const { destination, folder, first, second } = await twoBackups();
      const intact = await restore(destination, LATEST);
      apply(destination, folder.partPath(second.backup, 1));
      const { warnings, id, records } = await restore(destination, LATEST);
      assert.match(warnings, new RegExp(`is ${harm}.* was used instead$`));
      assert.deepEqual([id, records], [intact.id, intact.records]);
      assert.equal((await survey(destination)).chains[0].problems.length, 1);
      apply(destination, folder.partPath(first.backup, 1));
      assert.deepEqual(await refusal(destination, LATEST, /No other moment/), {});
    });
  }

  test("a damaged last segment, or one that a full backup proves missing, is not mistaken for the chain's end", async () => {
    const { destination, folder } = await twoBackups();
    corrupt(destination, folder.segmentPath(9));
    for (const target of [LATEST, atRevision(8)])
      assert.deepEqual(await refusal(destination, target, /9 in memory is damaged/), { earlier: 7 });
    for (const number of [6, 7, 8, 9]) destination.objects.delete(folder.segmentPath(number));
    assert.deepEqual(await refusal(destination, LATEST, /6 in memory is missing/), { earlier: 5 });
  });

  test('a damaged manifest is reported, whether or not an older full backup helps', async () => {
    const { destination, folder, first, second } = await twoBackups();
    corrupt(destination, folder.manifestPath(second.backup));
    assert.match((await restore(destination, LATEST)).warnings, /is damaged.* was used instead$/);
    assert.equal((await restore(destination, atRevision(2))).warnings, '');
    corrupt(destination, folder.manifestPath(first.backup));
    for (const target of [LATEST, atRevision(2)]) await refusal(destination, target, /full\/.* is damaged/);
  });

  test('without users records, a damaged or missing manifest fails the restore, because users may have changed', async () => {
    for (const [harm, apply] of Object.entries(HARMS)) {
      const { destination, writer, folder, second } = await twoBackups({ recordsUsers: false });
      apply(destination, folder.manifestPath(second.backup));
      const why = new RegExp(`full/.* is ${harm}.* may have changed after .* add --accept-older-users$`);
      for (const target of [LATEST, atRevision(5), atSecond(6)])
        assert.deepEqual(await refusal(destination, target, why), { earlier: 1 });
      assert.equal((await restore(destination, atRevision(2))).warnings, '');

      await writer.backUp();
      assert.equal((await restore(destination, atRevision(6))).moment.revision, 6, 'a later one has the same users');
    }
  });

  test('a restore skips a full backup that lacks its manifest only if its record of users shows that they have not changed', async () => {
    const { destination, folder, second } = await twoBackups();
    destination.objects.delete(folder.manifestPath(second.backup));
    assert.partialDeepStrictEqual(await restore(destination, LATEST), { values: { n: '8' }, warnings: '' });
    corrupt(destination, folder.usersRecordPath(second.backup));
    assert.deepEqual(await refusal(destination, LATEST, /users\/.* is damaged.* may have changed/), { earlier: 1 });
    assert.equal((await survey(destination)).chains[0].problems.length, 1);
  });

  test('the error for a damaged segment does not suggest restoring the end of a long chain', async () => {
    const { destination, writer, folder } = await twoBackups();
    await writer.follow(...Array.from({ length: 210 }, () => ({ n: '' })));
    corrupt(destination, folder.segmentPath(8)); // revision 7
    assert.deepEqual(await refusal(destination, atRevision(9), /8 in memory is damaged/), { earlier: 6 });
  });

  test('a restore whose objects are pruned while it runs reports pruning, not data loss', async () => {
    const { destination, writer, folder, first, second } = await twoBackups();
    const selection = await selectChain(await readCatalog(destination, signal), LATEST);
    await writer.backUp();
    for (const { backup } of [first, second]) {
      destination.objects.delete(folder.manifestPath(backup));
      destination.objects.delete(folder.partPath(backup, 1));
    }
    await assert.rejects(
      withState(selection, STRICT, assert.fail),
      /was pruned during the restore: run the command again/,
    );
  });

  test('intact segments that are not consecutive are refused', async () => {
    const { destination, writer } = await twoBackups();
    writer.commits = [{ ...writer.commit({ n: '9' }), offset: 3 }];
    await writer.upload();
    assert.deepEqual(await refusal(destination, LATEST, /needs 3 earlier changes of revision 9/), { earlier: 8 });
    const other = await twoBackups();
    other.writer.segments -= 1;
    other.destination.objects.delete(other.folder.segmentPath(9));
    await other.writer.follow({ n: '9' });
    assert.deepEqual(await refusal(other.destination, LATEST, /continues from revision 8/), { earlier: 7 });
  });

  test('leftovers of pruning are not reported as damage, even if pruning runs during the check', async () => {
    const { destination, folder, first } = await twoBackups();
    const prune = () => {
      for (const path of [folder.manifestPath(first.backup), folder.segmentPath(1), folder.segmentPath(2)])
        destination.objects.delete(path);
    };
    const [{ problems, range }] = (await survey(destination, { type: 'everything' }, prune)).chains;
    assert.deepEqual([problems, range.from.revision], [[], 5]);
  });
});

describe('several chains', () => {
  async function nextChain(destination, second, start) {
    const writer = await ChainWriter.start(destination, { startedAtMs: START_MS + second * 1_000, ...start });
    writer.commit({ chain: `${writer.chain.folder.number}` });
    return writer;
  }

  test('a restore does not fall back from an incomplete newest chain, and refuses a point between two chains', async () => {
    const { destination } = await twoBackups();
    const writer = await nextChain(destination, 60, { cause: 'gap', revision: 19 });
    assert.deepEqual(await refusal(destination, LATEST, /chain 2, the newest, has no complete full/), { earlier: 8 });
    await writer.backUp();
    assert.deepEqual((await restore(destination, LATEST)).values, { chain: '2' });
    assert.equal((await restore(destination, LATEST, 1)).moment.revision, 8);
    for (const target of [atSecond(30), atRevision(15)])
      assert.deepEqual(await refusal(destination, target, /between two chains/), { earlier: 8, later: 20 });
    assert.equal((await survey(destination)).chains[0].gaps[0].cause, 'nextChain');
    destination.objects.delete(writer.chain.folder.startPath);
    assert.deepEqual(await refusal(destination, LATEST, /chain-000002\/start in memory is missing/), { earlier: 8 });
    await assert.rejects(restore(destination, LATEST, 3), /no chain 3: its chains are 1, 2/);
  });

  for (const [what, lose] of [
    ['missing', (destination, path) => destination.objects.delete(path)],
    ['damaged', corrupt],
  ]) {
    test(`a chain whose start object is ${what} is restored only if it is named`, async () => {
      const { destination, folder } = await twoBackups();
      const targets = [LATEST, atRevision(3), atSecond(5)];
      const before = await Promise.all(targets.map((target) => restore(destination, target)));
      lose(destination, folder.startPath);
      for (const [index, target] of targets.entries()) {
        const nearest = await refusal(
          destination,
          target,
          /start in memory is .*with --chain 1, a restore does without/,
        );
        assert(nearest.earlier > 0);
        const restored = await restore(destination, target, 1);
        assert.deepEqual({ ...restored, warnings: '' }, before[index]);
        assert.match(restored.warnings, /nothing shows whose backup/);
      }
      assert.equal(highestSeen(await readCatalog(destination, signal)).revision, 8);
    });
  }

  test('a chain without its start object still rejects objects of another chain', async () => {
    const [{ destination, folder, first }, other] = [await twoBackups(), await twoBackups()];
    const copy = (path) => destination.objects.set(path, other.destination.objects.get(path));
    destination.objects.delete(folder.startPath);
    corrupt(destination, folder.manifestPath(first.backup));
    assert.equal((await restore(destination, LATEST, 1)).moment.revision, 8);
    copy(folder.segmentPath(8));
    await assert.rejects(restore(destination, LATEST, 1), /it holds another object/);
    copy(folder.manifestPath(other.second.backup));
    await assert.rejects(restore(destination, atRevision(5), 1), /start in memory is missing\./);
  });

  test('a chain that is missing altogether is not skipped, unless it was pruned', async () => {
    const { destination } = await twoBackups();
    await (await nextChain(destination, 60, { cause: 'gap', revision: 19 })).backUp();
    await takeOver(destination, 'b2', signal);
    const remove = (prefix) => {
      for (const path of destination.objects.keys()) if (path.startsWith(prefix)) destination.objects.delete(path);
    };
    remove('chain-000002/');
    assert.deepEqual(await refusal(destination, LATEST, /chain-000002\/start in memory is missing/), { earlier: 8 });
    remove('chain-000001/full/');
    assert.deepEqual((await readCatalog(destination, signal)).unreadable, []);
  });

  test('when one chain starts just after another ends, later times restore from the new chain', async () => {
    const { destination } = await twoBackups();
    await (await nextChain(destination, 8, { cause: 'gap', revision: 19 })).backUp();
    assert.equal((await restore(destination, atSecond(7.5))).moment.chain, 1);
    assert.equal((await restore(destination, atSecond(9))).moment.chain, 2);
  });

  const RIVALS = {
    'a fork': [60, { cause: 'fork' }, [LATEST, atRevision(2)]],
    'chains that overlap': [3, { cause: 'gap', revision: 19 }, [LATEST, atSecond(3)]],
  };
  for (const [name, [second, start, targets]] of Object.entries(RIVALS)) {
    test(`${name}: the restore requires the user to select a chain`, async () => {
      const { destination } = await twoBackups();
      await (await nextChain(destination, second, start)).backUp();
      for (const target of targets) {
        await assert.rejects(restore(destination, target), /several chains .* --chain 1 \(store a1.* or --chain 2/);
        assert.deepEqual((await restore(destination, target, 2)).values, { chain: '2' });
      }
      await (await nextChain(destination, 100, { cause: 'takeover', revision: 99 })).backUp();
      assert.deepEqual((await restore(destination, LATEST)).values, { chain: '3' });
    });
  }

  test("the latest restore point is the new owner's, even if the former owner wrote after the takeover", async () => {
    const { destination } = await twoBackups();
    const owner = await nextChain(destination, 3, { cause: 'takeover', storeId: 'b2', revision: 19 });
    await owner.backUp();
    const { values, warnings } = await restore(destination, LATEST);
    assert.deepEqual(values, { chain: '2' });
    assert.match(warnings, /store a1 went on in chain 1 until .*14:00:07.* --chain 1/);
    await assert.rejects(restore(destination, atSecond(3)), /several chains/);
    owner.nowMs += 10_000;
    await owner.upload();
    assert.equal((await restore(destination, LATEST)).warnings, '');
  });

  test('a takeover by a store that has uploaded nothing leaves the earlier chain as the latest', async () => {
    const { destination } = await twoBackups();
    await takeOver(destination, 'b2', signal);
    const { moment, warnings } = await restore(destination, LATEST);
    assert.equal(moment.revision, 8);
    assert.match(warnings, /store b2 has taken the destination over in chain 2/);
    await takeOver(destination, 'b2', signal, { revision: 3, completeAtMs: START_MS, fingerprints: [] });
    assert.match((await restore(destination, LATEST)).warnings, /in chain 3, .* the end of chain 1/);
  });
});

test('listing restore points reads only recent segments, but detects every missing segment', async () => {
  const { destination, writer, folder } = await twoBackups();
  writer.nowMs = START_MS + 120_000;
  await writer.upload();
  await writer.follow({ n: null, b: null }, { c: '' });
  destination.objects.delete(folder.segmentPath(3));
  corrupt(destination, folder.segmentPath(1));
  const [{ gaps, minutes, isWhole }] = (await survey(destination, { type: 'since', timeMs: START_MS + 60_000 })).chains;
  assert.deepEqual(
    gaps.map(({ from, to }) => [from.revision, to.revision]),
    [[2, 5]],
  );
  assert.deepEqual(minutes.at(-1), { startMs: START_MS + 120_000, revisionBefore: 8, changes: 3, deletions: 2 });
  assert.equal(isWhole, false);
});

test('verifying one day of a seven-day backup takes a sixth of the requests', async () => {
  const destination = new MemoryDestination();
  const writer = await ChainWriter.start(destination);
  const segmentsPerDay = 300;
  for (let day = 0; day < 7; day += 1) {
    await writer.backUp();
    await writer.follow(...Array(segmentsPerDay).fill({ n: '' }));
  }
  const countRequests = async (scope) => {
    let requests = 0;
    destination.before = () => {
      requests += 1;
    };
    await survey(destination, scope);
    return requests;
  };
  const day = await countRequests({ type: 'checkSince', timeMs: writer.nowMs - segmentsPerDay * 1_000 });
  const week = await countRequests({ type: 'everything' });
  assert(day > segmentsPerDay && day <= week / 6, `${day} of ${week} requests`);
});
