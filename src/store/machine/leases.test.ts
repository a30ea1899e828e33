import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage } from '../../kernel/memory-storage.ts';
import { Random } from '../../kernel/random.ts';
import { Leases } from './leases.ts';
import { DEFAULT_STORE_LIMITS } from './limits.ts';

const COUNT = 3_000;

test('a leader finds each lease once, soon after its time has passed, however often it was kept alive', () => {
  const random = new Random('leases');
  const leases = new Leases();
  const ends = new Map<bigint, number>();
  const renew = (id: bigint, nowMs: number): void => {
    const seconds = leases.renew(id, nowMs);
    assert.equal(seconds > 0, ends.has(id) || nowMs === 0);
    if (seconds > 0) ends.set(id, nowMs + 1_000 * seconds);
  };
  for (let id = 1n; id <= COUNT; id += 1n) {
    leases.grant(id, 2 + random.integer(20), 1, new MemoryStorage());
    renew(id, 0);
  }
  for (let nowMs = 100; ends.size > 0; nowMs += 100) {
    for (const { id } of leases.ending(nowMs, DEFAULT_STORE_LIMITS)) {
      const lateMs = nowMs - (ends.get(id) ?? Number.NaN);
      assert.ok(lateMs >= 0 && lateMs < 1_000, `lease ${id} is ${lateMs} ms late`);
      ends.delete(id);
    }
    for (let renewals = 0; renewals < 50 && nowMs < 20_000; renewals += 1)
      renew(BigInt(1 + random.integer(COUNT)), nowMs);
  }
});
