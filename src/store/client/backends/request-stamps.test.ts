import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { NoLeaderError } from '../../api/calls/errors.ts';
import { STAMP_AGE_MS_MAX } from '../../api/deduplication-ttl.ts';
import { refuse } from '../../api/refusal.ts';
import { range } from '../../machine/requests.ts';
import { RequestStamps } from './request-stamps.ts';

const KEY = Uint8Array.of(1);

function createStamps() {
  const time = { monotonicMs: 0, wallMs: 0 };
  const reads = [];
  const clock = { now: () => time.monotonicMs, date: () => new Date(time.wallMs) };
  const stamps = new RequestStamps(clock, () => {
    reads.push(Promise.withResolvers());
    return reads.at(-1).promise;
  });
  return { stamps, time, reads };
}

test('the revision attached to writes for deduplication is never from a stale read, and expires by monotonic or wall clock', () => {
  for (const name of ['monotonicMs', 'wallMs']) {
    const { stamps, time } = createStamps();
    stamps.onResponse(range(KEY, { stale: true }), { type: 'range', revision: 3 }, stamps.now());
    assert(stamps.needsRefresh);
    const sentAt = stamps.now();
    time[name] = STAMP_AGE_MS_MAX;
    stamps.onResponse(range(KEY), { type: 'range', revision: 5 }, sentAt);
    assert.deepEqual([stamps.needsRefresh, stamps.current], [false, 5]);
    time[name] += 1;
    assert(stamps.needsRefresh);
  }
});

test('concurrent writes share one read that fetches their deduplication revision, and keep their order', async () => {
  const { stamps, reads } = createStamps();
  const sent = [];
  let count = 0;
  const write = async (signal) => {
    const index = count++;
    if (stamps.needsRefresh) await stamps.refresh(1_000, signal);
    sent.push(index);
  };
  void write(new AbortController().signal);
  void write();
  reads[0].resolve({ type: 'txn', revision: 5 });
  while (count < 20) {
    void write();
    await null;
  }
  await setImmediate();
  assert.deepEqual([sent, reads.length], [[...Array(20).keys()], 1]);
});

test('a write waits for its deduplication revision until its own timeout or abort, and fails if that read is refused', async () => {
  const { stamps, time, reads } = createStamps();
  const controller = new AbortController();
  const [first, later] = [stamps.refresh(1_000, undefined), stamps.refresh(5_000, undefined)];
  const aborted = stamps.refresh(5_000, controller.signal);
  controller.abort();
  await assert.rejects(aborted, { name: 'AbortError' });
  time.monotonicMs = 1_000;
  reads[0].reject(new NoLeaderError());
  await assert.rejects(first, { code: 'unavailable' });
  await setImmediate();
  reads[1].resolve(refuse('permissionDenied'));
  assert.equal((await later).code, 'permissionDenied');
});
