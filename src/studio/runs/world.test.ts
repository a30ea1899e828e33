import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../exports/kernel.ts';
import { Simulation } from '../../exports/sim.ts';
import { SCENARIOS } from '../../kernel/node.suite.ts';
import { openRecorded } from '../open.ts';
import { checkedSystem } from './system.ts';

test('a run that spawns and retires processes can be continued with the events that its nodes allow', () => {
  for (const { definition, crashes, outcomes } of Object.values(SCENARIOS)) {
    if (definition.spawn === undefined) continue;
    const nodes = new Map([['n', definition]]);
    for (let seed = 1; seed <= 10; seed += 1) {
      const simulation = new Simulation({ seed, nodes, record: true });
      simulation.run({ steps: new Random(seed).integer(5) + 1 });
      const run = openRecorded(simulation.trace, checkedSystem({ nodes }));
      run.goTo(simulation.trace.steps.length);
      const next = () => run.choices().find(({ type }) => type === 'deliver' || type === 'disk' || type === 'timer');
      for (let choice = next(); choice !== undefined; choice = next()) run.take(choice);
      if (crashes) for (const name of ['crash:n', 'restart:n']) run.take({ name });
      const effects = run.branch.trace.steps.flatMap((step) => ('process' in step ? step.effects : []));
      const seen = effects.flatMap((effect) => (effect.type === 'output' ? [effect.output] : []));
      assert.equal(seen.join(' '), outcomes.at(-1), `seed ${seed}`);
    }
  }
});
