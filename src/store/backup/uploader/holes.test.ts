import assert from 'node:assert/strict';
import { once } from 'node:events';
import { describe, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { eventually } from '../../../../test/support/until.ts';
import { AuthRequest } from '../../api/command_pb.ts';
import { serveMember } from '../../server/served.fixture.ts';
import { ChainFolder } from '../continuous/layout.ts';
import { MemoryDestination } from '../destinations/memory.fixture.ts';
import { untilHole } from './holes.ts';
import {
  assertChainEquals,
  call,
  NO_SIGNAL,
  openChains,
  readManifests,
  TestClock,
  TestUploader,
  write,
} from './uploader.fixture.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

describe('the search for missing segments', () => {
  /** Starts a search in a chain whose segments up to `last` were listed. Each `look` lets one minute pass. */
  function setUp(t, last: number, firstSegment = 1) {
    const destination = new MemoryDestination();
    const folder = new ChainFolder(destination, 1, NO_SIGNAL);
    let tail = { chain: { folder }, segment: 0 };
    const upload = (count) => {
      for (let more = 1; more <= count; more += 1)
        destination.objects.set(folder.segmentPath(tail.segment + more), Uint8Array.of());
      tail = { ...tail, segment: tail.segment + count };
    };
    upload(last);
    const list = t.mock.method(destination, 'list');
    let endPause = () => {};
    const changed = { pause: () => new Promise<void>((resolve) => (endPause = resolve)) };
    let isFound = false;
    const search = { listed: tail, currentTail: () => tail, firstSegment, delayMs: MINUTE_MS };
    void untilHole({ changed }, search, NO_SIGNAL).then(() => (isFound = true));
    const look = async () => {
      list.mock.resetCalls();
      endPause();
      await setImmediate();
      return { listings: list.mock.callCount(), isFound };
    };
    return { list, upload, look, lose: (number) => destination.objects.delete(folder.segmentPath(number)) };
  }

  test('the search for missing segments makes one list request a minute, two at a folder boundary, and none without uploads', async (t) => {
    const { upload, look } = setUp(t, 2_879);
    for (const listings of [1, 1, 2, 1]) {
      upload(60);
      assert.deepEqual(await look(), { listings, isFound: false });
    }
    assert.deepEqual(await look(), { listings: 0, isFound: false });
  });

  for (const lost of [950, 970, 971, 999, 1_000, 1_030]) {
    test(`the search detects the loss of segment ${lost} after a listing up to segment 970`, async (t) => {
      const { upload, look, lose } = setUp(t, 970);
      upload(60);
      lose(lost);
      assert.equal((await look()).isFound, true);
    });
  }

  test('the search ignores pruned segments, and segments uploaded during a slow listing', async (t) => {
    const { list, upload, look, lose } = setUp(t, 10, 12);
    upload(5);
    for (let number = 1; number < 12; number += 1) lose(number);
    list.mock.mockImplementationOnce(async () => {
      upload(5);
      return [12, 13, 14, 15].map((number) => String(number).padStart(10, '0'));
    });
    assert.deepEqual([(await look()).isFound, (await look()).isFound], [false, false]);
  });

  test('segments of a failed listing are checked by the next listing', async (t) => {
    const { list, upload, look, lose } = setUp(t, 990);
    upload(60);
    lose(995);
    list.mock.mockImplementationOnce(() => Promise.reject(new Error('503')));
    assert.deepEqual([(await look()).isFound, (await look()).isFound], [false, true]);
  });
});

describe('an uploader', () => {
  async function setUp(t) {
    const served = await serveMember();
    const { member } = served;
    const [destination, clock] = [new MemoryDestination(), new TestClock()];
    const uploader = new TestUploader(member, destination, clock);
    t.after(() => uploader.close(0).finally(() => served[Symbol.asyncDispose]()));
    await uploader.reaches(1);
    const [chain] = await openChains(destination);
    const upload = async () => uploader.reaches(await write(member, 'a'));
    const loseSegment = async () => {
      await upload();
      const lost = await chain.folder.lastSegment();
      await upload();
      destination.objects.delete(chain.folder.segmentPath(lost));
      return lost;
    };
    /**
     * Advances the clock by `minutes`. The search's timer starts together with the hourly check's, and no other timer
     * is longer than a minute.
     */
    const pass = async (minutes) => {
      await clock.untilTimerOf(HOUR_MS);
      const [, pauseMs] = clock.pendingDelaysMs.sort((a, b) => b - a);
      assert.equal(pauseMs / MINUTE_MS, minutes, 'the minutes until the next listing');
      clock.advance(minutes * MINUTE_MS);
    };
    const hasFullBackups = (count) => eventually(async () => (await chain.folder.listManifests()).length === count);
    return { member, destination, clock, uploader, chain, upload, loseSegment, pass, hasFullBackups };
  }

  test('an uploader detects a lost segment within a minute, and takes a full backup', async (t) => {
    const { uploader, chain, loseSegment, pass, hasFullBackups } = await setUp(t);
    const lost = await loseSegment();
    await pass(1);
    await uploader.warns(new RegExp(`^backupFailing: ${chain.folder.segmentPath(lost)} in memory is missing`));
    await hasFullBackups(2);
    assert((await readManifests(chain))[1].firstSegment > lost);
  });

  test("an uploader warns, and backs off between repairs, if the chain's only full backup is lost too", async (t) => {
    const { destination, uploader, chain, loseSegment, pass, hasFullBackups } = await setUp(t);
    for (const minutes of [1, 1, 2]) {
      await loseSegment();
      destination.objects.delete(chain.folder.manifestPath((await chain.folder.listManifests())[0]));
      await pass(minutes);
      await hasFullBackups(1);
    }
    assert.match(uploader.warnings.join(), /^backupFailing: chain-000001\/full\/\S+ in memory is missing/);
  });

  test('an uploader starts a new chain if the last segments are lost but a full backup taken among them survives', async (t) => {
    const { member, destination, clock, uploader, chain, upload, hasFullBackups } = await setUp(t);
    await upload();
    const kept = await chain.folder.lastSegment();
    await upload();
    await call(member, AuthRequest.of({ action: 'addRole', role: 'reader' }));
    await hasFullBackups(2);
    await uploader.close();
    for (let lost = await chain.folder.lastSegment(); lost > kept; lost -= 1)
      destination.objects.delete(chain.folder.segmentPath(lost));

    await using next = new TestUploader(member, destination, clock);
    await next.reaches(await write(member, 'b'));
    await assertChainEquals((await openChains(destination)).at(-1), member);
    assert.match(next.warnings.join(), /has a gap/);
  });

  test('the repair backoff doubles up to an hour, and resets after an hour without a loss', async (t) => {
    const { clock, loseSegment, pass, hasFullBackups } = await setUp(t);
    let fullBackups = 1;
    const repairAfter = async (pauses) => {
      for (const minutes of pauses) {
        await loseSegment();
        await pass(minutes);
        await hasFullBackups(++fullBackups);
      }
    };
    await repairAfter([1, 1, 2, 4, 8, 16, 32, 60, 60]);
    await pass(60);
    clock.advance(HOUR_MS);
    await eventually(() => clock.pendingDelaysMs.filter((ms) => ms === HOUR_MS).length === 1, 'the hourly check');
    await repairAfter([1, 1, 2]);
  });

  test('a segment absent from only one listing causes no warning and no full backup', async (t) => {
    const { destination, uploader, chain, upload, pass } = await setUp(t);
    await upload();
    let checks = 0;
    destination.before = (_, path) => void (path.endsWith('/full') && checks++);
    const list = destination.list.bind(destination);
    destination.list = async (path, signal) => (checks === 0 && path.includes('/changes/') ? [] : list(path, signal));
    await pass(1);
    await eventually(() => checks > 0);
    assert.equal(await uploader.close(), true);
    assert.deepEqual([uploader.warnings, (await readManifests(chain)).length], [[], 1]);
  });

  for (const [what, hinder] of Object.entries({
    fails: () => Promise.reject(new Error('503')),
    hangs: () => once(new EventTarget(), 'never'),
  })) {
    test(`an uploader is neither delayed nor failing if the listing ${what}`, async (t) => {
      const { member, destination, uploader, upload, pass, hasFullBackups } = await setUp(t);
      await upload();
      let listings = 0;
      const hinderListing = (method, path) =>
        method === 'list' && path.includes('/changes/') && ++listings ? hinder() : undefined;
      for (let round = 1; round <= 2; round += 1) {
        destination.before = hinderListing;
        await pass(1);
        await eventually(() => listings === round);
        await upload();
        assert.equal(uploader.status().error, null);
        if (round === 2) break;
        destination.before = () => {};
        await call(member, AuthRequest.of({ action: 'addRole', role: 'reader' }));
        await hasFullBackups(2);
        await upload();
      }
      assert.deepEqual([await uploader.close(), uploader.warnings], [true, []]);
    });
  }
});
