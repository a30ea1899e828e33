import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address, nodeOf } from '../kernel/index.ts';
import { HandGroup, run, type SentMessage } from './by-hand.fixture.ts';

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

test('a follower answers no read from a snapshot that it has received in part', () => {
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
