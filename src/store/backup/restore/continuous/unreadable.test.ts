// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { posix } from 'node:path';
import { describe, test } from 'node:test';
import { noUsers } from '../../../machine/auth/users.ts';
import { encodeObject, manifestV1, partV1 } from '../../continuous/format.ts';
import { MemoryDestination } from '../../destinations/memory.fixture.ts';
import { BackupError } from '../../error.ts';
import { readCatalog } from './catalog.ts';
import { ChainWriter, START_MS } from './chain.fixture.ts';
import { findLatestMoment } from './latest-moment.ts';
import { selectChain, withState } from './read-state.ts';
import { REQUESTS_MAX } from './request-slots.ts';
import { retryReads } from './retry-reads.ts';
import { surveyDestination } from './survey-destination.ts';
import { VirtualClock } from './virtual-clock.fixture.ts';

const LATEST = { type: 'latest' };
const atRevision = (revision) => ({ type: 'revision', revision });
const ANSWER = /responded with 503 SlowDownRead\. Other objects can be read/;
const refusal = (path) =>
  new BackupError('backupUnusable', `cannot read ${path} in memory: the server responded with 503 SlowDownRead`);

/** Runs commands against a destination in virtual time. Each starts at second 0. */
class Bucket {
  readonly destination = new MemoryDestination();
  clock = new VirtualClock();
  requests = 0;

  get seconds() {
    return this.clock.realNow() / 1_000;
  }

  /** @param isRefused  returns whether the read of a path fails */
  refuse(isRefused) {
    this.destination.before = (method, path) => {
      this.requests += 1;
      if (method === 'read' && isRefused(path)) throw refusal(path);
    };
  }

  assertTook(least, most) {
    assert(this.seconds >= least && this.seconds <= most, `it took ${this.seconds} s, and not ${least} to ${most}`);
  }

  restore(target = LATEST, chain = undefined, acceptsOlderUsers = false) {
    return this.#run(async (clock, signal) => {
      const catalog = await readCatalog(retryReads(this.destination, { clock }), signal, target);
      const selection = await selectChain(catalog, target, chain);
      const use = async ({ source, moment, warnings }) => {
        const roles = [...((await Array.fromAsync(source.records())).at(-1)?.users?.roles.keys() ?? [])];
        return { ...moment, roles, warnings: [...selection.warnings, ...warnings].join('\n') };
      };
      return await withState(selection, { onProgress() {}, acceptsOlderUsers }, use);
    });
  }

  /** Expects the restore to be refused, and repeats it with the flag that the error suggests. */
  async restoreOlderUsers(target = LATEST) {
    await assert.rejects(this.restore(target), /add --accept-older-users$/);
    return await this.restore(target, undefined, true);
  }

  survey(scope = { type: 'everything' }) {
    return this.#run((clock, signal) =>
      surveyDestination(retryReads(this.destination, { clock }), { scope, signal, onObject() {} }),
    );
  }

  latestMoment(chain = undefined) {
    return this.#run((clock, signal) =>
      findLatestMoment(this.destination, { chain, signal, clock, timeoutMs: 30_000 }),
    );
  }

  async #run(command) {
    const requests = new AbortController();
    [this.clock, this.requests] = [new VirtualClock(), 0];
    try {
      return await command(this.clock, requests.signal);
    } finally {
      requests.abort();
    }
  }
}

/** Full backup N has only the role `rN`, and is followed by some segments with one revision each. */
async function chainOf(backupCount, segmentsEach = 3) {
  const bucket = new Bucket();
  const writer = await ChainWriter.start(bucket.destination);
  const { folder } = writer.chain;
  const backups = [];
  for (let index = 0; index < backupCount; index += 1) {
    writer.users = { ...noUsers(), roles: new Map([[`r${index}`, []]]) };
    backups.push(await writer.backUp({ authVersion: `${index}` }));
    await writer.follow(...Array(segmentsEach).fill({ n: '' }));
  }
  const manifests = backups.map(({ backup }) => folder.manifestPath(backup));
  const parts = backups.map(({ backup }) => folder.partPath(backup, 1));
  return { bucket, writer, folder, backups, manifests, parts };
}

