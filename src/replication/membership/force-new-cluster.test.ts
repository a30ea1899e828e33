import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address } from '../../exports/kernel.ts';
import { HandGroup, run } from '../verification/by-hand.fixture.ts';

test('force-new-cluster keeps every value that the member voted for, and survives a crash', () => {
  const group = new HandGroup('abc');
  group.begin('a');
  const tellNobody = ({ message }: { message: { type: string } }): boolean => message.type === 'accepted';
  group.give('a', run(1, 'first'));
  group.settle('ac', tellNobody); // c does not learn that the value is chosen
  group.give('a', run(2, 'missed'));
  group.settle('a', tellNobody);
  group.give('a', run(3, 'last'));
  group.settle('ac', tellNobody);
  assert.deepEqual(group.journal('c'), []);

  group.crash('c');
  group.boot('c', { forceNewCluster: true });
  assert.deepEqual(group.journal('c'), ['first', 'last']);
  group.crash('c');
  group.boot('c');
  group.elect('c', 'c');
  const { membership } = group.replica('c').learner;
  assert.deepEqual([membership.voters, membership.learners, membership.removed], [['c'], [], ['a', 'b']]);
  group.give('c', run(4, 'new'));
  group.settle('c');
  assert.deepEqual(group.journal('c'), ['first', 'last', 'new']);
});

test('a learner whose addition was accepted but not yet chosen is also removed from the new cluster', () => {
  const group = new HandGroup('abc');
  group.begin('a');
  const change = { type: 'addLearner', node: 'x' } as const;
  group.give('a', { type: 'changeMembership', client: address('outside', 'one'), id: 1, change });
  group.settle('ac', ({ message }) => message.type === 'accepted');
  assert.deepEqual(group.replica('c').learner.membership.learners, []);
  group.crash('c');
  group.boot('c', { forceNewCluster: true });
  assert.deepEqual(group.replica('c').learner.membership.removed, ['a', 'b', 'x']);
});
