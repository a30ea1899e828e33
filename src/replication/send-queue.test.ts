import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clone } from '../kernel/data/clone.ts';
import { type Access, type QueuedRequest, SendQueue } from './send-queue.ts';

const TIMEOUT_MS = 5_000;
const LARGE = new Uint8Array(100_000);
const SMALL = new Uint8Array(10);

/** Sends writes to a server that takes them in order, each for `serviceMs`, and from `upAtMs` on. */
function serve(arrivalsMs: readonly number[], body: Uint8Array, serviceMs: number, upAtMs = 0) {
  const queue = new SendQueue();
  const counts = { inTime: 0, late: 0, shed: 0 };
  const replies = new Map<number, QueuedRequest>();
  let [freeAtMs, id] = [upAtMs, 0];
  const send = (request: QueuedRequest, nowMs: number): void => {
    freeAtMs = Math.max(freeAtMs, nowMs) + serviceMs;
    replies.set(freeAtMs, request);
    counts[freeAtMs <= request.deadlineMs ? 'inTime' : 'late'] += 1;
  };
  for (let nowMs = 0; id < arrivalsMs.length || queue.heldCount > 0; nowMs += 1) {
    if (replies.has(nowMs)) queue.onReply(replies.get(nowMs), 0, nowMs);
    for (; arrivalsMs[id] <= nowMs; id += 1) {
      const request = queue.add(id, 'write', body, nowMs + TIMEOUT_MS, nowMs);
      if (request.flight !== null) send(request, nowMs);
    }
    for (let next = queue.takeNext(nowMs); next !== null; next = queue.takeNext(nowMs)) {
      if (next.flight === null) counts.shed += 1;
      else send(next, nowMs);
    }
  }
  return counts;
}

const every = (intervalMs: number, count: number) => Array.from({ length: count }, (_, at) => at * intervalMs);

for (const [size, body] of Object.entries({ small: SMALL, large: LARGE })) {
  test(`a minute of ${size} writes at three times the capacity keeps the server busy, and none is answered late`, () => {
    const { inTime, late } = serve(every(10, 6_000), body, 30);
    assert(inTime >= 2_000, `only ${inTime} succeeded`);
    assert.equal(late, 0);
  });

  test(`a burst of ${size} writes that takes most of the timeout is not shed`, () => {
    assert.deepEqual(serve(every(1, 400), body, 11), { inTime: 400, late: 0, shed: 0 });
  });
}

test('an outage that ends in time sheds nothing', () => {
  assert.deepEqual(serve(every(10, 600), SMALL, 1, 3_500), { inTime: 600, late: 0, shed: 0 });
});

test('a small write keeps its place behind a held large one with a longer timeout, but not for long', () => {
  const queue = new SendQueue();
  queue.add(1, 'write', LARGE, TIMEOUT_MS, 0);
  assert(queue.add(2, 'write', LARGE, 10 * TIMEOUT_MS, 300).flight === null);
  const small = queue.add(3, 'write', SMALL, TIMEOUT_MS, 300);
  assert.equal(queue.takeNext(400), null);
  assert.partialDeepStrictEqual(queue.takeNext(800), { id: small.id, flight: { sentAtMs: 800 } });
});

test('requests that a later one has overtaken leave the window', () => {
  const queue = new SendQueue();
  const requests = every(1, 50).map((id) => queue.add(id, 'write', LARGE, TIMEOUT_MS, 0));
  queue.onReply(requests.at(-1), 0, 1);
  assert.equal(queue.writeBytes, 0);
});

