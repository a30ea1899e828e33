import assert from 'node:assert/strict';
import { test } from 'node:test';
import { calm } from '../../client/calm.fixture.ts';
import { KeyMemory } from './key-memory.ts';
import { Permits } from './permits.ts';
import { RateLimiters } from './rate-limiter.ts';

test("a key's permit is freed on time although 200 other keys were used meanwhile", () =>
  calm(async ({ store }) => {
    const limiter = store.rateLimiter('api', { limit: 1, windowMs: 60_000 });
    assert.equal((await limiter.take('ada')).allowed, true);
    await store.clock.wait(50_000);
    await Promise.all(Array.from({ length: 200 }, (_, index) => limiter.take(`other-${index}`)));
    const { allowed, retryAfterMs } = await limiter.take('ada');
    assert.ok(!allowed && retryAfterMs <= 10_600, `${retryAfterMs} ms`);
    await store.clock.wait(retryAfterMs);
    assert.equal((await limiter.take('ada')).allowed, true);
  }));

test('two rate-limited keys that are used alternately each keep their count in one stored key', () =>
  calm(async ({ store }) => {
    const limiter = store.rateLimiter('api', { limit: 100, windowMs: 60_000 });
    for (const remaining of [99, 98, 97])
      for (const key of ['ada', 'bob']) assert.equal((await limiter.take(key)).remaining, remaining);
    assert.equal(await store.count({ prefix: '' }), 2);
  }));

test("repeated denials of a key query its lease's TTL only once, although other keys are used in between", () =>
  calm(async ({ store }) => {
    const rate = { limit: 1, windowMs: 60_000 };
    await store.rateLimiter('api', rate).take();
    let questions = 0;
    const secondsLeft = async () => {
      questions += 1;
      return 10;
    };
    const limiter = new RateLimiters(store, secondsLeft).named('api', rate);
    for (let call = 0; call < 3; call += 1) {
      assert.ok((await limiter.take()).retryAfterMs <= 12_000);
      await limiter.take(`other-${call}`);
    }
    assert.equal(questions, 1);
  }));

test("a take() waits for its key's in-flight take(), although another key was used in between", () =>
  calm(async ({ store }) => {
    let commits = 0;
    let held = null;
    const commit = async (txn) => {
      commits += 1;
      await held?.promise;
      return store.commit(txn);
    };
    const limiter = new RateLimiters({ clock: store.clock, commit }, async () => 0).named('api', {
      limit: 100,
      windowMs: 60_000,
    });
    await limiter.take('ada');
    held = Promise.withResolvers();
    const { resolve } = held;
    const second = limiter.take('ada');
    held = null;
    await limiter.take('bob');
    const third = limiter.take('ada');
    assert.equal(commits, 3, 'the third call waits for the second');
    resolve();
    assert.deepEqual([(await second).remaining, (await third).remaining], [98, 97]);
  }));

test("a key's remaining permits reflect another client's takes, although other keys are used in between", () =>
  calm(async ({ store }) => {
    const rate = { limit: 40, windowMs: 60_000 };
    const [limiter, other] = [1, 2].map(() => new RateLimiters(store, async () => 0).named('api', rate));
    for (let remaining = 39; remaining > 0; remaining -= 2) {
      assert.equal((await other.take('ada')).remaining, remaining);
      assert.equal((await limiter.take('ada')).remaining, remaining - 1);
      await limiter.take('bob');
    }
    assert.equal((await limiter.take('ada')).allowed, false);
  }));

test('a used permit is available again after a read finds that its stored key was deleted', () =>
  calm(async ({ store }) => {
    const permits = new Permits(store, 'limit/', { limit: 1, windowMs: 60_000 });
    await permits.takeUnconditionally(1);
    assert.equal(permits.available, 0);
    await store.delete({ prefix: 'limit/' });
    await permits.read();
    assert.equal(permits.available, 1);
  }));

