import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explore } from '../../exports/check.ts';
import { failover } from './failover-model.fixture.ts';

for (const oldAcceptors of [1, 2]) {
  test(`no read is stale if ${oldAcceptors} of the acceptors ignore the waiver`, () => {
    assert.equal(explore(failover(null, oldAcceptors)).verdict, 'holds');
  });
}
