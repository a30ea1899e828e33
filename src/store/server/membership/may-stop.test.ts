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

test('while no member is being replaced, a member may stop even if all others are down', () => {
  assert.equal(decide('a', { silent: 'bc' }).type, 'stop');
});

test('a member being replaced asks to pass its vote to its replacement, and is needed for quorum if too many are being replaced', () => {
  const request = { type: 'handOver', node: 'A' };
  assert.partialDeepStrictEqual(decide('a', { paired: 'a' }), { isNeeded: false, request });
  assert.partialDeepStrictEqual(decide('a', { paired: 'ab' }), { isNeeded: true, request });
  assert.partialDeepStrictEqual(decide('a', { paired: 'ab', voters: 'abcde' }), { isNeeded: false, request });
});

test('a member whose replacement is unresponsive may stop only if no quorum needs it', () => {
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

test('while others are being replaced, a member waits for pending membership changes before it stops, but a replacement need not', () => {
  assert.equal(decide('c', { paired: 'a' }).request.type, 'barrier');
  assert.equal(decide('A', { paired: 'abc' }).type, 'stop');
});

test("a replica that is being moved away still counts towards its shard's quorum", () => {
  const groups = [{ replicas: [...'adeA'], move: { from: [...'ade'], to: [...'Ade'] } }];
  assert.equal(decide('a', { paired: 'a', groups }).isNeeded, false);
  assert.equal(decide('a', { paired: 'a', groups, silent: 'd' }).isNeeded, true);
});

test('the stop decision reports an unfinished replacement if another member that is being replaced is unresponsive', () => {
  assert.equal(decide('b', { paired: 'ab' }).unfinished, null);
  assert.match(decide('b', { paired: 'ab', silent: 'a' }).unfinished, /a is not responding/);
});

test('a removed member may stop unless it still leads', () => {
  assert.equal(decide('d', {}).type, 'stop');
  assert.equal(decide('d', { leader: 'd' }).type, 'wait');
});
