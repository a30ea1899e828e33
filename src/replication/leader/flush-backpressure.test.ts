import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Journal } from '../../../test/simulation/group.ts';
import { nodeOf } from '../../kernel/address.ts';
import { encode } from '../../kernel/data/encode.ts';
import { Replica } from '../replica.ts';
import type { Executed, Moment } from '../state-machine.ts';
import { HandGroup, run } from '../verification/by-hand.fixture.ts';

test('a leader holds back commands while too many writes await its flush, and resumes after it', () => {
  const group = new HandGroup('abc', { flushBytes: 1_000, retainedBytes: 10_000 });
  group.begin('a');
  const commands = 18;
  for (let sequence = 1; sequence <= commands; sequence += 1) {
    group.give('a', run(sequence, 'x'.repeat(1_000)));
    group.settle('abc');
  }
  assert.equal(group.journal('a').length, 12, 'one command starts the flush, and eleven exceed 12,000 bytes');
  for (const done of group.writeFlush('a')) group.give('a', done);
  group.settle('abc');
  assert.equal(group.journal('a').length, commands);
});

/**
 * A state machine that mimics scattered keys: a short command fills a step, writes 1,000 bytes, and takes five steps to
 * save.
 */
class CostlyJournal extends Journal {
  private unsavedSteps = 0;
  private writtenBytes = 0;
  private hasWorked = false;

  override apply(command: Uint8Array, at: Moment): Executed | null {
    this.unsavedSteps += 5;
    this.writtenBytes += 1_000;
    this.hasWorked = true;
    return super.apply(command, at);
  }

  shouldYield(): boolean {
    const { hasWorked } = this;
    this.hasWorked = false;
    return hasWorked;
  }

  takeWrittenBytes(): number {
    const { writtenBytes } = this;
    this.writtenBytes = 0;
    return writtenBytes;
  }

  override save(): boolean {
    this.unsavedSteps = Math.max(0, this.unsavedSteps - 1);
    return this.unsavedSteps === 0;
  }
}

function submit(group: HandGroup, count: number, bytes = 1): string[] {
  const bodies = Array.from({ length: count }, (_, index) => String(index).padEnd(bytes));
  for (const [index, body] of bodies.entries()) group.give('a', run(index + 1, body));
  return bodies;
}

test('a flush starts on every replica even if new commands keep arriving while the state machine saves its state', () => {
  const group = new HandGroup('abc', { flushBytes: 8_000, batchBytesMax: 1 }, Replica, CostlyJournal);
  group.begin('a');
  const bodies = submit(group, 40);
  group.settle('abc');
  group.heartbeat('a', 'abc');
  for (const name of 'abc') {
    assert.deepEqual(group.journal(name), bodies);
    group.finishFlush(name);
    assert.equal(group.replica(name).learner.lowWater, 2 + 10, 'two slots precede the commands');
  }
});

test('a restart replays a log larger than the flush threshold, and continues', () => {
  const group = new HandGroup('abc', { flushBytes: 2_000, batchBytesMax: 1 }, Replica, CostlyJournal);
  group.begin('a');
  const bodies = submit(group, 40);
  group.settle('abc');
  group.crash('b');
  group.boot('b');
  assert.ok(group.journal('b').length > 20);
  group.heartbeat('a', 'abc');
  assert.deepEqual(group.journal('b'), bodies);
});

test('a costly batch runs in steps, and a flush that is due meanwhile follows it', () => {
  const group = new HandGroup('abc', {}, Replica, CostlyJournal);
  group.begin('a');
  const bodies = submit(group, 5);
  group.settle('abc', ({ message }) => message.type === 'accepted');
  for (const sent of group.take(() => true)) group.deliver(sent);
  assert.equal(group.journal('a').length, 1);
  group.fire('a', 'flush');
  assert.equal(group.replica('a').learner.flushing, false);
  group.settle('abc');
  assert.deepEqual(group.journal('a'), bodies);
  assert.equal(group.replica('a').learner.flushing, true);
});

test('the state machine is told that the replica is busy while a slow batch of commands is executing', (t) => {
  const group = new HandGroup('abc', {}, Replica, CostlyJournal);
  group.begin('a');
  const due = t.mock.method(group.replica('a').learner.machine, 'due');
  submit(group, 5);
  group.settle('abc', ({ message }) => message.type === 'accepted');
  for (const sent of group.take(() => true)) group.deliver(sent);
  group.heartbeat('a', 'abc');
  group.heartbeat('a', 'abc');
  assert.deepEqual(
    due.mock.calls.map(({ arguments: [, , isBusy] }) => isBusy),
    [true, false],
  );
});

test('a follower whose flush is far behind stops accepting values, and catches up afterwards', () => {
  const group = new HandGroup('abc', { flushBytes: 1_000, queueBytesMax: 10_000 });
  group.begin('a');
  for (let sequence = 1; sequence <= 20; sequence += 1) {
    group.give('a', run(sequence, 'x'.repeat(1_000)));
    group.settle('abc');
    group.heartbeat('a', 'abc');
    for (const name of 'ab') group.finishFlush(name);
  }
  assert.equal(group.journal('a').length, 20);
  assert.equal(group.journal('c').length, 14);
  assert.equal(group.replica('c').election.leader, 'a');
  group.finishFlush('c');
  group.heartbeat('a', 'abc');
  assert.equal(group.journal('c').length, 20);
});

