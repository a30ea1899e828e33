import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clone } from '../../kernel/data/clone.ts';
import { type Access, type NewRequest, type QueuedRequest, SendQueue } from './send-queue.ts';

const TIMEOUT_MS = 5_000;
const LARGE = 100_000;
const SMALL = 10;

function request(id: number, access: Access, bytes: number, nowMs: number, timeoutMs = TIMEOUT_MS): NewRequest {
  return { id, access, bytes, timeoutMs, deadlineMs: nowMs + timeoutMs };
}

const takeAll = (queue: SendQueue, nowMs: number): QueuedRequest[] => {
  const next = queue.takeNext(nowMs);
  return next === null ? [] : [next, ...takeAll(queue, nowMs)];
};

/**
 * Sends writes to a simulated server that starts at `upAtMs` and processes them in order, taking `serviceMs` for each.
 */
function serve(arrivalsMs: readonly number[], bytes: number, serviceMs: number, upAtMs = 0) {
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
      const added = queue.add(request(id, 'write', bytes, nowMs), nowMs);
      if (added.heldAs === null) send(added, nowMs);
    }
    for (let next = queue.takeNext(nowMs); next !== null; next = queue.takeNext(nowMs)) {
      if (next.flight === null) counts.shed += 1;
      else send(next, nowMs);
    }
  }
  return counts;
}

const every = (intervalMs: number, count: number) => Array.from({ length: count }, (_, at) => at * intervalMs);

for (const [size, bytes] of Object.entries({ small: SMALL, large: LARGE })) {
  test(`a minute of ${size} writes at three times the capacity keeps the server busy, and none is answered late`, () => {
    const { inTime, late } = serve(every(10, 6_000), bytes, 30);
    assert(inTime >= 2_000, `only ${inTime} succeeded`);
    assert.equal(late, 0);
  });

  test(`a burst of ${size} writes that takes most of the timeout is not shed`, () => {
    assert.deepEqual(serve(every(1, 400), bytes, 11), { inTime: 400, late: 0, shed: 0 });
  });
}

test('one slow reply to a large write does not widen the window of small ones', () => {
  const queue = new SendQueue(0);
  queue.onReply(queue.add(request(0, 'write', SMALL, 0), 0), 0, 100);
  queue.onReply(queue.add(request(1, 'write', LARGE, 100), 100), 0, 4_100);
  const sent = every(1, 200).filter((at) => queue.add(request(2 + at, 'write', SMALL, 4_100), 4_100).heldAs === null);
  assert.equal(sent.length, 32);
});

test('if all read replies are large and slow, the expected response time equals their latency', () => {
  const queue = new SendQueue();
  for (const nowMs of every(2_500, 10))
    queue.onReply(queue.add(request(nowMs, 'read', SMALL, nowMs), nowMs), LARGE, nowMs + 2_500);
  assert.equal(queue.lanes.read.window.responseMs, 2_500);
});

test('an outage that ends before the deadlines sheds no request', () => {
  assert.deepEqual(serve(every(10, 600), SMALL, 1, 3_500), { inTime: 600, late: 0, shed: 0 });
});

test('requests overtaken by the reply to a later request leave the send window', () => {
  const queue = new SendQueue();
  const requests = every(1, 50).map((id) => queue.add(request(id, 'write', LARGE, 0), 0));
  queue.onReply(requests.at(-1), 0, 1);
  assert.equal(queue.writeBytes, 0);
});

test('a read answered quickly at the end of a slow batch does not inflate the window', () => {
  const queue = new SendQueue();
  const add = (id: number, nowMs: number) => queue.add(request(id, 'read', SMALL, nowMs), nowMs);
  const batch = every(1, 100).map((id) => add(id, 0));
  for (let id = 100; id < 1_000; id += 1) add(id, 1_950);
  batch.push(queue.takeNext(1_950));
  for (const request of batch) queue.onReply(request, 0, 2_000);
  let admitted = 0;
  for (let next = queue.takeNext(2_000); next !== null; next = queue.takeNext(2_000))
    if (next.flight !== null) admitted += 1;
  assert(admitted > 0 && admitted <= batch.length, `${admitted} reads were admitted`);
});

