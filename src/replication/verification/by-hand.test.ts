import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { address, encode, nodeOf } from '../../exports/kernel.ts';
import { HandGroup, run, type SentMessage } from './by-hand.fixture.ts';

const is =
  (type: string, to?: string) =>
  (sent: SentMessage): boolean =>
    sent.message.type === type && (to === undefined || nodeOf(sent.to) === to);

/** Regression tests for bugs that code review found, and that no simulation seed did. */
describe('scripted schedules that random simulation would not find', () => {
  // Regression: a snapshot carried no ballot, so c reported a value chosen at ballot 2 as if it had been chosen at
  // ballot 1.
  test("a snapshot from a later ballot does not make an earlier ballot's vote count as chosen", () => {
    const group = new HandGroup('abcde', { retainedBytes: 0 });
    group.begin('a');
    group.give('a', run(1, 'lost'));
    group.settle('a'); // proposed for slot 2, but no other member receives it
    group.elect('b', 'bde');
    group.give('b', run(2, 'kept'));
    group.settle('bde');
    group.heartbeat('b', 'bde');
    assert.deepEqual(group.journal('d'), ['kept']);
    group.flush('d'); // d also truncates its log
    group.suspect('c');
    group.settle('cd'); // c, which has missed these slots, gets d's snapshot
    group.finishFlush('c');
    assert.deepEqual(group.journal('c'), ['kept']);
    group.crash('a');
    group.boot('a');
    group.nowMs += 5_000;
    group.suspect('a');
    group.settle('ac'); // c announces the chosen slots to a
    assert.notDeepEqual(group.journal('a'), ['lost']);
  });

  // Regression: a leader learned a value chosen at a later ballot, kept leading, and announced it in a heartbeat of its
  // own ballot.
  test('a leader does not announce, under its own ballot, a value chosen at a later ballot', () => {
    const group = new HandGroup('abcde');
    group.nowMs += 5_000;
    group.suspect('a');
    group.settle('abcde', is('preVote', 'd'));
    const [slow] = group.take(is('preVote'));
    assert.ok(slow !== undefined);
    group.begin('a');
    group.give('a', run(1, 'lost'));
    group.settle('ae'); // only e receives the proposal
    group.elect('b', 'bcd');
    group.give('b', run(2, 'kept'));
    group.settle('bcd');
    group.heartbeat('b', 'bcd');
    group.deliver(slow); // d rejects it and announces the chosen slots, but the rejection is lost
    group.take(is('rejected'));
    group.settle('ad');
    assert.deepEqual(group.journal('a'), ['kept']);
    group.heartbeat('a', 'ae');
    assert.notDeepEqual(group.journal('e'), ['lost']);
  });

  // Regression: the pinned state was labelled with the slot of the last reported flush, but contained a later flush.
  test('a snapshot is never labelled with an older slot than its contents', () => {
    const group = new HandGroup('abc', { retainedBytes: 0, batchBytesMax: 1 });
    group.begin('a');
    for (let n = 1; n <= 5; n += 1) group.give('a', run(n, `lost ${n}`));
    group.settle('a');
    group.elect('b', 'bc');
    for (let n = 11; n <= 12; n += 1) group.give('b', run(n, `kept ${n}`));
    group.settle('bc');
    group.heartbeat('b', 'bc');
    group.flush('b');
    for (let n = 13; n <= 17; n += 1) group.give('b', run(n, `kept ${n}`));
    group.settle('bc');
    group.fire('b', 'flush');
    group.settle('b');
    const flushed = group.writeFlush('b');
    group.heartbeat('b', 'ab'); // a fetches its missing slots before b learns that its flush has finished
    for (const done of flushed) group.give('b', done, 'replica', address('b', 'replica'));
    group.finishFlush('a');
    const kept = group.journal('b');
    assert.deepEqual(group.journal('a'), kept);
    group.crash('b');
    assert.ok(group.replica('c').learner.chosen < group.replica('a').learner.chosen);
    group.elect('a', 'ac'); // a must now pass on the chosen values
    group.heartbeat('a', 'ac');
    assert.deepEqual(group.journal('c'), kept);
  });

  // Request ids restarted at 1 in each incarnation, so a late reply to the previous one matched a new request.
  test('a read index requested before a restart is not used for a new read', () => {
    const group = new HandGroup('abc');
    group.begin('a');
    group.give('b', { type: 'read', id: 1, query: null, consistency: 'linearizable' });
    group.settle('abc', is('readIndexReply'));
    const [slow] = group.take(is('readIndexReply'));
    assert.ok(slow !== undefined);
    group.crash('b');
    group.boot('b');
    group.heartbeat('a', 'abc');
    group.give('a', run(1, 'written'));
    group.settle('ac');
    assert.deepEqual(group.journal('a'), ['written']);
    group.give('b', { type: 'read', id: 2, query: null, consistency: 'linearizable' });
    group.settle('b');
    group.deliver(slow);
    assert.deepEqual(group.take(is('readReply')), []);
  });

  // Regression: after a crash, the lease was attributed to the highest promised ballot, which may be a candidate's.
  test('a restarted acceptor honours the lease that it granted, even after learning values from a candidate', () => {
    const group = new HandGroup('abc');
    group.begin('a');
    group.give('a', run(1, 'first'));
    group.settle('ac'); // the value is chosen, but b misses it
    group.heartbeat('a', 'ac');
    group.nowMs += 1_500; // longer than the lease
    group.suspect('c');
    group.settle('bc', is('prepare', 'b')); // b would promise, but the prepare is lost
    group.take(is('prepare'));
    group.suspect('b');
    group.settle('bc', is('learn')); // b also fetches, and c's reply is delayed
    const [slow] = group.take(is('learn'));
    assert.ok(slow !== undefined);
    group.nowMs += 100;
    group.fire('a', 'heartbeat'); // a is back, and b grants it the lease
    group.settle('ab', is('fetch'));
    group.take(is('fetch'));
    group.nowMs += 100;
    group.fire('b', 'fetch');
    assert.ok(group.replica('a').holdsLease(group.nowMs));
    group.deliver(slow); // b learns slot 2 from c, at c's ballot
    group.settle('bc');
    group.crash('b');
    group.boot('b');
    group.nowMs += 100;
    group.fire('c', 'retry');
    group.settle('bc');
    group.give('c', run(2, 'second'));
    group.settle('bc');
    assert.ok(group.replica('a').holdsLease(group.nowMs));
    assert.deepEqual(group.journal('c'), ['first']);
  });

  // Regression: the network duplicated a request, and the refusal of one copy was taken as proof that it was not
  // executed.
  test('a command is not reported as unexecuted because one of two duplicates was refused', () => {
    const group = new HandGroup('abc');
    group.elect('a', 'abc');
    group.heartbeat('a', 'abc');
    group.give('b', { type: 'call', id: 1, body: encode('first'), timeoutMs: 10_000 }, 'gateway');
    group.settle('abc');
    group.heartbeat('a', 'abc');
    group.give('b', { type: 'call', id: 2, body: encode('second'), timeoutMs: 200 }, 'gateway');
    group.settle('b', is('request', 'a'));
    const [copy] = group.take(is('request', 'a'));
    assert.ok(copy !== undefined);
    group.deliver(copy);
    group.settle('abc', is('reply'));
    group.take(is('reply'));
    assert.deepEqual(group.journal('a'), ['first', 'second']);
    group.give('a', { type: 'abdicate' });
    group.deliver(copy);
    group.settle('ab', ({ message }) => message.type !== 'refused');
    group.nowMs += 300;
    group.fire('b', 'retry', 'gateway');
    assert.deepEqual(group.outcomes.at(-1), { type: 'unknownOutcome', id: 2 });
  });

  test('a leader with a slower clock does not set the replicated clock back', () => {
    const group = new HandGroup('abc');
    group.begin('a');
    const moments: number[] = [];
    const { machine } = group.replica('c').learner;
    const apply = machine.apply.bind(machine);
    machine.apply = (command, at) => {
      moments.push(at.timeMs);
      return apply(command, at);
    };
    group.setClockAhead('a', 30_000);
    group.give('a', run(1, 'x'));
    group.settle('ab', is('accepted'));
    group.crash('a');
    group.network = [];
    group.nowMs += 5_000;
    group.suspect('b'); // b recovers the value, and proposes the next slot before it is chosen
    group.settle('bc', is('accepted'));
    group.give('b', run(2, 'y'));
    group.settle('bc', is('accepted'));
    group.settle('bc');
    group.heartbeat('b', 'bc');
    assert.deepEqual(group.journal('c'), ['x', 'y']);
    assert.deepEqual(
      moments,
      moments.toSorted((a, b) => a - b),
    );
  });

  // A change that was found in phase 1 was applied, and its reply went to a caller that had requested a different change.
  test('a membership change is not reported as done because a different, recovered change was applied', () => {
    const group = new HandGroup('abc', { pipelineSlotsMax: 1 });
    group.begin('a');
    group.give('a', run(1, 'x'));
    group.settle('ab'); // chosen by a and b; c knows neither this value nor the change
    const change = { type: 'addLearner', node: 'x' };
    group.give('a', { type: 'changeMembership', client: address('outside', 'one'), id: 1, change });
    group.settle('ab', is('accepted'));
    group.crash('a');
    group.network = [];
    group.nowMs += 5_000;
    group.suspect('c');
    group.settle('bc', ({ message }) => message.type === 'accepted' || message.type === 'learn');
    group.take(is('learn'));
    assert.ok(group.replica('c').isLeader);
    const other = { type: 'addLearner', node: 'y' };
    group.give('c', { type: 'changeMembership', client: address('c', 'asker'), id: 7, change: other });
    for (let beat = 0; beat < 5; beat += 1) {
      group.settle('bc', is('membershipChanged'));
      group.nowMs += 300;
      group.fire('c', 'heartbeat');
    }
    group.settle('bc', is('membershipChanged'));
    const isMade =
      group.take(({ message }) => message.type === 'membershipChanged' && message.refused === null).length > 0;
    assert.equal(isMade, group.replica('c').learner.membership.learners.includes('y'));
  });
});

