/**
 * This version's locks, crons, rate limiters and indexes running alongside the previous release's, as during a deploy.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { connect } from '../../../src/exports/coterie.ts';
import { take } from '../../../src/store/client/kv/take.fixture.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';

test('recipes shared with a client of 0.10', async (t) => {
  const release = await unpackRelease('822f9756');
  const cluster = await TestCluster.start(1);
  t.after(() => cluster.close());
  await using old = release.connect(cluster.endpoints, { timeoutMs: PATIENCE_MS });
  await using store = connect(cluster.endpoints, { timeoutMs: PATIENCE_MS });

  await t.test(
    'locks of both versions exclude each other, even with data keys created between the waiters',
    async () => {
      const theirs = await old.lock('l', { ttlSeconds: 60 });
      for (const n of [1, 2, 3]) await store.put(`l/${n}`, 'data');
      assert.equal(await store.lock('l', { ifAvailable: true }), null);
      const waiting = store.lock('l', { ttlSeconds: 60 });
      await theirs.release();
      await using _ours = await waiting;
      for (const n of [1, 2, 3]) await store.delete(`l/${n}`);
      assert.equal(await old.lock('l', { ifAvailable: true }), null);
    },
  );

  await t.test('both versions share the permits of one rate limiter', async () => {
    const [theirs, ours] = [old, store].map((each) => each.rateLimiter('api', { limit: 2, windowMs: 3_600_000 }));
    const allowed = [];
    for (const limiter of [theirs, ours, theirs, ours]) allowed.push((await limiter.take()).allowed);
    assert.deepEqual(allowed, [true, true, false, false]);
  });

  await t.test("each version maintains the other's indexes, and resumes the other's watch", async () => {
    const User = z.object({ email: z.string(), tags: z.array(z.string()) });
    const indexes = { email: { fields: ['email'], unique: true }, tag: { fields: ['tags'], arrayField: 'tags' } };
    const [theirs, ours] = [old, store].map((each) => each.collection('users/', User, { indexes }));
    await ours.put('ada', { email: 'ada@example.com', tags: ['a'] });
    await theirs.put('bob', { email: 'bob@example.com', tags: ['a', 'b'] });
    for (const [users, other] of [
      [theirs, ours],
      [ours, theirs],
    ]) {
      assert.equal(await users.index('tag').count({ where: { tags: 'a' } }), 2);
      for (const email of ['ada@example.com', 'bob@example.com'])
        await assert.rejects(users.put('eve', { email, tags: [] }), { code: 'uniqueViolation' });
      const [{ cursor }] = await take(other.watch({ initial: true }), 1);
      assert.equal((await take(users.watch({ after: cursor }), 1))[0].key, 'bob');
    }
  });

  await t.test("each version handles the other's entries that lack an indexed field", async () => {
    const Old = z.object({ email: z.string(), note: z.string().optional() });
    const New = Old.extend({ team: z.string().default('red') });
    const indexes = { login: { fields: ['team', 'email'], unique: true }, note: { fields: ['note'] } };
    const [theirs, ours] = [old, store].map((each) => each.collection('staff/', New, { indexes }));
    const withoutDefault = store.collection('staff/', Old);
    const keysBy = (staff, name) => Array.fromAsync(staff.index(name).list(), ({ key }) => key);
    const markerCount = () => store.count({ prefix: '_coterie/index/staff%2F/missing/' });

    await theirs.put('ada', { email: 'ada' });
    await ours.update('ada', (user) => ({ ...user, note: 'n' }));
    for (const key of ['bob', 'cy', 'di']) await withoutDefault.put(key, { email: key });
    assert.deepEqual(await keysBy(ours, 'login'), ['ada', 'bob', 'cy', 'di']);

    // 0.10 leaves the index markers of these two entries behind, and then rewrites the definitions and deletes the
    // reserved row.
    await theirs.update('bob', (user) => ({ ...user, note: 'n' }));
    await theirs.delete('cy');
    await old
      .collection('staff/', New, { indexes: { email: { fields: ['email'] } } })
      .index('email')
      .build();
    await assert.rejects(theirs.index('login').build(), { code: 'indexBuildFailed', message: /'di'/ });
    assert.deepEqual(await keysBy(ours, 'login'), ['ada', 'bob', 'di']);
    await assert.rejects(ours.put('twin', { email: 'di' }), { code: 'uniqueViolation' });

    for (const name of ['login', 'note']) await ours.index(name).build();
    assert.equal(await markerCount(), 1, 'only di lacks a field, its note');
    await theirs.index('login').build();
    for (const staff of [theirs, ours]) {
      assert.deepEqual(await keysBy(staff, 'login'), ['ada', 'bob', 'di']);
      assert.deepEqual(await keysBy(staff, 'note'), ['ada', 'bob']);
    }
  });

  for (const [runner, operator, name] of [
    [old, store, 'old'],
    [store, old, 'new'],
  ]) {
    await t.test(
      `a cron created by the ${name} client is listed, triggered and removed by the other version`,
      async () => {
        const pattern = '0 0 0 1 1 * 2199';
        const ran = Promise.withResolvers();
        const worker = await runner.cron(name, pattern, async () => ran.resolve(), { ttlSeconds: 60 });
        const expected = { name, pattern, nextRun: new Date('2199-01-01'), lastRun: null, instances: 1 };
        assert.partialDeepStrictEqual(await operator.crons({ prefix: name }), [expected]);
        await operator.triggerCron(name);
        await ran.promise;
        await assert.rejects(operator.removeCron(name), { code: 'cronInUse' });
        await worker.close();
        assert.equal(await operator.removeCron(name), true);
      },
    );
  }

  await t.test(
    '0.10 runs a triggered cron with its given time, and an extra attempt scheduled by this version',
    async () => {
      const [name, pattern, at] = ['extra', '0 0 0 1 1 * 2020,2199', new Date('2020-01-01')];
      const runs = [];
      const untilRun = (count) =>
        until(
          () => runs[count - 1],
          () => `${runs.length} of ${count} runs`,
        );
      // The first six attempts would take half a minute, so start the run with five attempts already counted.
      await store.put(`cron/${name}/body/${pattern} UTC`, JSON.stringify(at));
      await store.put(`cron/${name}/delayed/2020-01-01T00:00:00.000000Z/${pattern} UTC`, '{"attempts":5}');
      const failed = Promise.withResolvers();
      const ours = await store.cron(name, pattern, assert.fail, { onError: failed.resolve, ttlSeconds: 60 });
      await failed.promise;
      await ours.close();
      const [retry] = await Array.fromAsync(store.range({ prefix: `cron/${name}/delayed/` }));
      await store.delete(retry.key);
      await store.put(`cron/${name}/delayed/2020-01-01T00:00:00.000000Z/${pattern} UTC`, retry.value);
      await using _theirs = await old.cron(name, pattern, (run) => runs.push([run.at, run.attempt]), {
        ttlSeconds: 60,
      });
      assert.deepEqual(await untilRun(1), [at, 7]);
      await store.triggerCron(name, { at: '2198-01-01' });
      assert.deepEqual(await untilRun(2), [new Date('2198-01-01'), 1]);
    },
  );

  const deploys = {
    'the same pattern': ['* * * * * *', 'UTC'],
    'another time zone': ['* * * * * *', 'Europe/Paris'],
    'another pattern': ['0 3 1 1 *', 'UTC'],
  };
  await t.test(
    'a cron stays scheduled across versions, and runs no scheduled time twice',
    { concurrency: true },
    async (group) => {
      const each = Object.entries(deploys).map(([name, [pattern, timeZone]]) =>
        group.test(name, async () => {
          const runs = [];
          const work = async ({ at }) => void runs.push(at.getTime());
          const untilRun = (count) =>
            until(
              () => runs[count - 1],
              () => `${runs.length} of ${count} runs`,
            );
          const before = await old.cron(name, pattern, work, { timeZone, ttlSeconds: 60 });
          await using _after = await store.cron(name, '* * * * * *', work, { ttlSeconds: 60 });
          await untilRun(3);
          await before.close();
          await untilRun(runs.length + 2);
          assert.equal(new Set(runs).size, runs.length, String(runs));
        }),
      );
      await Promise.all(each);
    },
  );
});