test("packing and unpacking a key's state keeps the permits it has read, and after a failed write it uses a new stored key", () =>
  calm(async ({ store }) => {
    const rate = { limit: 100, windowMs: 60_000 };
    const resume = (from: Permits, through = store): Permits => {
      const resumed = new Permits(through, 'limit/', rate);
      resumed.unpack(from.pack());
      return resumed;
    };
    const first = new Permits(store, 'limit/', rate);
    await first.takeUnconditionally(1);
    await new Permits(store, 'limit/', rate).takeUnconditionally(1);
    const reading = resume(first);
    await reading.read();
    assert.equal(resume(reading).available, 98);

    const failing = resume(reading, { clock: store.clock, commit: () => Promise.reject(new Error('no answer')) });
    await assert.rejects(failing.takeUnconditionally(1), /no answer/);
    await resume(failing).takeUnconditionally(1);
    assert.equal(await store.count({ prefix: 'limit/' }), 3);
  }));

/**
 * Returns a function that takes a permit for a new 1 MiB key. Its limiter shares `memory`, and its store retains
 * nothing.
 */
function scanner(clock, memory) {
  const store = { clock, commit: async () => ({ succeeded: true, revision: 1 }) };
  const limiter = new RateLimiters(store, async () => 0, memory).named('scan', { limit: 1, windowMs: 3_600_000 });
  let count = 0;
  return () => limiter.take(String(count++).padEnd(2 ** 20, 'x'));
}

test('a caller with a one-second window loses no permit while other keys flood the cache', () =>
  calm(async ({ store }) => {
    const memory = new KeyMemory(store.clock);
    const scan = scanner(store.clock, memory);
    const limiter = new RateLimiters(store, async () => 0, memory).named('api', { limit: 1, windowMs: 1_000 });
    for (let second = 0; second < 3; second += 1) {
      assert.equal((await limiter.take('ada')).allowed, true);
      for (let call = 0; call < 34; call += 1) await scan();
      await store.clock.wait(1_000);
    }
  }));

test('a key with a pending call is not evicted', () =>
  calm(async ({ store }) => {
    const memory = new KeyMemory(store.clock);
    const scan = scanner(store.clock, memory);
    let commits = 0;
    const commit = async (txn) => {
      commits += 1;
      await store.clock.wait(30_000);
      return store.commit(txn);
    };
    const slow = new RateLimiters({ clock: store.clock, commit }, async () => 0, memory);
    const limiter = slow.named('api', { limit: 5, windowMs: 600_000 });
    const first = limiter.take('ada');
    for (let call = 0; call < 34; call += 1) await scan();
    await store.clock.wait(20_000);
    const second = limiter.take('ada');
    assert.equal(commits, 1, 'the second call waits for the first');
    assert.deepEqual([(await first).remaining, (await second).remaining], [4, 3]);
  }));

test('a flood of keys in other namespaces evicts the least recently used key, whose permit then expires by TTL', () =>
  calm(async ({ store }) => {
    const rate = { limit: 1, windowMs: 60_000 };
    const limiter = store.rateLimiter('api', rate);
    for (const key of ['recent', 'old']) await limiter.take(key);
    // A call that the store refuses leaves its key in memory too.
    const scan = async (first, count) => {
      for (let index = first; index < first + count; index += 1) {
        const other = store.namespace(`tenant-${index}/`).rateLimiter('api', rate);
        await assert.rejects(other.take('x'.repeat(2 ** 21)), { code: 'requestTooLarge' });
      }
    };
    await scan(0, 10);
    await limiter.take('recent');
    await scan(10, 10);
    await store.clock.wait(30_000);
    const [recent, old] = [await limiter.take('recent'), await limiter.take('old')];
    assert.deepEqual([recent.allowed, old.allowed], [false, false]);
    assert.ok(recent.retryAfterMs <= 30_600, `${recent.retryAfterMs} ms`);
    assert.ok(old.retryAfterMs > 31_000 && old.retryAfterMs < 40_000, `${old.retryAfterMs} ms`);
    await store.clock.wait(old.retryAfterMs);
    assert.equal((await limiter.take('old')).allowed, true);
  }));
