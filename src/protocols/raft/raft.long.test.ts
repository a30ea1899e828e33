import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadCheckable } from '../../cli/modules/checkable.ts';
import { explore, processModel } from '../../exports/check.ts';
import { BoundedServer } from './bounded.ts';
import { check, servers, spec } from './index.ts';

test('three servers hold through three elections, which is enough for Figure 8', () => {
  const nodes = new Map(Object.entries(servers((others) => new BoundedServer(others))));
  const model = processModel({ ...spec, ...check, nodes, goals: {}, budgets: { timers: 3 } });
  assert.deepEqual(explore(model).violations, []);
});

test('declaring obsolete messages reduces the states before the counterexample of raft/mistake', async () => {
  const { options } = await loadCheckable('raft/mistake');
  const { obsolete: _, ...undeclared } = options;
  assert.equal(explore(processModel(options)).states, 19_997);
  assert.equal(explore(processModel(undeclared)).states, 45_048);
});