describe('an object whose reads keep failing', () => {
  test('unreadable old manifests delay a restore by ten seconds in total, however many there are', async () => {
    const { bucket, writer, manifests } = await chainOf(300, 1);
    const old = new Set(manifests.slice(0, -1));
    bucket.refuse((path) => old.has(path));
    const { revision, roles, warnings } = await bucket.restore();
    assert.deepEqual([revision, roles], [writer.revision, ['r299']]);
    assert.match(warnings, ANSWER);
    assert.match(warnings, /^[^\n]*like 298 other manifests\. Only earlier moments are affected$/);
    bucket.assertTook(10, 12);
    assert.equal((await bucket.latestMoment()).moment.revision, writer.revision);
    assert.equal((await bucket.survey()).chains[0].problems.length, 299);
    bucket.assertTook(10, 12);
  });

  test('if the newest full backup is unreadable for 90 s, a restore uses an older one, provided outdated users and roles are accepted', async () => {
    const { bucket, writer, manifests, parts } = await chainOf(2);
    for (const bad of [manifests[1], parts[1]]) {
      bucket.refuse((path) => path === bad);
      const { revision, warnings } = await bucket.restoreOlderUsers();
      assert.equal(revision, writer.revision);
      assert.match(warnings, ANSWER);
      assert.match(warnings, /users and roles/);
      bucket.assertTook(90, 92);
    }
  });

  test('a restore to a revision is refused if an unreadable manifest may hold newer users, unless outdated users are accepted', async () => {
    const { bucket, writer, folder, backups, manifests } = await chainOf(3);
    bucket.refuse((path) => path === manifests[1]);
    assert.deepEqual((await bucket.restoreOlderUsers(atRevision(backups[1].revision))).roles, ['r0']);
    bucket.refuse((path) => path === manifests[2]);
    assert.equal((await bucket.restore(atRevision(2))).warnings, '');

    for (let minute = 0; minute < 3; minute += 1) await writer.upload();
    const { backup, revision } = await writer.backUp();
    bucket.refuse((path) => path === folder.manifestPath(backup));
    await bucket.restoreOlderUsers(atRevision(revision));
    await writer.follow({ later: '' });
    await bucket.restoreOlderUsers(atRevision(revision));
  });

  test('keys stay restorable if a users record or its folder is unreadable', async () => {
    const { bucket, writer, folder } = await chainOf(1);
    const record = folder.usersRecordPath(await writer.recordUsers('later'));
    await writer.follow({ later: '' });
    for (const bad of [record, posix.dirname(record)]) {
      bucket.destination.before = (_, path) => {
        if (path === bad) throw refusal(path);
      };
      assert.equal((await bucket.restoreOlderUsers()).revision, writer.revision);
      bucket.assertTook(90, 92);
    }
  });

  test('an unreadable segment is never skipped, and is waited for only once', async () => {
    const { bucket, writer, folder } = await chainOf(2);
    for (const back of [0, 1]) {
      bucket.refuse((path) => path === folder.segmentPath(writer.segments - back));
      const { message } = await bucket.restore().then(assert.fail, (error) => error);
      assert.match(message, ANSWER);
      bucket.assertTook(90, 92);
      const [, time, revision] = /earlier moment .* --at (\S+) \(revision (\d+)\)$/.exec(message);
      assert.equal(Number(revision), writer.revision - back - 1);
      assert.equal((await bucket.restore({ type: 'time', timeMs: Date.parse(time) })).revision, Number(revision));
    }
  });

  test('a failure of the very first read is told apart from an outage by reading another object', async () => {
    const { bucket, writer, folder } = await chainOf(1);
    bucket.destination.before = async (method, path) => {
      if (path === folder.startPath) throw refusal(path);
      if (method === 'list') await bucket.clock.sleep(30);
    };
    await assert.rejects(bucket.restore(), /Other objects can be read.*with --chain 1, a restore does without it/);
    assert.equal((await bucket.restore(LATEST, 1)).revision, writer.revision);
  });

  test('an object whose reads hang until they time out counts as unreadable', async () => {
    const { bucket, writer, manifests } = await chainOf(2);
    bucket.destination.before = async (_, path) => {
      if (path !== manifests[0]) return;
      await bucket.clock.sleep(21_000);
      throw refusal(path);
    };
    assert.equal((await bucket.restore()).revision, writer.revision);
    bucket.assertTook(42, 43);
    assert.equal((await bucket.latestMoment()).moment.revision, writer.revision);
  });

  test("--max-age fails after 30 s with the server's error if the latest restore point needs an unreadable object", async () => {
    const { bucket, writer, folder, manifests } = await chainOf(2);
    for (const bad of [folder.startPath, manifests[1], folder.segmentPath(writer.segments)]) {
      bucket.refuse((path) => path === bad);
      await assert.rejects(bucket.latestMoment(), ANSWER);
      bucket.assertTook(30, 32);
    }
  });
});

