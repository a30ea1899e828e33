import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Group } from '../../../test/simulation/group.ts';
import { address, nodeOf } from '../../exports/kernel.ts';
import type { Ballot } from '../ballot.ts';
import { Replica } from '../replica.ts';
import { HandGroup, run, type SentMessage } from '../verification/by-hand.fixture.ts';

const CLIENT = address('outside', 'client');
const isToClient = ({ to }: SentMessage): boolean => to === CLIENT;

function read(group: HandGroup, node: string, id: number): void {
  group.give(node, { type: 'read', id, query: null, consistency: 'linearizable' });
}

/** Returns what the client was sent for its reads: the journal, or 'refused'. */
function readResults(group: HandGroup): unknown[] {
  return group.take(isToClient).flatMap(({ message }) => {
    if (message.type === 'readReply') return [message.reply];
    return message.type === 'refused' ? ['refused'] : [];
  });
}

test('a follower refuses the reads that wait for a read index once it has found a damaged row', () => {
  const group = new HandGroup('abc');
  group.begin('a');
  group.give('a', run(1, 'kept'));
  group.settle('abc');
  group.heartbeat('a', 'abc');
  read(group, 'b', 1);
  group.settle('abc', ({ message }) => message.type === 'readIndexReply');
  group.give('b', { type: 'damaged', row: 'j000001' });
  group.settle('abc', (sent) => isToClient(sent) || sent.message.type === 'fetch');
  assert.deepEqual(readResults(group), ['refused']);
});

test('a follower requests the index of a read before it forwards a later write', () => {
  const group = new HandGroup('abc');
  group.begin('a');
  group.heartbeat('a', 'abc');
  const sentTypes = () => group.take(({ from }) => nodeOf(from) === 'b').map(({ message }) => message.type);
  sentTypes();
  read(group, 'b', 1);
  group.give('b', run(1, 'later'));
  assert.deepEqual(sentTypes(), ['readIndex', 'request']);

  for (let id = 2; id <= 100; id += 1) {
    read(group, 'b', id);
    group.give('b', run(id, 'later'));
  }
  const requests = sentTypes().filter((type) => type === 'readIndex').length;
  assert(requests < 10, `reads between writes must still be batched, but sent ${requests} requests`);
});

test("even after millions of restarts, a follower does not use one read's delayed read index for a later read", () => {
  class OftenStarted extends Replica {
    constructor(options) {
      super({ ...options, life: options.life + 2 ** 21 });
    }
  }
  const group = new HandGroup('abc', {}, OftenStarted);
  group.begin('a');
  group.heartbeat('a', 'abc');
  const isIndexReply = ({ message }: SentMessage): boolean => message.type === 'readIndexReply';
  read(group, 'b', 1);
  group.settle('abc', isIndexReply);
  const [late] = group.take(isIndexReply);
  assert(late !== undefined);
  group.give('a', run(1, 'acknowledged'));
  group.settle('ac');
  read(group, 'b', 2);
  group.settle('b', ({ message }) => message.type !== 'read');
  group.deliver(late);
  const answered = group.take(isToClient).flatMap(({ message }) => (message.type === 'readReply' ? message.id : []));
  assert.deepEqual(answered, [1]);
});

test('a follower serves no reads from a partly received snapshot', () => {
  const group = new HandGroup('abc', { retainedBytes: 0, pageBytesMax: 1 });
  group.begin('a');
  read(group, 'c', 1);
  group.settle('abc', ({ message }) => message.type === 'readIndexReply');
  const [late] = group.take(({ message }) => message.type === 'readIndexReply');
  assert(late !== undefined);
  for (let sequence = 1; sequence <= 8; sequence += 1) {
    group.give('a', run(sequence, `row ${sequence}`));
    group.settle('ab');
  }
  group.flush('a');
  group.pass(100);
  group.fire('a', 'heartbeat');
  group.settle(
    'abc',
    ({ from, message }) => nodeOf(from) === 'c' && message.type === 'fetchRows' && message.from > 'j',
  );
  assert.equal(group.journal('c').length, 4);
  group.deliver(late);
  assert.deepEqual(readResults(group), ['refused']);
});

