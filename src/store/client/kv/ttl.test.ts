// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LEASES_MAX } from '../../api/lease-limit.ts';
import { withOwnDispatcher } from '../../recipes/queue/dispatch/placement.fixture.ts';
import { calm, withoutDeadlines } from '../calm.fixture.ts';
import { op } from './operations.ts';
import { SharedLeases, trustingClocks } from './ttl.ts';

const HOUR_MS = 3_600_000;
const puts = (length, ttlMs) => Array.from({ length }, (_, n) => op.put(`k/${n}`, '', { ttlMs }));

/** A store that has only leases, and a clock that the test sets. */
function leaseTable() {
  let draws = 0;
  const table = { nowMs: 0, sleptMs: 0, leases: [], queries: 0, connect };
  const clock = {
    now: () => table.nowMs - table.sleptMs,
    date: () => new Date(table.nowMs),
    random: () => (++draws * Math.SQRT2) % 1,
  };
  function connect() {
    const shared = new SharedLeases(clock, {
      grant: async (seconds) => BigInt(table.leases.push({ endMs: table.nowMs + seconds * 1_000, keys: 0 }) - 1),
      renew: async () => true,
      async secondsLeft(id) {
        table.queries += 1;
        return Math.floor((table.leases[id].endMs - table.nowMs) / 1_000);
      },
    });
    return (success, meanwhile = () => {}) =>
      shared.write(op.txn({ success }), undefined, async (sent) => {
        for (const [index, { ttlMs }] of success.entries()) {
          const lease = table.leases[Number(sent.success[index].lease)];
          const leftMs = lease.endMs - table.nowMs;
          if (leftMs < ttlMs || leftMs > 1.1 * ttlMs + 3_000) assert.fail(`${leftMs} ms for a TTL of ${ttlMs}`);
          lease.keys += 1;
        }
        meanwhile();
        return { type: 'txn', succeeded: true, responses: [] };
      });
  }
  return table;
}

for (const clients of [1, 60]) {
  test(`keys that ${clients} clients write at once expire a few thousand at a time`, async () => {
    for (const ttlMs of [HOUR_MS, 720 * HOUR_MS]) {
      const { connect, leases } = leaseTable();
      const [writers, batch] = [Array.from({ length: clients }, connect), puts(100, ttlMs)];
      await Promise.all(Array.from({ length: 600 }, (_, n) => writers[n % clients](batch)));
      assert.deepEqual(new Set(leases.map(({ keys }) => keys)), new Set([1_000]));
      for (const together of Map.groupBy(leases, ({ endMs }) => endMs).values()) assert.ok(together.length <= 3);
    }
  });
}

test('a busy client honors each of several similar TTLs, while sharing few leases', async () => {
  for (const ttlMs of [1, 8_192, 2 ** 21]) {
    const table = leaseTable();
    const write = table.connect();
    const batch = [1, 1.01, 1.03, 1.05].flatMap((factor) => puts(25, ttlMs * factor));
    for (let n = 0; n < 300; n += 1, table.nowMs += Math.max(5, ttlMs / 1_500)) await write(batch);
    assert.ok(table.leases.length < 45, `${table.leases.length} leases`);
  }
});

test('fifty busy instances that restart daily stay far below the lease limit, and still cap the keys per lease', async () => {
  for (const [days, keysMax] of [
    [1, 1_000],
    [30, 16_000],
  ]) {
    const { connect, leases } = leaseTable();
    const [write, batch] = [connect(), puts(100, days * 24 * HOUR_MS)];
    for (let n = 0; n < 900; n += 1) await write(batch);
    assert.ok(50 * days * leases.length < LEASES_MAX / 3, `${leases.length} leases`);
    assert.equal(Math.max(...leases.map(({ keys }) => keys)), keysMax);
  }
});

test("a put marked trustingClocks queries its lease's remaining TTL only if the local clocks show that the write was slow", async () => {
  const table = leaseTable();
  const [write, batch] = [table.connect(), puts(1, HOUR_MS).map(trustingClocks)];
  await write(batch);
  assert.equal(table.queries, 0);
  await write(batch, () => Object.assign(table, { nowMs: HOUR_MS / 2, sleptMs: HOUR_MS / 2 }));
  assert.equal(table.queries, 1);
});

test("a lease's remaining TTL is queried when storing a job's deduplication id or a user's key, but not a job's outcome", (t) =>
  calm(async ({ store }) => {
    withoutDeadlines(withOwnDispatcher(store));
    const { mock } = t.mock.method(store, 'secondsLeft');
    const queue = store.queue('q');
    await using _worker = queue.work((job) => job.value && job.done(...puts(1, HOUR_MS)));
    const counts = [];
    for (const job of [[false], [false, { id: 'a' }], [true]]) {
      await queue.add(...job);
      await store.clock.wait(1_000);
      counts.push(mock.callCount());
    }
    assert.deepEqual(counts, [0, 1, 2]);
  }));

test('the outcomes of many jobs are spread over several leases', () =>
  calm(async ({ store }) => {
    withoutDeadlines(withOwnDispatcher(store));
    const queue = store.queue('q');
    const ids = await queue.addMany(Array.from({ length: 1_300 }, (_, value) => ({ value })));
    await using _worker = queue.work(() => {}, { concurrency: 100 });
    await queue.result(ids.at(-1));
    const outcomes = await Array.fromAsync(store.range({ prefix: 'queue/q/completed/' }));
    for (const { length } of Map.groupBy(outcomes, ({ lease }) => lease).values()) assert.ok(length < 1_100);
  }));

test('a write with many distinct TTLs queries each lease once, all in parallel', (t) =>
  calm(async ({ store }) => {
    withoutDeadlines(store);
    const secondsLeft = store.secondsLeft.bind(store);
    const queries = [];
    t.mock.method(store, 'secondsLeft', (id) => {
      queries.push({ id, atMs: store.clock.now() });
      return secondsLeft(id);
    });
    const write = () =>
      store.transact((tx) => {
        for (let n = 0; n < 100; n += 1) tx.put(`k/${n}`, '', { ttlMs: HOUR_MS + n * 10_000 });
      });
    const roundTrips = () => new Set(queries.map(({ atMs }) => atMs)).size;
    await write();
    const leases = new Set(await Array.fromAsync(store.range({ prefix: 'k/' }), ({ lease }) => lease));
    assert.ok(leases.size > 1);
    assert.deepEqual([queries.length, roundTrips()], [leases.size, 1]);

    // After a rejected write, the client first has to find out which lease is gone.
    await store.queryLeases({ type: 'leaseRevoke', id: queries.splice(0)[0].id });
    await write();
    assert.deepEqual([roundTrips(), await store.count({ prefix: 'k/' })], [2, 100]);
  }));
