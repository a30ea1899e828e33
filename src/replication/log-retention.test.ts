import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HandGroup, run } from './verification/by-hand.fixture.ts';

const MIB = 2 ** 20;

/** Chooses 6 MiB of commands among the named members, of which `a` leads, and has `a` and `b` flush them. */
function writeAndFlush(among: string, retainedBytes = 64 * MIB): HandGroup {
  const group = new HandGroup('abc', { retainedBytes });
  group.begin('a');
  for (let sequence = 1; sequence <= 12; sequence += 1) {
    group.give('a', run(sequence, 'x'.repeat(MIB / 2)));
    group.settle(among);
  }
  for (let beat = 0; beat < 2; beat += 1) group.heartbeat('a', among);
  for (const name of 'ab') group.flush(name);
  return group;
}

const logMib = (group: HandGroup, name: string): number => Math.round(group.replica(name).acceptor.log.bytes / MIB);

test('replicas keep little of the flushed log if every member has executed it', () => {
  const group = writeAndFlush('abc');
  assert.deepEqual([logMib(group, 'a'), logMib(group, 'b')], [4, 4]);
});

test('the leader retains log entries that a member lacks, so that the member needs no snapshot', () => {
  const group = writeAndFlush('ab');
  assert.deepEqual([logMib(group, 'a'), logMib(group, 'b')], [6, 4]);
  group.heartbeat('a', 'abc');
  assert.equal(group.journal('c').length, 12);
  assert.equal(group.replica('a').catchUp.offer, null);
});

test('the leader keeps at most retainedBytes for a member that is down', () => {
  assert.equal(logMib(writeAndFlush('ab', 5 * MIB), 'a'), 5);
});