describe('a short outage does not make a restore fall back to older data', () => {
  test('a short outage of any one required object still restores the latest data', async () => {
    const { bucket, writer, folder, manifests, parts } = await chainOf(2);
    const segments = [0, 1].map((back) => folder.segmentPath(writer.segments - back));
    for (const bad of [folder.startPath, manifests[1], parts[1], ...segments]) {
      bucket.refuse((path) => path === bad && bucket.seconds < 85);
      assert.partialDeepStrictEqual(await bucket.restore(), { revision: writer.revision, roles: ['r1'], warnings: '' });
    }
  });

  test('a short outage causes no fallback after an old manifest was found unreadable', async () => {
    const { bucket, manifests, parts } = await chainOf(3);
    for (const bad of [manifests[2], parts[2]]) {
      bucket.refuse((path) => path === manifests[0] || (path === bad && bucket.seconds < 85));
      assert.deepEqual((await bucket.restore()).roles, ['r2']);
    }
  });

  test('of two full backups begun at the same segment, a restore uses the newer even if its manifest is briefly unreadable', async () => {
    const { bucket, writer, folder, backups } = await chainOf(2);
    // Two uploaders have begun a full backup at the same segment.
    const [older, newer] = backups;
    const backup = newer.backup.replace(/-.*/, '-ffffffff');
    const part = { ...(await writer.chain.readPart(older.backup, 1)), backup };
    const manifest = { ...newer, backup, keys: older.keys, takenAtMs: newer.takenAtMs - 1 };
    bucket.destination.objects.set(folder.partPath(backup, 1), await encodeObject(partV1, part));
    bucket.destination.objects.set(folder.manifestPath(backup), await encodeObject(manifestV1, manifest));
    bucket.refuse((path) => path === folder.manifestPath(newer.backup) && bucket.seconds < 85);
    assert.deepEqual((await bucket.restore()).roles, ['r1']);
  });

  test('a short outage of the old manifest that --at needs causes no fallback', async () => {
    const { bucket, backups, manifests } = await chainOf(3);
    bucket.refuse((path) => path === manifests[1] && bucket.seconds < 85);
    assert.deepEqual((await bucket.restore(atRevision(backups[1].revision + 1))).roles, ['r1']);
  });

  test('a short outage of the manifest that replaces a corrupt full backup causes no further fallback', async () => {
    const { bucket, manifests, parts } = await chainOf(3);
    bucket.refuse((path) => path === manifests[1] && bucket.seconds < 85);
    for (const corrupt of [parts[2], manifests[2]]) {
      bucket.destination.objects.set(corrupt, Buffer.of(1));
      assert.deepEqual((await bucket.restoreOlderUsers()).roles, ['r1']);
    }
  });

  test('a bucket outage after which one object recovers more slowly causes no fallback', async () => {
    const { bucket, parts } = await chainOf(2);
    let isDown = false;
    bucket.refuse((path) => {
      isDown ||= path === parts[1];
      return isDown && bucket.seconds < (path === parts[1] ? 160 : 80);
    });
    assert.partialDeepStrictEqual(await bucket.restore(), { roles: ['r1'], warnings: '' });
  });
});

