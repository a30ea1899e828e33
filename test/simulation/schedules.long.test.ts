import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { test } from 'node:test';
import { Replica } from '../../src/exports/protocols.ts';
import { storeNode } from '../../src/store/machine/node.ts';
import { ALL_DEFAULT_LIMITS } from '../../src/store/verification/scenarios/limits.ts';
import { storeTrial } from '../../src/store/verification/scenarios/system.ts';
import { scenarioOf, shipped, storeScenario } from './shipped.ts';

const SEEDS = Array.from({ length: 12 }, (_, index) => index + 1);

test('every shipped store scenario without a fixed time limit randomizes all the limits that apply to it', () => {
  const names = readdirSync(new URL('../../scenarios/', import.meta.url)).map((file) => file.replace('.jsonc', ''));
  for (const name of names.filter((each) => each !== 'year-of-a-cluster' && each !== 'link-cut')) {
    const trial = storeTrial({ ...scenarioOf(name), durationMs: 1 });
    const drawn = new Set(SEEDS.flatMap((seed) => Object.keys(trial.plan(seed).system.limits)));
    const missing = Object.keys(ALL_DEFAULT_LIMITS).filter((limit) => !drawn.has(limit));
    assert.ok(drawn.has('keysPerStep') && drawn.has('sessionsMax'), name);
    if (scenarioOf(name).shards !== null) assert.deepEqual(missing, [], name);
  }
});

test('a scenario does not randomize the limits that it sets, or any limit with "randomize": false', () => {
  const fields = { system: 'store', nodes: 3, limits: { keysPerStep: 77 }, timing: { retryMs: 99 }, durationMs: 100 };
  const trialOf = (more) => storeTrial(storeScenario(JSON.stringify({ ...fields, ...more }), 'fixed'));
  for (const seed of SEEDS) {
    const { limits, timing } = trialOf({}).plan(seed).system;
    assert.deepEqual([limits.keysPerStep, timing.retryMs], [77, 99]);
    const { system, faults } = trialOf({ randomize: false }).plan(seed);
    assert.deepEqual([system.limits, system.timing, faults], [fields.limits, fields.timing, []]);
  }
});

test('the hold fault can delay a message until its receiver has followed several later leaders', () => {
  let electionsMax = 0;
  class Observed extends Replica {
    rounds = new Set<number>();

    override onMessage(from, message) {
      if (message.type === 'heartbeat') {
        const { round } = message.ballot;
        this.rounds.add(round);
        electionsMax = Math.max(electionsMax, [...this.rounds].filter((later) => later > round).length);
      }
      super.onMessage(from, message);
    }
  }
  const trial = shipped('everything', (options) => storeNode({ ...options, replica: Observed }));
  for (let seed = 1; electionsMax < 3 && seed <= 100; seed += 1) {
    const plan = trial.plan(seed);
    const faults = plan.faults.filter((fault) => fault.type === 'hold' || fault.nodes?.[0] === 'leader');
    if (faults.some(({ type }) => type === 'hold')) trial.run({ ...plan, faults, operations: [] });
  }
  assert.ok(electionsMax >= 3, `${electionsMax} elections at most`);
});