test('a follower whose execution is far behind stops accepting values, and catches up afterwards', () => {
  const limits = { batchBytesMax: 1, pipelineBytesMax: 1_000, retainedBytes: 4_000, pageBytesMax: 3_000 };
  const group = new HandGroup('abc', limits, Replica, CostlyJournal);
  group.begin('a');
  const bodies = submit(group, 30, 1_000);
  group.settle('abc', ({ to }) => nodeOf(to) === 'c');
  for (const sent of group.take(() => true)) group.deliver(sent);
  assert.ok(group.replica('c').acceptor.log.bytes < 10_000);
  group.settle('abc');
  group.heartbeat('a', 'abc');
  assert.deepEqual(group.journal('c'), bodies);
});

/** Asserts that a command issued by the state machine, such as one that a lease renewal waits for, is executed. */
function assertOwnCommandIsExecuted(t: TestContext, group: HandGroup): void {
  const due = t.mock.method(group.replica('a').learner.machine, 'due');
  due.mock.mockImplementationOnce(() => [encode('own')]);
  group.heartbeat('a', 'abc');
  assert.equal(group.journal('a').at(-1), 'own');
}

test("the state machine's own commands do not wait for followers whose flushes are far behind", (t) => {
  const group = new HandGroup('abc', { flushBytes: 1_000, queueBytesMax: 10_000 });
  group.begin('a');
  const follower = group.replica('b');
  for (let sequence = 1; !follower.catchUp.isOverfull(follower); sequence += 1) {
    group.give('a', run(sequence, 'x'.repeat(1_000)));
    group.settle('abc');
    group.heartbeat('a', 'abc');
    group.finishFlush('a');
  }
  assertOwnCommandIsExecuted(t, group);
});

test('when all flushes stall, the leader holds commands back before its followers drop any', (t) => {
  const group = new HandGroup('abc', { flushBytes: 4_000, queueBytesMax: 10_000 });
  group.begin('a');
  for (const name of 'bc') group.fire(name, 'flush');
  for (let sequence = 1; sequence <= 30; sequence += 1) {
    group.give('a', run(sequence, 'x'.repeat(1_000)));
    group.settle('abc');
    group.heartbeat('a', 'abc');
  }
  assertOwnCommandIsExecuted(t, group);
});

test('commands wait once the next flush would exceed its disk space budget, but not after the disk is declared low on space', () => {
  const group = new HandGroup('abc');
  group.begin('a');
  const room = { type: 'room', isShort: false, flushBytesMax: 1_500 } as const;
  group.give('a', room);
  for (let sequence = 1; sequence <= 6; sequence += 1) {
    group.give('a', run(sequence, 'x'.repeat(1_000)));
    group.settle('abc');
  }
  assert.equal(group.journal('a').length, 4, 'two commands start the flush, and two fill the next one');
  group.give('a', { ...room, isShort: true });
  group.settle('abc');
  assert.equal(group.journal('a').length, 6);
});

/** A state machine that issues a bulk write whenever `isDue` is set, as key expiry does. */
class ExpiringJournal extends Journal {
  isDue = false;

  override due(_nowMs?: number, _format?: number, _isBusy?: boolean, isThrottled?: boolean): Uint8Array[] {
    if (isThrottled || !this.isDue) return [];
    this.isDue = false;
    return [encode('expiry')];
  }

  hasMoreDue(): boolean {
    return this.isDue;
  }
}

test('a bulk write that waited for a flush runs before client commands can fill the next flush', () => {
  const group = new HandGroup('abc', { batchBytesMax: 1 }, Replica, ExpiringJournal);
  group.begin('a');
  group.give('a', { type: 'room', isShort: false, flushBytesMax: 1_500 });
  for (let sequence = 1; sequence <= 10; sequence += 1) {
    group.give('a', run(sequence, 'x'.repeat(1_000)));
    group.settle('abc');
  }
  group.replica('a').learner.machine.isDue = true;
  group.heartbeat('a', 'abc');
  assert.equal(group.journal('a').length, 4);
  for (const done of group.writeFlush('a')) group.give('a', done);
  group.settle('abc');
  group.heartbeat('a', 'abc');
  assert.equal(group.journal('a').indexOf('expiry'), 4);
});

test('background work slows down while the next flush is at its size limit, and resumes after the flush', (t) => {
  const group = new HandGroup('abc');
  group.begin('a');
  const room = { type: 'room', isShort: true, flushBytesMax: 500 } as const;
  group.give('a', room);
  for (const sequence of [1, 2]) {
    group.give('a', run(sequence, 'x'.repeat(1_000)));
    group.settle('abc');
  }
  const { machine, timeMs } = group.replica('a').learner;
  const wake = t.mock.method(machine, 'wake');
  t.mock.method(machine, 'wakeAtMs', () => (wake.mock.callCount() === 0 ? timeMs : Number.POSITIVE_INFINITY));
  group.give('a', room); // triggers the leader's next proposal
  group.settle('abc');
  assert.equal(wake.mock.callCount(), 0);
  for (const done of group.writeFlush('a')) group.give('a', done);
  group.settle('abc');
  assert.equal(wake.mock.callCount(), 1);
});