describe('an outage is not reported as damage', () => {
  test('a restore survives a one-minute outage at any request, and reports a permanent one as an outage', async () => {
    const { bucket } = await chainOf(3);
    for (const command of [() => bucket.restore(), async () => (await bucket.survey()).chains[0].problems]) {
      bucket.refuse(() => false);
      const [expected, total] = [await command(), bucket.requests];
      // The first two requests list the root and read the chain's start object.
      for (let healthy = 2; healthy < total; healthy += 1) {
        const failFor = (seconds) => {
          bucket.destination.before = (_, path) => {
            if (++bucket.requests > healthy && bucket.seconds < seconds) throw refusal(path);
          };
        };
        failFor(60);
        assert.deepEqual(await command(), expected);
        failFor(Number.POSITIVE_INFINITY);
        await assert.rejects(command(), { code: 'backupUnusable', message: /^cannot read .* SlowDownRead$/ });
        bucket.assertTook(90, 92);
      }
    }
  });

  test('without the permission to read any object, the command fails at once', async () => {
    const { bucket } = await chainOf(2);
    bucket.refuse(() => true);
    await assert.rejects(bucket.restore(), /SlowDownRead$/);
    bucket.assertTook(0, 0);
  });
});

describe('many unreadable objects are retried concurrently', () => {
  test('a month of unreadable full backup parts is retried concurrently', async () => {
    const { bucket, parts } = await chainOf(30);
    bucket.refuse((path) => parts.includes(path) && path !== parts[0]);
    assert.deepEqual((await bucket.restoreOlderUsers()).roles, ['r0']);
    bucket.assertTook(90, 275);
    assert.equal((await bucket.survey()).chains[0].problems.length, 29);
    bucket.assertTook(90, 185);
  });

  test('with archived full backup parts, the error suggests only restore points that do not need them', async () => {
    const { bucket, backups, parts } = await chainOf(30);
    bucket.refuse((path) => parts.slice(0, 20).includes(path));
    const { message } = await bucket.restore(atRevision(backups[5].revision)).then(assert.fail, (error) => error);
    bucket.assertTook(90, 365);
    const [, time] = /later moment .* --at (\S+)/.exec(message);
    assert.deepEqual((await bucket.restore({ type: 'time', timeMs: Date.parse(time) })).roles, ['r20']);
  });

  test('scattered unreadable segments are retried concurrently, and the check names each', async () => {
    const { bucket } = await chainOf(1, 500);
    bucket.refuse((path) => /changes.*[05]$/.test(path));
    assert.equal((await bucket.survey()).chains[0].problems.length, 100);
    bucket.assertTook(90, 130);
  });

  test('if all segments before the newest full backup are unreadable, the check samples them and says so', async () => {
    const { bucket, writer, folder, backups } = await chainOf(2, 1_500);
    bucket.refuse((path) => path.includes('/changes/') && path < folder.segmentPath(backups[1].firstSegment));
    const [{ problems, range, coverage }] = (await bucket.survey()).chains;
    assert.match(problems.at(-1).message, /0000000101 in memory and each segment up to 1501 were not read/);
    assert.deepEqual([range.to.revision, coverage.segmentsListed], [writer.revision, 1_401]);
    bucket.assertTook(90, 130);
  });

  test('unreadable trailing segments are retried concurrently', async () => {
    const { bucket, folder } = await chainOf(1, 300);
    bucket.refuse((path) => path.includes('/changes/') && path >= folder.segmentPath(50));
    await assert.rejects(bucket.restore(), /0000000050 in memory.*\(revision 49\)$/);
    bucket.assertTook(90, 195);
  });

  test('a restore reads objects concurrently, up to the limit on requests in flight', async () => {
    const { bucket } = await chainOf(2 * REQUESTS_MAX, 0);
    let [inFlight, most] = [0, 0];
    bucket.destination.before = async () => {
      most = Math.max(most, ++inFlight);
      await bucket.clock.sleep(30);
      inFlight -= 1;
    };
    await bucket.restore();
    assert.equal(most, REQUESTS_MAX);
  });
});