test("request handles stay valid after the queue's state is cloned", () => {
  const original = new SendQueue();
  const handles = [0, 300].map((nowMs, id) => original.add(request(id, 'write', LARGE, nowMs), nowMs));
  const { queue, requests } = clone({ queue: original, requests: handles });
  for (const request of requests) queue.remove(request, 400);
  assert.deepEqual([queue.writeBytes, queue.heldCount, queue.listHeld()], [0, 0, []]);
});

/** Returns a queue whose first request was answered in 5 ms, and the 500 requests that it has sent at 10 ms. */
function fillWindow(access: Access, timeoutMs = TIMEOUT_MS) {
  const queue = new SendQueue();
  let lastId = 0;
  const add = (nowMs: number, more: Partial<NewRequest> = {}) =>
    queue.add({ ...request(++lastId, access, SMALL, nowMs, timeoutMs), ...more }, nowMs);
  queue.onReply(add(0), 0, 5);
  return { queue, add, sent: Array.from({ length: 500 }, () => add(10)) };
}

test('an election does not shed a request whose short timeout is still longer than the election', () => {
  const { queue, add, sent } = fillWindow('write', 1_000);
  const { id } = add(300);
  assert.equal(queue.takeNext(900), null);
  for (const request of sent) queue.onReply(request, 0, 950);
  assert.partialDeepStrictEqual(queue.takeNext(950), { id, flight: { sentAtMs: 950 } });
});

test("a client's held writes keep their order, whatever their sizes and timeouts, when earlier ones are cancelled", () => {
  for (const stallMs of [400, 1_500, 3_000]) {
    const { queue, add, sent } = fillWindow('write');
    const held = [add(300, { bytes: LARGE, deadlineMs: 60_000 }), add(300), add(310, { bytes: LARGE }), add(320)];
    for (const each of sent) queue.remove(each, stallMs);
    const order: number[] = [];
    for (let nowMs = stallMs; queue.heldCount > 0; nowMs += 10) {
      for (const next of takeAll(queue, nowMs)) {
        order.push(next.id);
        queue.onReply(next, 0, nowMs);
      }
    }
    assert.deepEqual(
      order,
      held.map(({ id }) => id),
    );
  }
});

test("a request exempt from flow control bypasses a full send window, unless it would overtake its client's queued writes", () => {
  for (const access of ['write', 'read'] as const) {
    const { add } = fillWindow(access);
    assert.notEqual(add(300).heldAs, null);
    assert.equal(add(300, { isExempt: true, client: 'other' }).heldAs, null);
    assert.equal(add(300, { isExempt: true }).heldAs === null, access === 'read');
  }
});

test("small writes do not wait behind another client's large ones", () => {
  const queue = new SendQueue(0);
  for (let id = 0; id < 10; id += 1) queue.add({ ...request(id, 'write', LARGE, 0, 60_000), client: 'bulk' }, 0);
  for (let id = 10; id < 30; id += 1) queue.add({ ...request(id, 'write', SMALL, 0), client: 'other' }, 0);
  const admitted = takeAll(queue, 0).filter(({ flight }) => flight !== null);
  assert.deepEqual(
    admitted.map(({ client }) => client),
    Array(20).fill('other'),
  );
});

test("a write larger than the window is not starved by other clients' small writes", () => {
  const queue = new SendQueue(0);
  queue.add({ ...request(1, 'write', SMALL, 0), client: 'other' }, 0);
  assert.equal(queue.add(request(2, 'write', LARGE, 0), 0).heldAs, null);
});

test('writes are still sent in time after all earlier ones have timed out', () => {
  const queue = new SendQueue(0);
  let sent = queue.add(request(0, 'write', 10 * LARGE, 0), 0);
  for (let id = 1; id < 50; id += 1) queue.add(request(id, 'write', 10 * LARGE, 100 * id), 100 * id);
  queue.remove(sent, TIMEOUT_MS);
  sent = takeAll(queue, TIMEOUT_MS).find(({ flight }) => flight !== null);
  assert(sent.deadlineMs - TIMEOUT_MS >= TIMEOUT_MS / 3, `it was sent with ${sent.deadlineMs - TIMEOUT_MS} ms left`);
});

