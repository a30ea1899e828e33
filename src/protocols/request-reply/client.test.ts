import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { callMessage, SERVER } from '../../../test/request-reply/system.ts';
import { address, type Event, step } from '../../exports/kernel.ts';
import { DEFAULT_AGREEMENT, patienceMs } from './agreement.ts';
import { type Call, type Outcome, RequestClient } from './client.ts';
import type { Request, RequestReplyMessage, Result } from './messages.ts';

const DONE: Result = { type: 'done', body: new Uint8Array(0) };

/** A client, driven by hand. */
class Driven {
  readonly client: RequestClient = new RequestClient({
    client: 'c',
    life: 1,
    server: SERVER,
    agreement: DEFAULT_AGREEMENT,
  });
  nowMs = 1;
  readonly sent: RequestReplyMessage[] = [];
  readonly outcomes: Outcome[] = [];

  constructor() {
    this.step({ type: 'start' });
  }

  step(event: Event): void {
    for (const effect of step(this.client, event, { self: address('c'), now: this.nowMs, choose: () => 0 })) {
      if (effect.type === 'output') this.outcomes.push(effect.output as Outcome);
      if (effect.type === 'send') this.sent.push(effect.message as RequestReplyMessage);
    }
  }

  call(more: Partial<Call> = {}): Request {
    this.step({
      type: 'message',
      from: address('outside'),
      message: { ...callMessage('c', 1, 'atMostOnce'), ...more },
    });
    return this.latest;
  }

  get latest(): Request {
    const request = this.sent.findLast((message) => message.type === 'request');
    assert.ok(request !== undefined);
    return request;
  }

  /** The latest copy is not answered in its time. */
  timeOut(sequence = this.latest.id.sequence): void {
    this.nowMs += 1_000;
    const timer = { type: 'retry', sequence };
    this.step({ type: 'timer', timer });
  }

  answer({ id }: Request, result: Result = DONE, final = true): void {
    const message = { type: 'reply', id, server: this.client.server.life, stampMs: this.nowMs, result, final };
    this.step({ type: 'message', from: SERVER, message });
  }

  refuse({ id }: Request, server: number): void {
    const message = { type: 'stale', id, server, stampMs: this.nowMs };
    this.step({ type: 'message', from: SERVER, message });
  }
}

/** Makes a client that knows the first life of its server. */
function introduced(): Driven {
  const driven = new Driven();
  driven.refuse(driven.call(), 1);
  driven.answer(driven.latest);
  driven.outcomes.length = 0;
  return driven;
}

describe('a client learns the incarnation of its server before it sends an executable request', () => {
  test('at first', () => {
    const driven = new Driven();
    assert.equal(driven.call().server, 0);
    driven.refuse(driven.latest, 1);
    assert.deepEqual([driven.latest.server, driven.latest.stamp], [1, { atMs: 1, heldMs: 0 }]);
  });

  test('when it was silent, so that a call to one that is gone is not of unknown outcome', () => {
    const driven = introduced();
    const first = driven.call();
    for (let copies = 1; copies <= 2; copies += 1) driven.timeOut(first.id.sequence);
    assert.equal(driven.latest.server, 1, 'where it may have been executed');
    const second = driven.call({ call: 2 });
    assert.equal(second.server, 0);
    while (driven.outcomes.length === 0) driven.timeOut(second.id.sequence);
    assert.deepEqual(driven.outcomes, [{ type: 'unreachable', call: 2 }]);
  });

  test('when it has heard nothing for a minute, as clocks drift apart', () => {
    const driven = introduced();
    driven.nowMs += 60_001;
    assert.equal(driven.call().server, 0);
  });

  test('and accepts a lower incarnation from a server that lost its disk', () => {
    const driven = introduced();
    driven.refuse(driven.call({ semantics: 'atLeastOnce' }), 5);
    for (let copies = 1; copies <= 2; copies += 1) driven.timeOut();
    assert.equal(driven.latest.server, 0);
    driven.refuse(driven.latest, 1);
    assert.equal(driven.latest.server, 1);
  });
});

test('a call that an earlier incarnation may have executed has an unknown outcome, or is retried if its semantics allow', () => {
  const driven = introduced();
  driven.refuse(driven.call(), 2);
  assert.deepEqual(driven.outcomes, [{ type: 'unknownOutcome', call: 1, why: 'serverRestarted', told: null }]);
  driven.refuse(driven.call({ semantics: 'atLeastOnce' }), 3);
  assert.equal(driven.latest.server, 3);
});

test('a retryable error is retried, and reported when the call times out', () => {
  const unavailable: Result = { type: 'unavailable', message: 'no leader' };
  const driven = introduced();
  driven.answer(driven.call(), unavailable);
  assert.deepEqual(driven.outcomes.pop(), { type: 'answered', call: 1, result: unavailable, final: true });
  const { id } = driven.call({ semantics: 'atLeastOnce', timeoutMs: 1_000 });
  driven.answer(driven.latest, unavailable, false);
  assert.deepEqual(driven.outcomes, []);
  const timer = { type: 'deadline', sequence: id.sequence };
  driven.step({ type: 'timer', timer });
  assert.deepEqual(driven.outcomes, [{ type: 'unknownOutcome', call: 1, why: 'deadline', told: 'no leader' }]);
});

test('a rejection is not final if an earlier copy may have been executed', () => {
  const rejected: Result = { type: 'rejected', message: 'the token has expired' };
  for (const copies of [1, 2]) {
    const driven = introduced();
    driven.call({ semantics: 'exactlyOnce', session: 7 });
    if (copies === 2) {
      driven.timeOut();
      driven.refuse(driven.latest, 1);
    }
    driven.answer(driven.latest, rejected);
    assert.deepEqual(driven.outcomes, [{ type: 'answered', call: 1, result: rejected, final: copies === 1 }]);
  }
});

test('who waits for ever seems to be gone when four copies in a row did not come; others when they give up', () => {
  const driven = introduced();
  assert.equal(driven.call().patienceMs, patienceMs(DEFAULT_AGREEMENT.retry));
  assert.equal(driven.call({ semantics: 'atLeastOnce' }).patienceMs, 4 * 3_840);
  assert.equal(driven.call({ semantics: 'atLeastOnce', timeoutMs: 50 }).patienceMs, 50);
});

test('a client whose process was stopped sends no copy later than the span', () => {
  const driven = introduced();
  driven.call();
  const copies = driven.sent.length;
  driven.nowMs += 10_000;
  driven.timeOut();
  assert.equal(driven.sent.length, copies);
  assert.equal(driven.outcomes[0]?.type, 'unknownOutcome');
});