test('a proposal is resent when votes have stopped, but not while earlier slots are getting votes', () => {
  const group = new HandGroup('abc');
  group.begin('a');
  const isProposal = ({ to, message }: SentMessage): boolean => message.type === 'accept' && nodeOf(to) !== 'a';
  for (const [index, body] of ['first', 'second'].entries()) {
    group.give('a', run(index + 1, body));
    group.settle('a', isProposal);
  }
  const [first] = group.take(isProposal);
  assert(first !== undefined);
  const sentAgainAfter = (ms: number): number => {
    group.nowMs += ms;
    group.fire('a', 'heartbeat');
    return group.take(isProposal).length;
  };
  group.nowMs += 200;
  group.deliver(first);
  group.settle('ab');
  assert.equal(sentAgainAfter(100), 0);
  assert.equal(sentAgainAfter(200), 2);
});

test("a deposed leader's membership change does not undo its successor's", () => {
  const group = new HandGroup('abc');
  const add = (node: string) => ({
    type: 'changeMembership',
    client: address('outside'),
    id: 1,
    change: { type: 'addLearner', node },
  });
  group.begin('a');
  for (const message of [run(1, 'unheard'), add('x')]) {
    group.give('a', message);
    group.settle('a');
  }
  group.crash('a');
  group.elect('b', 'bc');
  group.give('b', add('y'));
  group.settle('bc');
  group.heartbeat('b', 'bc');
  assert.deepEqual(group.replica('c').learner.membership.learners, ['y']);
  group.boot('a');
  group.elect('c', 'ac');
  group.heartbeat('c', 'ac');
  assert.deepEqual(group.replica('c').learner.membership.learners, ['y']);
});

