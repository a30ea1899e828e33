import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { seedCount } from '../../../test/support/seeds.ts';
import { decode, encode } from '../../exports/kernel.ts';
import { isPeerMessage, membershipV4 } from '../schema.ts';
import {
  changed,
  everyone,
  isMember,
  isVoter,
  type Membership,
  type MembershipChange,
  membershipOf,
} from './membership.ts';
import { pairsIn, pairsOf } from './succession.ts';

const to = { peer: null, client: '' };
const node = fc.constantFrom(...'abcdef');
const anyChange: fc.Arbitrary<MembershipChange> = fc.oneof(
  {
    weight: 3,
    arbitrary: fc.record({ type: fc.constant('addSuccessor'), node, to: fc.constant(to), predecessor: node }),
  },
  { weight: 5, arbitrary: fc.record({ type: fc.constantFrom('handOver', 'promote', 'remove'), node }) },
  fc.record({ type: fc.constantFrom('addLearner', 'demote', 'barrier'), node }),
  fc.record({ type: fc.constant('join'), node, to: fc.constant(to), replaces: fc.option(node) }),
);

function assertValidPairs(membership: Membership): void {
  const pairs = pairsIn(membership);
  assert.equal('successors' in membership, pairs.length > 0, 'the field must be absent without pairs');
  assert.equal(new Set(everyone(membership)).size, everyone(membership).length);
  for (const { predecessor, successor, isTakingOver } of pairs) {
    assert.ok(isMember(membership, predecessor) && isMember(membership, successor), 'a pair must name members');
    assert.ok(!membership.successors?.has(predecessor), 'a predecessor must not be a successor');
    assert.ok(isTakingOver || !isVoter(membership, successor), 'a waiting successor must not vote');
    const takingOver = pairsOf(predecessor, membership).filter((pair) => pair.isTakingOver);
    assert.ok(takingOver.length <= 1, 'at most one successor may take over');
  }
}

test('after any membership changes, a standby replacement has no vote, and at most one is taking over from each member', async () => {
  const property = fc.property(fc.array(anyChange, { maxLength: 80, size: 'max' }), (changes) => {
    let membership = membershipOf(['a', 'b']);
    for (const change of changes) {
      const after = changed(membership, change);
      if (typeof after === 'string') continue;
      assertValidPairs(after);
      membership = after;
    }
  });
  await fc.assert(property, { numRuns: seedCount(300, 20_000) });
});

const UNPAIRED: Membership = { ...membershipOf(['a']), learners: ['b'], addresses: new Map([['b', to]]) };
const PAIRED: Membership = {
  ...UNPAIRED,
  addresses: new Map([['b', { ...to, instance: 'a' }]]),
  successors: new Map([['b', { predecessor: 'a', isTakingOver: true }]]),
};

function assertStoredAs(membership: Membership, hex: string): void {
  assert.equal(Buffer.from(encode(membershipV4.save(membership))).toString('hex'), hex);
  const stored = decode(Buffer.from(hex, 'hex'));
  assert.equal(membershipV4.check(stored, 'refuse'), null);
  assert.deepEqual(membershipV4.load(stored), membership);
}

test('a membership that uses neither the successors nor the instances field encodes to the same bytes as in 0.5', () => {
  assertStoredAs(
    UNPAIRED,
    'b707636c75737465728006766f74657273a18161086c6561726e657273a181620771756f72756d73c109616464726573736573cb' +
      '018162b20470656572c106636c69656e7480076a6f696e696e67cb000772656d6f766564a0',
  );
});

test('successors and instances encode to the golden bytes of format 10', () => {
  assertStoredAs(
    PAIRED,
    'b807636c75737465728006766f74657273a18161086c6561726e657273a181620771756f72756d73c109616464726573736573cb' +
      '018162b30470656572c106636c69656e748008696e7374616e63658161076a6f696e696e67cb000772656d6f766564a00a737563' +
      '636573736f7273cb018162b20b7072656465636573736f7281610c697354616b696e674f766572c3',
  );
});

test('the peer message schema accepts the membership changes of format 10', () => {
  const isAccepted = (change: object) =>
    isPeerMessage({ type: 'changeMembership', client: 'a/replica', id: 1, change });
  assert.ok(isAccepted({ type: 'addSuccessor', node: 'b', to: { ...to, instance: 'a' }, predecessor: 'a' }));
  assert.ok(isAccepted({ type: 'handOver', node: 'b' }));
  assert.ok(isAccepted({ type: 'barrier', node: 'b' }));
  assert.ok(!isAccepted({ type: 'addSuccessor', node: 'b', to }));
});
