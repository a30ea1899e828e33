import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fuzzAdministration } from './fuzz/admin/fuzzer.ts';

test('every member survives odd administrative requests and restarts, single-group and sharded', async () => {
  const runs = [1, 2].map((seed) => fuzzAdministration(seed, 30));
  await Promise.allSettled(runs); // both clusters are closed before a failure is reported
  const outcomes = await Promise.all(runs);
  // A fuzzer whose requests are all refused proves nothing.
  for (const expected of ['MemberAdd: status 0', 'MemberAdd: status 3', 'RoleAdd: status 0', 'LeaseGrant: status 0'])
    assert(outcomes.flat().includes(expected), `no call ended as "${expected}"`);
});