test('a duplicated log page triggers only one request for the next page', () => {
  const group = new HandGroup('abc', { pageBytesMax: 1 });
  group.begin('a');
  for (const sequence of [1, 2, 3]) {
    group.give('a', run(sequence, 'missed'));
    group.settle('ab');
  }
  group.fire('a', 'heartbeat');
  group.settle('ac', is('learn'));
  for (const page of group.take(is('learn'))) for (const copy of [page, page]) group.deliver(copy);
  assert.equal(group.take(is('fetch')).length, 1);
});

function removal(node: string) {
  return { type: 'changeMembership', client: address('outside'), id: 1, change: { type: 'remove', node } };
}

/** Asks the leader a to remove a member. The returned function reports the leader's reply so far. */
function removing(group: HandGroup, node: string, among: string): () => boolean {
  group.give('a', removal(node));
  group.settle(among, is('accept'));
  assert.notEqual(group.replica('a').reconfiguration.pending, null);
  group.settle(among);
  group.heartbeat('a', among);
  return () => group.replica('a').reconfiguration.pending === null;
}

for (const [leaves, stays] of [
  ['a', 'b'],
  ['b', 'a'],
] as const) {
  test(`after ${leaves} is removed from a group of two, ${stays} can lead alone, even after a crash`, () => {
    const group = new HandGroup('ab');
    group.begin('a');
    assert.ok(removing(group, leaves, 'ab')());
    group.crash(stays);
    group.boot(stays);
    group.elect(stays, stays);
  });
}

test('a removal is not reported as done until the remaining members have persisted it', () => {
  const group = new HandGroup('abc', { retainedBytes: 0 });
  group.begin('a');
  group.give('a', run(1, 'x'));
  group.settle('ab');
  group.flush('a');
  group.heartbeat('a', 'abc');
  assert.ok(group.replica('c').learner.adopting);
  const isDone = removing(group, 'b', 'abc');
  assert.ok(!isDone());
  group.finishFlush('c');
  group.heartbeat('a', 'ac');
  assert.ok(isDone());
  group.crash('c');
  group.boot('c');
  assert.deepEqual([group.journal('c'), group.replica('c').learner.membership.voters], [['x'], ['a', 'c']]);
});

test("late completion of an earlier disk write does not mark a removal's record as durable", () => {
  const group = new HandGroup('abcd');
  group.begin('a');
  const notes = ['d', 'c'].map((node) => {
    group.give('a', removal(node));
    group.settle('abcd', is('promiseKept', 'b'));
    return group.take(is('promiseKept', 'b'));
  });
  const roundsKept = notes.map((ofOne) => {
    for (const note of ofOne) group.deliver(note);
    return group.replica('b').acceptor.durablePromise.round;
  });
  assert.deepEqual(roundsKept, [0, 1]);
});

test('a new leader does not report a removal made by its predecessor until a quorum has acknowledged it', () => {
  const group = new HandGroup('abc');
  group.begin('a');
  removing(group, 'c', 'abc');
  group.give('a', { type: 'abdicate' });
  group.settle('ab', is('heartbeatAck', 'b'));
  const answer = (): string => {
    group.give('b', removal('c'));
    return JSON.stringify(group.take(is('membershipChanged')));
  };
  assert.match(answer(), /the leader is new.*ask again/);
  group.settle('ab');
  assert.match(answer(), /c is not a member/);
});
