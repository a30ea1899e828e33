import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as broken from '../../protocols/bakery/mistake.ts';
import { startRun } from '../open.ts';
import { rolesIn } from './roles.ts';

test('a node has the role inside from the step that enters the critical section', () => {
  const run = startRun('bakery/mistake', broken);
  assert.deepEqual(rolesIn(run), []);
  run.runRandomly(200);
  const [first] = rolesIn(run);
  assert.equal(first?.name, 'inside');
  const isInside = (at: number): unknown => {
    const found = run.moment(at).nodes.find(({ node }) => node === first?.node);
    return Object.entries(found?.processes[0]?.state ?? {}).find(([field]) => field === 'isInside')?.[1];
  };
  const { from = 0, to = 0 } = first ?? {};
  assert.deepEqual([from - 1, from, to - 1].map(isInside), [false, true, true]);
});

test('a role ends when its node crashes', () => {
  const run = startRun('bakery/mistake', broken);
  run.runRandomly(200);
  const [{ node, from }] = rolesIn(run);
  run.goTo(from);
  run.take({ name: `crash:${node}` });
  assert.deepEqual(rolesIn(run), [{ node, name: 'inside', from, to: from + 1 }]);
});