test('a read that just catches a batch of slow replies does not inflate the window', () => {
  const queue = new SendQueue();
  const add = (id: number, nowMs: number) => queue.add(id, 'read', SMALL, nowMs + TIMEOUT_MS, nowMs);
  const batch = every(1, 100).map((id) => add(id, 0));
  for (let id = 100; id < 1_000; id += 1) add(id, 1_950);
  batch.push(queue.takeNext(1_950));
  for (const request of batch) queue.onReply(request, 0, 2_000);
  let admitted = 0;
  for (let next = queue.takeNext(2_000); next !== null; next = queue.takeNext(2_000))
    if (next.flight !== null) admitted += 1;
  assert(admitted > 0 && admitted <= batch.length, `${admitted} reads were admitted`);
});

test("handles still work in a copy of their process's state", () => {
  const original = new SendQueue();
  const handles = [0, 300].map((nowMs, id) => original.add(id, 'write', LARGE, TIMEOUT_MS, nowMs));
  const { queue, requests } = clone({ queue: original, requests: handles });
  for (const request of requests) queue.remove(request, 400);
  assert.deepEqual([queue.writeBytes, queue.heldCount, queue.listHeld()], [0, 0, []]);
});

/** Returns a queue whose first request was answered in 5 ms, and the 500 requests that it has sent at 10 ms. */
function fillWindow(access: Access, timeoutMs = TIMEOUT_MS) {
  const queue = new SendQueue();
  let lastId = 0;
  const add = (nowMs: number) => queue.add(++lastId, access, SMALL, nowMs + timeoutMs, nowMs);
  queue.onReply(add(0), 0, 5);
  return { queue, add, sent: Array.from({ length: 500 }, () => add(10)) };
}

test('an election does not shed a request whose short timeout outlasts it', () => {
  const { queue, add, sent } = fillWindow('write', 1_000);
  const { id } = add(300);
  assert.equal(queue.takeNext(900), null);
  for (const request of sent) queue.onReply(request, 0, 950);
  assert.partialDeepStrictEqual(queue.takeNext(950), { id, flight: { sentAtMs: 950 } });
});

test('requests that have waited for a leader need less time left than those that a split has throttled', () => {
  for (const wasThrottled of [false, true]) {
    const queue = new SendQueue();
    const [, second] = [1, 2].map((id) => queue.add(id, 'write', SMALL, 1_000, 550, { sinceMs: 0, wasThrottled }));
    assert.equal(second.flight === null, wasThrottled);
  }
});

test('held writes keep their order when earlier ones are cancelled', () => {
  const { queue, add, sent } = fillWindow('write');
  const ids = [add(300).id, add(400).id];
  for (const request of sent) queue.remove(request, 1_000);
  assert.deepEqual([queue.takeNext(1_000).id, queue.takeNext(1_000).id], ids);
});

test('reads that wait for a dead shard or a lock let others pass, one at a time until one is answered', () => {
  const { queue, add } = fillWindow('read');
  const [first, second] = [add(300), add(300)];
  const trial = queue.takeNext(300);
  assert.partialDeepStrictEqual(trial, { id: second.id, flight: { sentAtMs: 300 } });
  assert.equal(queue.takeNext(304), null);
  queue.onReply(trial, 0, 305);
  assert.partialDeepStrictEqual(queue.takeNext(305), { id: first.id, flight: { sentAtMs: 305 } });
});

test('the work for a held request does not grow with their number', () => {
  const queue = new SendQueue(0);
  const requests = every(1, 1_000).map((id) => queue.add(id, 'read', SMALL, TIMEOUT_MS, 0));
  const { held } = queue.lanes.read;
  let accesses = 0;
  const get = (items: object, key: string | symbol): unknown => {
    accesses += 1;
    return Reflect.get(items, key);
  };
  Object.assign(held, { items: new Proxy(held.items, { get }) });
  const sent = requests.filter(({ flight }) => flight !== null);
  for (const request of sent) {
    queue.onReply(request, LARGE.length, 100);
    for (let next = queue.takeNext(100); next !== null; next = queue.takeNext(100)) sent.push(next);
  }
  assert.equal(sent.length, requests.length);
  assert(accesses < 50 * requests.length, `${accesses} accesses`);
});
