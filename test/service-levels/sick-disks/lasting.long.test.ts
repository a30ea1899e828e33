import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seedCount } from '../../support/seeds.ts';
import { FAULT_NAMES, runLastingFault, testLastingFault } from './cases.suite.ts';
import { ROLES } from './cluster.ts';

for (let seed = 3; seed < 3 + seedCount(1, 5); seed += 1)
  for (const role of ROLES) for (const fault of FAULT_NAMES) testLastingFault(role, fault, seed);

for (const role of ['preferred', 'shard'] as const)
  test(`under a light load, the store survives 5 s disk syncs on the member "${role}"`, async () => {
    assert.deepEqual(await runLastingFault({ role, seed: 1 }, { syncMs: 5_000, flushMs: 5_000 }, 0.5), []);
  });
