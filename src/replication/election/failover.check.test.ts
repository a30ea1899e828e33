// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explore } from '../../exports/check.ts';
import { failover, MISTAKES } from './failover-model.fixture.ts';

test('no read is stale across three leaders that wait out earlier leases, with or without waivers', () => {
  const { verdict, states, goals } = explore(failover(null));
  assert.deepEqual([verdict, states], ['holds', 165_782]);
  for (const [goal, witness] of Object.entries(goals)) assert.ok(witness !== null, `never: ${goal}`);
});

for (const mistake of MISTAKES) {
  test(`the checker finds a stale read without rule ${mistake}`, () => {
    assert.equal(explore(failover(mistake)).violations[0]?.type, 'invariant');
  });
}
