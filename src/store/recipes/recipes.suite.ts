import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, describe, it } from 'node:test';
import { InvalidValueError, op, type Run, type StandardSchema, type Store } from '../../exports/coterie.ts';
import { consoleCollectionTests } from '../console/collections.suite.ts';
import { consoleTests } from '../console/console.suite.ts';
import { consoleKeyTests } from '../console/keys-and-locks.suite.ts';
import { collectionTests } from './collection/collection.suite.ts';
import { indexTests } from './collection/indexes/indexes.suite.ts';
import { listingTests } from './listing.suite.ts';
import type { LockFixture } from './lock/lock.suite.ts';
import { topicTests } from './topic/topic.suite.ts';
import type { SubscribeOptions } from './topic/topic.ts';

/** Tests of crons, topics, collections and expiring leases, which run on every kind of store. */
export function recipesSuite(name: string, setUp: () => Promise<LockFixture>): void {
  describe(`${name}: crons, topics, collections and expiring leases`, () => {
    let fixture: LockFixture;
    let store: Store;
    let other: Store;

    before(async () => {
      fixture = await setUp();
      store = fixture.connect();
      other = fixture.connect();
    });

    after(async () => {
      await store.close();
      await other.close();
      await fixture.tearDown();
    });

    listingTests(() => [store, other]);
    consoleTests(() => store);
    consoleKeyTests(() => store);
    consoleCollectionTests(() => store);
    collectionTests(() => store);
    indexTests(() => store);
    topicTests(() => store);

    it('each cron run is started by one instance, in order and never early', async () => {
      const runs: number[] = [];
      const enough = Promise.withResolvers<void>();
      const work = async (run: Run): Promise<void> => {
        assert.ok(store.clock.date() >= run.at);
        assert.equal(run.at.getMilliseconds(), 0);
        runs.push(run.at.getTime());
        await run.done(op.put('last-run', String(run.at.getTime())));
        if (runs.length === 3) enough.resolve();
      };
      await using _first = await store.cron('seconds', '* * * * * *', work);
      await using _second = await other.cron('seconds', '* * * * * *', work);
      await enough.promise;
      assert.equal(new Set(runs).size, runs.length);
      assert.deepEqual(
        runs,
        runs.toSorted((a, b) => a - b),
      );
      assert.ok(Number((await store.get('last-run'))?.valueText) >= (runs[2] ?? 0));
    });

    it('a cron run whose instance dies is restarted by another instance', async () => {
      const mortal = fixture.connect();
      const begun = Promise.withResolvers<Run>();
      const hang = async (run: Run): Promise<void> => {
        begun.resolve(run);
        await once(run.signal, 'abort');
      };
      await mortal.cron('mortal', '* * * * * *', hang, { ttlSeconds: 4 });
      const lost = await begun.promise;
      const again = Promise.withResolvers<Run>();
      await using _other = await store.cron('mortal', '* * * * * *', async (run) => again.resolve(run));
      await mortal.close();
      const run = await again.promise;
      assert.deepEqual([run.at, run.attempt], [lost.at, 2]);
      const late = store.txn().if(lost.holds).then(op.put('late', ''));
      assert.equal((await late.commit()).succeeded, false);
    });

    it("a cron's new pattern replaces the old one", async () => {
      const yearly = await store.cron('changed', '0 0 1 1 *', async () => assert.fail('it is not January'));
      await yearly.close();
      const ran = Promise.withResolvers<void>();
      await using _secondly = await store.cron('changed', '* * * * * *', async () => ran.resolve());
      await ran.promise;
    });

    it('a lease without keepAlive expires after its TTL, and not before', async () => {
      const brief = await store.lease(4, { keepAlive: false });
      const long = await store.lease(365 * 86_400, { keepAlive: false });
      await store.put('brief', '', { lease: brief });
      for await (const { type } of store.watch('brief', { initial: true })) if (type === 'delete') break;
      assert.equal(brief.signal.aborted, true);
      assert.equal(long.signal.aborted, false);
      await long.close();
    });

    it('rate limiters with one name count and free the permits of each window separately', async () => {
      const hourly = (limit: number) => store.rateLimiter('mail', { limit, windowMs: 3_600_000 });
      const burst = other.rateLimiter('mail', { limit: 1, windowMs: 1 });
      await store.put('limiter/mail/old/0000000000000000-written-by-0.3', '1');
      assert.equal((await hourly(1).take('old')).allowed, false);
      assert.equal((await hourly(1).take()).allowed, true);
      for (let taken = 0; taken < 3;) if ((await burst.take()).allowed) taken += 1;
      assert.equal((await hourly(1).take()).allowed, false);
      assert.deepEqual(await hourly(2).take(), { allowed: true, remaining: 0, retryAfterMs: 0 });
    });

    it('an invalid cron pattern is rejected with a descriptive error', async () => {
      const work = async (): Promise<void> => {};
      await assert.rejects(store.cron('c', 'at noon', work), { code: 'invalidArgument', message: /'at noon'/ });
      await assert.rejects(store.cron('c', '* * * * *', work, { timeZone: 'Atlantis' }), { code: 'invalidArgument' });
    });

    it('every subscriber gets each message, from now on or from an earlier revision', async () => {
      const topic = store.topic<number>('news');
      const first = await topic.publish(1);
      const received = async (options: SubscribeOptions, count: number): Promise<number[]> => {
        const values: number[] = [];
        for await (const { value } of other.topic<number>('news').subscribe(options)) {
          if (values.push(value) === count) break;
        }
        return values;
      };
      const fromNow = received({}, 1);
      const both = [received({ after: first }, 2), received({ after: first - 1 }, 3)];
      const later = async (): Promise<void> => {
        await topic.publish(2);
        await topic.publish(3);
      };
      await later();
      assert.deepEqual(await Promise.all(both), [
        [2, 3],
        [1, 2, 3],
      ]);
      await topic.publish(4); // by this message at the latest, the subscriber without `after` receives one
      const [value = 0] = await fromNow;
      assert.ok(value > 1);
      // Messages survive a compaction of the history. Shards skip revisions, so they cannot rule out a gap.
      await store.compact((await topic.publish(5)) - 1);
      assert.deepEqual(await received({ after: first, onPossibleGap: () => {} }, 4), [2, 3, 4, 5]);
    });

    it('a collection validates values on both writes and reads', async () => {
      const flags = store.collection('flags/', flagSchema);
      assert.equal(await flags.put('dark', { percent: '50' }), true);
      const dark = await flags.get('dark');
      assert.deepEqual([dark?.key, dark?.value], ['dark', { percent: 50 }]);
      const wrong = flags.put('dark', { percent: 'half' });
      await assert.rejects(wrong, {
        name: InvalidValueError.name,
        code: 'invalidValue',
        message: "flags/dark: percent: expected a number, got 'half'",
      });
      await store.put('flags/odd', 'odd');
      await assert.rejects(flags.get('odd'), { code: 'invalidValue', message: /^flags\/odd: not valid JSON: / });
      assert.equal(await flags.delete('odd'), true);
      assert.equal(await flags.delete('odd'), false);
    });

    it('a collection supports conditional writes, updates, lists and watches', async () => {
      const flags = store.collection('more/', flagSchema);
      assert.equal(await flags.put('a', { percent: '1' }, { if: null }), true);
      assert.equal(await flags.put('a', { percent: '2' }, { if: null }), false);
      const entry = await flags.get('a');
      assert.equal(await flags.put('a', { percent: '3' }, { if: entry }), true);
      assert.equal(await flags.put('a', { percent: '4' }, { if: entry }), false);
      const add = (flag: Flag | null): { percent: string } => ({ percent: String((flag?.percent ?? 0) + 1) });
      await Promise.all([1, 2, 3, 4].map(() => flags.update('a', add)));
      await flags.update('b', add);
      const listed: unknown[] = [];
      for await (const { key, value } of flags.list()) listed.push([key, value.percent]);
      assert.deepEqual(listed, [
        ['a', 7],
        ['b', 1],
      ]);
      const changes: unknown[] = [];
      for await (const { key, value } of flags.watch({ initial: true })) {
        if (changes.push([key, value?.percent ?? null]) === 2) await flags.delete('a');
        if (changes.length === 3) break;
      }
      assert.deepEqual(changes, [
        ['a', 7],
        ['b', 1],
        ['a', null],
      ]);
    });
  });
}

interface Flag {
  readonly percent: number;
}

/** A converting schema: the percentage is written as a string, and read as a number. */
const flagSchema: StandardSchema<{ readonly percent: string }, Flag> = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: (value) => {
      const { percent } = value as { readonly percent: string };
      if (/^\d+$/.test(percent)) return { value: { percent: Number(percent) } };
      return { issues: [{ message: `expected a number, got '${percent}'`, path: ['percent'] }] };
    },
  },
};
