import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../../kernel/random.ts';
import { DEFAULT_STORE_LIMITS } from '../limits.ts';
import { LeaseTimers } from './lease-timers.ts';

const COUNT = 3_000;

/**
 * Returns the revocations that are due. It acts as a busy leader, which issues no checkpoints, so no renewal waits for
 * the log.
 */
function takeRevocations(leases: LeaseTimers, nowMs: number) {
  return leases.takeDue(nowMs, DEFAULT_STORE_LIMITS, true).revocations;
}

test('each lease is revoked once, soon after it expires, however often it was renewed', () => {
  const random = new Random('leases');
  const leases = new LeaseTimers();
  const ttls = new Map<bigint, number>();
  const ends = new Map<bigint, number>();
  const renew = (id: bigint, nowMs: number): void => {
    const isRenewed = leases.tryRenew(id, nowMs, DEFAULT_STORE_LIMITS);
    assert.equal(isRenewed, ends.has(id) || nowMs === 0);
    if (isRenewed) ends.set(id, nowMs + 1_000 * ttls.get(id));
  };
  for (let id = 1n; id <= COUNT; id += 1n) {
    ttls.set(id, 2 + random.integer(20));
    leases.add(id, { ttlSeconds: ttls.get(id), grantedAt: 1 }, null);
    renew(id, 0);
  }
  for (let nowMs = 100; ends.size > 0; nowMs += 100) {
    for (const { id } of takeRevocations(leases, nowMs)) {
      const lateMs = nowMs - (ends.get(id) ?? Number.NaN);
      assert.ok(lateMs >= 0 && lateMs < 1_000, `lease ${id} is ${lateMs} ms late`);
      ends.delete(id);
    }
    for (let renewals = 0; renewals < 50 && nowMs < 20_000; renewals += 1)
      renew(BigInt(1 + random.integer(COUNT)), nowMs);
  }
});

test('an expired short lease is revoked before longer expired leases, which a renewal can still save', () => {
  const leases = new LeaseTimers();
  const due = (nowMs: number) => takeRevocations(leases, nowMs).map(({ id }) => id);
  for (let id = 1n; id <= 1_000; id += 1n) leases.add(id, { ttlSeconds: 10, grantedAt: 1 }, null);
  due(0);
  leases.add(5_000n, { ttlSeconds: 2, grantedAt: 2 }, null);
  due(8_100);
  const revoked = due(10_000);
  assert.equal(leases.tryRenew(999n, 10_050, DEFAULT_STORE_LIMITS), true);
  const next = due(10_100);
  assert.equal(next[0], 5_000n);
  revoked.push(...next);
  while (leases.hasMoreDue) revoked.push(...due(10_100));
  assert.deepEqual([revoked.length, new Set(revoked).size, revoked.includes(999n)], [1_000, 1_000, false]);
});