test('quorum reads share heartbeat rounds, and a read that arrives mid-round waits only for the next round', () => {
  const network = { latency: { minMs: 5, meanMs: 5, maxMs: 5 } };
  const timing = { heartbeatMs: 400, electionMs: 2_000 };
  const group = new Group('abc', { reads: 'quorum', timing, simulation: { network } });
  const leader = group.lead();
  group.execute(leader, 'first');
  group.run(100);
  const { term } = group.replica(leader).leader;
  const [beat, startMs] = [term?.beat ?? 0, group.sim.nowMs];
  const ids = Array.from({ length: 40 }, () => {
    const id = group.query(leader);
    group.run(0.2);
    return id;
  });
  for (const id of ids) assert.deepEqual(group.outcome(id), { type: 'answered', id, reply: ['first'] });
  assert.equal((term?.beat ?? 0) - beat, 2);
  assert.ok(group.sim.nowMs - startMs < 25);
});

test('a sole voter answers quorum reads without a heartbeat', () => {
  const group = new Group('a', { reads: 'quorum' });
  group.execute(group.lead(), 'first');
  const { term } = group.replica('a').leader;
  const beat = term?.beat;
  assert.equal(group.outcome(group.query('a')).type, 'answered');
  assert.equal(term?.beat, beat);
});

/** Returns whether `a` answers a read index request of `b` without a round of heartbeats. */
function answersAtOnce(group: HandGroup, fields: object = { promised: group.replica('b').acceptor.promised }): boolean {
  group.give('a', { type: 'readIndex', id: 1, needsQuorum: true, ...fields }, 'replica', address('b', 'replica'));
  return group.take(({ message }) => message.type === 'readIndexReply').length > 0;
}

test("a follower's read index request needs no heartbeat round if it promised the leader's ballot, in a stable group of three", () => {
  const [three, five] = [new HandGroup('abc'), new HandGroup('abcde')];
  for (const group of [three, five]) group.begin('a');
  assert.equal(answersAtOnce(three), true);
  assert.equal(answersAtOnce(five), false);
  assert.equal(answersAtOnce(three, {}), false, 'a member of 0.4');
  assert.equal(answersAtOnce(three, { promised: { round: 9, node: 'c' } }), false);
  three.give('a', { type: 'changeMembership', client: CLIENT, id: 1, change: { type: 'addLearner', node: 'd' } });
  assert.equal(answersAtOnce(three), false, 'a membership change is pending');
});

test('a query forwarded by a follower needs no heartbeat round, unless that follower has promised a later ballot', () => {
  const isAnsweredWithoutHeartbeat = (promised?: Ballot): boolean => {
    const group = new HandGroup('abc');
    group.begin('a');
    const consult = { type: 'consult', client: CLIENT, id: 1, question: new Uint8Array(), needsQuorum: true } as const;
    if (promised !== undefined) group.replica('b').acceptor.promised = promised;
    group.give('b', consult);
    for (const forwarded of group.take(({ message }) => message.type === 'consult')) group.deliver(forwarded);
    return group.take(({ message }) => message.type === 'readReply').length > 0;
  };
  assert.equal(isAnsweredWithoutHeartbeat(), true);
  assert.equal(isAnsweredWithoutHeartbeat({ round: 9, node: 'c' }), false);
});

test('a quorum read takes one round trip at each of three voters', () => {
  const network = { latency: { minMs: 20, meanMs: 20, maxMs: 20 } };
  const group = new Group('abc', { reads: 'quorum', simulation: { network } });
  group.execute(group.lead(), 'first');
  for (const node of 'abc') {
    group.run(200);
    const startMs = group.sim.nowMs;
    const id = group.query(node);
    assert.deepEqual(group.outcome(id), { type: 'answered', id, reply: ['first'] });
    assert.equal(Math.round((group.sim.nowMs - startMs) / 40), 1, node);
  }
});
