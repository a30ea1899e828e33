// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deadlineOf } from '../../api/deadline.ts';
import { LeasesRequest } from '../../api/lease_pb.ts';
import { ANY_JSON } from '../../recipes/collection/indexes/catalog.ts';
import { exportEntries } from '../../recipes/collection/transfer/export.ts';
import { calm, calmCluster } from '../calm.fixture.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const indexes = { email: { fields: ['email'], unique: true }, team: { fields: ['team'] } };

for (const [run, members] of [
  [calm, ['a']],
  [calmCluster, ['a', 'b', 'c']],
]) {
  test(`TTLs from a second to thirty days expire at most a second late in a cluster of ${members.length}`, () =>
    run(async ({ store, simulation }) => {
      for (const ttlMs of [1_000, 1_001, 7_300, 60_000, HOUR_MS, DAY_MS, 30 * DAY_MS]) {
        const sentMs = simulation.nowMs;
        await store.put('k', '', { ttlMs });
        // Days of heartbeats would take too long, so the members' clocks skip most of the time.
        const skippedMs = Math.max(0, ttlMs - 60_000);
        if (skippedMs > 0) for (const member of members) simulation.jumpClock(member, skippedMs);
        const existsAt = async (ageMs) => {
          await store.clock.wait(sentMs + ageMs - skippedMs - simulation.nowMs);
          return (await store.get('k')) !== null;
        };
        assert.deepEqual([await existsAt(ttlMs - 50), await existsAt(ttlMs + 950)], [true, false], `${ttlMs} ms`);
      }
    }));
}

test("puts with TTLs in 10,000 namespaces read the store's clock once, and create no lease", (t) =>
  calm(async ({ store }) => {
    const queries = [t.mock.method(store, 'readClock'), t.mock.method(store, 'secondsLeft')];
    const put = (n) => store.namespace(`t${n}/`).put('k', '', { ttlMs: HOUR_MS + n * 60_000 });
    await Promise.all(Array.from({ length: 10_000 }, (_, n) => put(n)));
    assert.deepEqual(
      queries.map(({ mock }) => mock.callCount()),
      [1, 0],
    );
    assert.deepEqual((await store.queryLeases(LeasesRequest.of())).leases, []);
    assert.equal(await store.count({ prefix: 't' }), 10_000);
  }));

test('an entry updated with keepTtl expires on time, in the same revision as its index rows', () =>
  calm(async ({ store }) => {
    const users = store.namespace('t/').collection('users/', ANY_JSON, { indexes });
    await store.transact((tx) => users.in(tx).put('ada', { email: 'a', team: 'red' }, { ttlMs: 10_000 }));
    await store.clock.wait(5_000);
    await users.update('ada', () => ({ email: 'b', team: 'blue' }), { keepTtl: true });
    await users.updateMany({ all: true }, (user) => ({ ...user, team: 'green' }));
    const expiring = async () => (await Array.fromAsync(store.range({ prefix: '' }))).filter(({ lease }) => lease);
    await store.clock.wait(4_500);
    assert.equal((await expiring()).length, 3);
    const { revision } = await store.put('before', '');
    await store.clock.wait(1_500);
    assert.deepEqual([await expiring(), (await store.put('after', '')).revision], [[], revision + 2]);
  }));

test("an export computes all deadlines from one reading of the store's clock", (t) =>
  calm(async ({ store, simulation }) => {
    await store.get('ready');
    simulation.jumpClock('a', 3 * DAY_MS);
    const startMs = store.clock.date().getTime();
    for (let n = 1; n <= 9; n += 1) await store.put(`c/${n}`, '{}', { ttlMs: n * HOUR_MS });
    assert.notEqual(deadlineOf((await store.get('c/1')).lease), null);
    const queries = [t.mock.method(store, 'readClock'), t.mock.method(store, 'secondsLeft')];
    const lines = [];
    await exportEntries(store, 'c/', { write: async (text) => void lines.push(...text.trim().split('\n')) });
    assert.deepEqual([lines.length, ...queries.map(({ mock }) => mock.callCount())], [9, 1, 0]);
    for (const { key, expiresAt } of lines.map((line) => JSON.parse(line))) {
      const lateMs = Date.parse(expiresAt) - startMs - key * HOUR_MS;
      assert.ok(lateMs >= 0 && lateMs < 1_000, `${lateMs} ms`);
    }
  }));

test("a rate limiter's permit is not replenished early if the store's clock runs fast", () =>
  calm(async ({ store, simulation, connect }) => {
    const rate = { limit: 1, windowMs: 100_000 };
    await store.get('ready');
    simulation.driftClock('a', 9_900);
    assert.ok((await store.rateLimiter('api', rate).take()).allowed);
    await store.clock.wait(rate.windowMs - 200);
    assert.ok(!(await connect('other').rateLimiter('api', rate).take()).allowed);
  }));