describe('damage never determines which chain is restored', () => {
  /**
   * Writes two chains. Chain 1 ends with revision 7 in second 6, unless `goesOn` is set. Chain 2 begins in second 10.
   */
  async function twoChains(cause, { goesOn = false } = {}) {
    const first = await chainOf(2);
    const next = await ChainWriter.start(first.bucket.destination, { cause, startedAtMs: START_MS + 10_000 });
    await next.backUp();
    await next.follow(...Array(8).fill({ copy: '' }));
    first.writer.nowMs += goesOn ? 60_000 : 0;
    await first.writer.upload();
    return { ...first, next };
  }

  /** Sets up a destination that has lost the last segments of chain 1, and where chain 2 has only its start object. */
  async function afterLostEnd(isRolledBack) {
    const { bucket, writer, folder, backups } = await chainOf(2);
    for (let number = backups[1].firstSegment - 2; number <= writer.segments; number += 1)
      bucket.destination.objects.delete(folder.segmentPath(number));
    const revision = isRolledBack ? backups[1].revision - 1 : writer.revision;
    const start = { cause: 'gap', startedAtMs: START_MS + 60_000, revision };
    return { bucket, next: await ChainWriter.start(bucket.destination, start) };
  }

  const OBJECTS = {
    start: ({ folder }) => [folder.startPath],
    'last segment': ({ folder, writer }) => [folder.segmentPath(writer.segments)],
    manifests: ({ manifests }) => manifests,
    objects: ({ bucket }) => [...bucket.destination.objects.keys()].filter((path) => path.startsWith('chain-000001')),
  };
  const HARMS = {
    unreadable: (bucket, paths) => bucket.refuse((path) => paths.includes(path)),
    corrupt(bucket, paths) {
      for (const path of paths) bucket.destination.objects.set(path, Buffer.of(1));
    },
  };
  for (const [what, pathsOf] of Object.entries(OBJECTS)) {
    for (const [harm, apply] of Object.entries(HARMS)) {
      test(`a restore requires --chain if the other chain's ${what} is ${harm}`, async () => {
        for (const chains of [await twoChains('fork'), await twoChains('gap', { goesOn: true })]) {
          const { bucket, next } = chains;
          apply(bucket, pathsOf(chains));
          await assert.rejects(bucket.restore(), /--list.* --chain/);
          await assert.rejects(bucket.restore(atRevision(3)), /--list.* --chain/);
          assert.equal((await bucket.restore(LATEST, 2)).revision, next.revision);
          bucket.assertTook(0, 92);
        }
      });

      test(`a chain from before a takeover is ignored even if its ${what} is ${harm}`, async () => {
        const chains = await twoChains('takeover');
        apply(chains.bucket, pathsOf(chains));
        assert.equal((await chains.bucket.restore()).chain, 2);
        assert.equal((await chains.bucket.latestMoment()).moment.chain, 2);
      });
    }

    test(`--max-age fails if the other chain's ${what} cannot be read, and only warns of corruption`, async () => {
      const chains = await twoChains('gap');
      const { bucket } = chains;
      HARMS.unreadable(bucket, pathsOf(chains));
      await assert.rejects(bucket.latestMoment(), /SlowDownRead.*name one with --chain/);
      assert.equal((await bucket.latestMoment(2)).moment.chain, 2);
      bucket.refuse(() => false);
      HARMS.corrupt(bucket, pathsOf(chains));
      assert.match((await bucket.latestMoment()).warnings.join(), /is damaged.*name one with --chain/);
    });
  }

  test('--at warns if a chain from before the takeover may also cover the requested point', async () => {
    const { bucket, folder } = await twoChains('takeover');
    await assert.rejects(bucket.restore(atRevision(7)), /several chains have revision 7/);
    bucket.refuse((path) => path.startsWith('chain-000001/changes/') && path > folder.segmentPath(5));
    assert.match((await bucket.restore(atRevision(7))).warnings, /SlowDownRead.*that chain was not considered/);
  });

  test('after a lifecycle rule deletes the oldest objects, --chain is required only while the choice is ambiguous', async () => {
    for (const [cause, goesOn] of [
      ['gap', false],
      ['gap', true],
      ['fork', false],
    ]) {
      const chains = await twoChains(cause, { goesOn });
      const { bucket, next, manifests } = chains;
      for (const path of OBJECTS.objects(chains)) {
        bucket.destination.objects.delete(path);
        const isRestorable = bucket.destination.objects.has(manifests[1]);
        if (isRestorable) await assert.rejects(bucket.restore(atRevision(6)), /--list.* --chain/);
        const hasOutlasted = goesOn && bucket.destination.objects.has(OBJECTS['last segment'](chains)[0]);
        if (hasOutlasted || (isRestorable && cause === 'fork')) {
          await assert.rejects(bucket.restore(), /--list.* --chain/);
          continue;
        }
        assert.partialDeepStrictEqual(await bucket.restore(), { chain: 2, revision: next.revision }, path);
        assert.equal((await bucket.restore(atRevision(9))).chain, 2);
        assert.deepEqual((await bucket.latestMoment()).warnings, []);
      }
    }
  });

  test('a chain that lost its last segments is ignored once its store has continued in the next chain', async () => {
    for (const isRolledBack of [false, true]) {
      const { bucket, next } = await afterLostEnd(isRolledBack);
      const { backup } = await next.backUp();
      await next.follow({ a: '' }, { b: '' });
      await next.backUp();
      if (isRolledBack) {
        await assert.rejects(bucket.restore(), /--list.* --chain/);
        bucket.refuse((path) => path === next.chain.folder.manifestPath(backup));
        await assert.rejects(bucket.restore(), /--list.* --chain/);
        continue;
      }
      assert.partialDeepStrictEqual(await bucket.restore(), { chain: 2, revision: next.revision, warnings: '' });
      assert.deepEqual((await bucket.latestMoment()).warnings, []);
    }
  });

  test('after a chain loses its last segments, --chain is required if the next chain began from a rollback or its first segment is unreadable', async () => {
    for (const isRolledBack of [false, true]) {
      const { bucket, next } = await afterLostEnd(isRolledBack);
      await next.follow({ a: '' }, { b: '' });
      const { backup } = await next.backUp();
      await next.backUp();
      const assertChoice = async () => {
        if (isRolledBack) await assert.rejects(bucket.restore(), /--list.* --chain/);
        else assert.equal((await bucket.restore()).chain, 2);
      };
      await assertChoice();
      bucket.refuse((path) => path === next.chain.folder.manifestPath(backup));
      await assertChoice();
      bucket.destination.objects.delete(next.chain.folder.manifestPath(backup));
      await assertChoice();
      bucket.refuse((path) => path === next.chain.folder.segmentPath(1));
      await assert.rejects(bucket.restore(), /--list.* --chain/);
    }
  });

  test('a restore requires --chain if a parallel chain may cover the requested point, even if that chain has lost its manifests', async () => {
    for (const chains of [await twoChains('fork'), await twoChains('gap', { goesOn: true })]) {
      const { bucket, manifests } = chains;
      for (const path of manifests) bucket.destination.objects.delete(path);
      await assert.rejects(bucket.restore(), /chain 1 in memory has changes, but no manifest.*--list.* --chain/);
      await assert.rejects(bucket.restore(atRevision(3)), /--list.* --chain/);
      assert.equal((await bucket.restore(atRevision(9))).chain, 2);
      assert.equal((await bucket.restore(LATEST, 2)).chain, 2);
    }
    for (const { bucket, next } of [await twoChains('fork'), await twoChains('gap', { goesOn: true })]) {
      const { folder } = next.chain;
      for (const name of await folder.listManifests()) bucket.destination.objects.delete(folder.manifestPath(name));
      await assert.rejects(bucket.restore(atRevision(6)), /chain 2 in memory has changes, but no manifest/);
      assert.equal((await bucket.restore({ type: 'time', timeMs: START_MS + 2_500 })).chain, 1);
    }
  });

  test('a forked chain without a complete full backup blocks restores from its starting revision on, but not earlier ones', async () => {
    const { bucket } = await chainOf(2);
    const start = { cause: 'fork', startedAtMs: START_MS + 10_000, revision: 5 };
    await (await ChainWriter.start(bucket.destination, start)).follow({ a: '' }, { b: '' });
    assert.equal((await bucket.restore(atRevision(4))).chain, 1);
    await assert.rejects(bucket.restore(atRevision(5)), /chain 2 in memory has changes, but no manifest/);
  });

  test('a restore requires --chain if a chain that never finished a full backup overlaps the next chain in time', async () => {
    const { bucket, writer } = await chainOf(0);
    await writer.follow({ a: '' });
    const next = await ChainWriter.start(bucket.destination, { cause: 'gap', startedAtMs: START_MS - 30_000 });
    await next.backUp();
    await assert.rejects(bucket.restore(), /chain 1 .* never finished.*--chain/);
  });

  test('a chain without a manifest is ignored if its store continued in the next chain, or was taken over', async () => {
    for (const { bucket, manifests } of [await twoChains('gap'), await twoChains('takeover', { goesOn: true })]) {
      for (const path of manifests) bucket.destination.objects.delete(path);
      assert.partialDeepStrictEqual(await bucket.restore(), { chain: 2, warnings: '' });
    }
  });

  test('a restore requires --chain if a partly deleted chain overlapped the second chain in time, even after a third has begun', async () => {
    const { bucket, folder, manifests, next } = await twoChains('gap', { goesOn: true });
    await (await ChainWriter.start(bucket.destination, { cause: 'gap', startedAtMs: START_MS + 600_000 })).backUp();
    for (const path of [folder.startPath, ...manifests]) bucket.destination.objects.delete(path);
    await assert.rejects(bucket.restore(), /--list.* --chain/);
    bucket.destination.objects.delete(next.chain.folder.startPath);
    await assert.rejects(bucket.restore(), /--list.* --chain/);
  });

  test('an expired chain is ignored for a restore point after its end', async () => {
    const { bucket, folder, manifests, next } = await twoChains('gap', { goesOn: true });
    next.nowMs += 600_000;
    await next.upload();
    await next.backUp();
    await next.follow({ a: '' }, { b: '' });
    for (const path of [folder.startPath, ...manifests]) bucket.destination.objects.delete(path);
    assert.equal((await bucket.restore({ type: 'time', timeMs: next.nowMs - 1_000 })).chain, 2);
    assert.equal((await bucket.restore(atRevision(8))).chain, 2);
    await assert.rejects(bucket.restore(atRevision(7)), /--list.* --chain/);
  });

  test('a restore requires --chain if a chain between two intact chains has lost its start object, as it may be a fork', async () => {
    const { bucket, next } = await twoChains('fork');
    await (await ChainWriter.start(bucket.destination, { cause: 'gap', startedAtMs: START_MS + 60_000 })).backUp();
    bucket.destination.objects.delete(next.chain.folder.startPath);
    await assert.rejects(bucket.restore(), /chain-000002\/start in memory is missing.*--list.* --chain/);
  });

  test('an unreadable old manifest affects only the restore points that need it', async () => {
    const { bucket, manifests } = await twoChains('gap');
    bucket.refuse((path) => path === manifests[0]);
    assert.equal((await bucket.restore()).chain, 2);
    assert.equal((await bucket.restore(atRevision(9))).chain, 2);
    await assert.rejects(bucket.restore(atRevision(2)), /SlowDownRead.*name one with --chain/);
  });

  test('--chain restores an older chain while all later chains are archived', async () => {
    const { bucket, writer } = await twoChains('fork');
    for (let count = 0; count < 5; count += 1) await (await ChainWriter.start(bucket.destination)).backUp();
    bucket.refuse((path) => !path.startsWith('chain-000001'));
    await assert.rejects(bucket.restore(), ANSWER);
    assert.equal((await bucket.restore(LATEST, 1)).revision, writer.revision);
    bucket.assertTook(90, 92);
  });

  test('a chain whose folder cannot be listed counts as unreadable', async () => {
    const { bucket, next } = await twoChains('fork');
    bucket.destination.before = (_, path) => {
      if (path.startsWith('chain-000001')) throw refusal(path);
    };
    await assert.rejects(bucket.restore(), /name one with --chain\. The nearest .* --chain 2 --at/);
    assert.equal((await bucket.restore(LATEST, 2)).revision, next.revision);
  });
});
