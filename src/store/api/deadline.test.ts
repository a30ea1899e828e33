import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import {
  CLOCK_ID,
  deadlineIdAfter,
  deadlineOf,
  isReservedId,
  leaseForDeadline,
  requestedTtlMs,
  ttlId,
} from './deadline.ts';
import { TTL_MS_MAX } from './lease-limit.ts';

const durationMs = fc.integer({ min: 0, max: 41 }).chain((bits) => fc.integer({ min: 1, max: 2 ** bits }));

test('the lease ids that encode deadlines and TTL requests have a stable format', () => {
  const digits = (id) => BigInt.asUintN(64, id).toString(16);
  assert.equal(digits(deadlineIdAfter(1_000, 1_027)), '8020000000001403');
  assert.equal(digits(ttlId(1_000)), '80210000000003e8');
});

test('the longest TTL can be encoded in a lease id, and CLOCK_ID encodes no TTL', () => {
  assert.equal(requestedTtlMs(ttlId(TTL_MS_MAX)), TTL_MS_MAX);
  assert.equal(requestedTtlMs(ttlId(0.1)), 1);
  assert.equal(requestedTtlMs(CLOCK_ID), null);
});

test('a deadline too far in the future gives a lease id that does not decode as a deadline', () => {
  assert.equal(deadlineOf(deadlineIdAfter(Number.MAX_SAFE_INTEGER)), null);
});

test('a lease that replaces a deadline has a valid id, and a TTL from the remaining time to about 1/16 more', async () => {
  await fc.assert(
    fc.property(durationMs, durationMs, fc.nat(), (timeMs, ttlMs, revision) => {
      const deadline = deadlineIdAfter(timeMs + ttlMs, revision);
      const leftSeconds = Math.ceil((deadlineOf(deadline) - timeMs) / 1_000);
      const { id, ttlSeconds } = leaseForDeadline(deadline, timeMs);
      assert.ok(ttlSeconds >= leftSeconds && ttlSeconds <= Math.max(2, (leftSeconds * 17) / 16), `${ttlSeconds}`);
      assert.ok(id > 0n && id === BigInt.asIntN(64, id) && !isReservedId(id));
    }),
  );
});

test('leaseForDeadline returns null for a lease id that encodes no deadline', () => {
  for (const id of [0n, 1n, -1n, -(2n ** 63n), 2n ** 63n - 1n]) assert.equal(leaseForDeadline(id, 0), null);
});
