import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulate } from '../../../../exports/testing.ts';
import { Permits } from './permits.ts';

test('a 0.3 client, which knows no folders, counts and cleans up the buckets of this version', () =>
  simulate({ seed: 1, faults: [] }, async ({ store }) => {
    const rate = { limit: 1, windowMs: 100 };
    const old = new Permits(store, 'limiter/mail//', rate);
    assert.equal((await store.rateLimiter('mail', rate).take()).allowed, true);
    await old.read();
    assert.equal(old.available, 0);
    await store.clock.wait(2 * rate.windowMs);
    const { compare, operations } = old.reserve(1);
    assert.equal((await store.commit({ compares: [compare], success: operations })).succeeded, true);
    assert.equal((await store.rateLimiter('mail', rate).take()).allowed, false);
  }));
