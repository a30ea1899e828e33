import assert from 'node:assert/strict';
import { test } from 'node:test';
import { membershipOf } from '../../../replication/membership/membership.ts';
import { withPairs } from '../../../replication/membership/succession.ts';
import { mayStop } from './may-stop.ts';

/** Each member in `paired` has a successor, whose name is its own in upper case. */
function decide(node: string, { voters = 'abc', paired = '', silent = '', stalled = '', groups = [], leader = 'b' }) {
  const learners = [...paired.toUpperCase()];
  const pairs = learners.map((successor) => ({ successor, predecessor: successor.toLowerCase(), isTakingOver: false }));
  const membership = withPairs({ ...membershipOf([...voters]), learners }, pairs);
  const reachabilityOf = (other: string) => (silent.includes(other) ? 'unreachable' : 'reachable');
  return mayStop(node, { membership, groups, leader, reachabilityOf, stalled: [...stalled] });
}

test('without a deploy, every member may stop, even the last', () => {
  assert.equal(decide('a', { silent: 'bc' }).type, 'stop');
});

test('a predecessor requests a handover, and is needed for quorum if too many others have successors', () => {
  const request = { type: 'handOver', node: 'A' };
  assert.partialDeepStrictEqual(decide('a', { paired: 'a' }), { isNeeded: false, request });
  assert.partialDeepStrictEqual(decide('a', { paired: 'ab' }), { isNeeded: true, request });
  assert.partialDeepStrictEqual(decide('a', { paired: 'ab', voters: 'abcde' }), { isNeeded: false, request });
});

test('with an unresponsive successor, the predecessor may stop only if no quorum needs it', () => {
  assert.equal(decide('a', { paired: 'a', silent: 'A' }).type, 'stop');
  for (const view of [
    { paired: 'abc', silent: 'ABC' },
    { paired: 'a', silent: 'Ab' },
    { paired: 'a', silent: 'A', voters: 'a' },
  ])
    assert.partialDeepStrictEqual(decide('a', view), { isNeeded: true, request: null });
});

test('a member whose disk is stalled does not count towards the remaining quorum', () => {
  assert.equal(decide('a', { paired: 'a', stalled: 'b' }).isNeeded, true);
  assert.equal(decide('a', { paired: 'a', stalled: 'a' }).isNeeded, false);
});

test('a member without a successor needs a barrier to stop, but a successor may stop at once', () => {
  assert.equal(decide('c', { paired: 'a' }).request.type, 'barrier');
  assert.equal(decide('A', { paired: 'abc' }).type, 'stop');
});

test("a replica that is being moved away still counts towards its shard's quorum", () => {
  const groups = [{ replicas: [...'adeA'], move: { from: [...'ade'], to: [...'Ade'] } }];
  assert.equal(decide('a', { paired: 'a', groups }).isNeeded, false);
  assert.equal(decide('a', { paired: 'a', groups, silent: 'd' }).isNeeded, true);
});

test('an unresponsive predecessor is reported as an unfinished handover', () => {
  assert.equal(decide('b', { paired: 'ab' }).unfinished, null);
  assert.match(decide('b', { paired: 'ab', silent: 'a' }).unfinished, /a is not responding/);
});

test('a removed member may stop unless it still leads', () => {
  assert.equal(decide('d', {}).type, 'stop');
  assert.equal(decide('d', { leader: 'd' }).type, 'wait');
});
