import assert from 'node:assert/strict';
import { test } from 'node:test';
import { replicaWith } from '../../../../test/simulation/replica-with.ts';
import type { Address } from '../../../exports/kernel.ts';
import type { Replica } from '../../../exports/protocols.ts';
import { type FailingPlan, failingPlan, shrink } from '../../../lab/scenarios/shrink.ts';
import { finish, type Trial } from '../../../lab/scenarios/trial.ts';
import { type Candidate, Election } from '../../../replication/election/election.ts';
import type { Promised } from '../../../replication/messages.ts';
import { storeNode } from '../../machine/node.ts';
import { parseScenario } from '../parse-scenario.ts';
import { type StoreGroup, storeTrial } from './system.ts';

const SCENARIO = `{
  "system": "store",
  "nodes": 3,
  "randomize": false,
  "network": { "loss": 0.3 },
  "faults": [
    { "type": "crash", "atMs": 1000, "everyMs": 1500, "forMs": 800, "nodes": ["leader"] },
    { "type": "pause", "atMs": 1500, "everyMs": 700, "forMs": 20, "nodes": ["*"] }
  ],
  "workload": { "clients": 4, "keys": 2, "thinkMs": 40 },
  "durationMs": 2400,
  "healsWithinMs": 1000
}`;

class Ignorant extends Election {
  override onPromised(from: Address, promised: Promised, replica: Replica): Candidate | null {
    return super.onPromised(from, { ...promised, votes: [], complete: true }, replica);
  }
}

function failing(): { trial: Trial<StoreGroup>; found: FailingPlan<StoreGroup> } {
  const scenario = parseScenario(SCENARIO, 'leaders that crash');
  assert.ok(scenario.system === 'store');
  const trial = storeTrial(scenario, {
    node: (options) => storeNode({ ...options, replica: replicaWith({ election: Ignorant }) }),
  });
  for (let seed = 1; seed <= 60; seed += 1) {
    const plan = trial.plan(seed);
    const found = failingPlan(plan, trial.run(plan));
    // Only a run that fails before its end can be cut short.
    if (found?.failure.property === 'noProcessThrows' && found.failure.atMs <= 0.7 * plan.durationMs)
      return { trial, found };
  }
  throw new Error('no seed caught a candidate that ignores the votes reported to it');
}

test('a failure of a deliberately broken store shrinks to one crash and a few operations', (t) => {
  const { trial, found } = failing();
  const { failing: smallest, runs } = finish(shrink(trial, found));
  const { plan, failure } = smallest;
  t.diagnostic(`${runs} runs: ${failure.property}, ${plan.operations.length} operations, ${plan.durationMs} ms`);
  assert.equal(failure.property, found.failure.property);
  assert.deepEqual(trial.run(plan).failure, failure, 'and it is the same when it is run again');
  assert.equal(plan.faults.length, 1);
  assert.ok(plan.operations.length <= 20, `${plan.operations.length} operations are left`);
  assert.ok(plan.durationMs <= 0.75 * found.plan.durationMs, `${plan.durationMs} ms are left`);
});