/** Abandons a request after `ms`, and returns the expected response time of the next request. */
function expectedAfterGivingUp(queue: SendQueue, sentAtMs: number, ms: number): number {
  const sent = queue.add(request(0, 'write', SMALL, sentAtMs), sentAtMs);
  queue.remove(sent, sentAtMs + ms);
  return queue.lanes.write.window.expectedMs(sent);
}

function answeredAfter(ms: number): SendQueue {
  const queue = new SendQueue();
  queue.onReply(queue.add(request(0, 'write', SMALL, 0), 0), 0, 5);
  queue.onReply(queue.add(request(1, 'write', SMALL, 5), 5), 0, 5 + ms);
  return queue;
}

test('a timeout after a fast reply raises the expected response time only partly, as it may be an outage', () => {
  assert.equal(expectedAfterGivingUp(answeredAfter(5), 5_000, 3_000), 500);
});

test('a timeout after a slow reply raises the expected response time to the whole time that the request waited', () => {
  assert.equal(expectedAfterGivingUp(answeredAfter(4_000), 5_000, 3_000), 3_000);
});

test('a timeout a minute after a slow reply raises the expected response time only partly', () => {
  const queue = answeredAfter(4_000);
  assert(expectedAfterGivingUp(queue, 65_000, 3_000) <= 1_000);
});

test('a late reply to a timed-out write lets the next timeout raise the expected response time further', () => {
  const queue = answeredAfter(5);
  expectedAfterGivingUp(queue, 10, 900);
  queue.onLateWriteReply(1_000);
  assert.equal(expectedAfterGivingUp(queue, 5_000, 3_000), 1_000);
});

test('a duplicate reply does not make an outage look like a slow path', () => {
  const queue = answeredAfter(5);
  queue.onLateWriteReply(1_000);
  assert.equal(expectedAfterGivingUp(queue, 5_000, 3_000), 500);
});

test('the reply to a request that was cancelled at once does not make an outage look like a slow path', () => {
  const queue = answeredAfter(5);
  expectedAfterGivingUp(queue, 10, 1);
  queue.onLateWriteReply(1_000);
  assert.equal(expectedAfterGivingUp(queue, 5_000, 3_000), 500);
});

test('while reads are stuck on a dead shard or a lock, later reads are sent singly until one is answered', () => {
  const { queue, add } = fillWindow('read');
  const [first, second] = [add(300), add(300)];
  const trial = queue.takeNext(300);
  assert.partialDeepStrictEqual(trial, { id: second.id, flight: { sentAtMs: 300 } });
  assert.equal(queue.takeNext(304), null);
  queue.onReply(trial, 0, 305);
  assert.partialDeepStrictEqual(queue.takeNext(305), { id: first.id, flight: { sentAtMs: 305 } });
});

test('the cost per queued request does not grow with the number of requests or clients', () => {
  const queue = new SendQueue(0);
  const requests = every(1, 1_000).map((id) =>
    queue.add({ ...request(id, 'read', SMALL, 0), client: `${id % 500}` }, 0),
  );
  const held = queue.lanes.read.held.arrivals;
  let accesses = 0;
  const get = (items: object, key: string | symbol): unknown => {
    accesses += 1;
    return Reflect.get(items, key);
  };
  Object.assign(held, { items: new Proxy(held.items, { get }) });
  const sent = requests.filter(({ flight }) => flight !== null);
  for (const request of sent) {
    queue.onReply(request, LARGE, 100);
    for (let next = queue.takeNext(100); next !== null; next = queue.takeNext(100)) sent.push(next);
  }
  assert.equal(sent.length, requests.length);
  assert(accesses < 50 * requests.length, `${accesses} accesses`);
});
