import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadTrial } from '../../cli/modules/trials.ts';
import { violatedWith } from '../assumptions.suite.ts';
import { showsItself } from '../entry.suite.ts';
import { steadySimulation } from '../steady-simulation.fixture.ts';
import { Site } from './commit-wait.ts';
import { larger, pair, spec } from './index.ts';

showsItself('commit-wait', {
  states: 37,
  mistake: { violates: 'laterIsGreater', steps: 3 },
  breaksUnder: null,
});

test('a clock error beyond the uncertainty bound breaks external consistency', async () => {
  const nodes = pair((aheadMs, next) => new Site(2 * aheadMs, next));
  assert.equal(await violatedWith('commit-wait', { nodes }), 'laterIsGreater');
});

test('commits at round trips that are much longer than the retransmission timeout', () => {
  const simulation = steadySimulation(larger.nodes, 250, { spec: { invariants: spec.invariants } });
  assert.equal(simulation.run({ steps: 100_000 }), 'idle');
  assert.ok(spec.eventually.allDone(simulation));
});

test('the simulated mistake fails only by its timestamps', async () => {
  const trial = await loadTrial('commit-wait/mistake', []);
  const seeds = Array.from({ length: 10 }, (_, index) => index + 1);
  const reasons = seeds.flatMap((seed) => trial.run(trial.plan(seed), { record: true }).trace.header.reason ?? []);
  assert.deepEqual([...new Set(reasons.map((reason) => reason.split(':')[0]))], ['laterIsGreater']);
});
