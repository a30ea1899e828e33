import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explore, processModel, traceOfRun } from '../../exports/check.ts';
import { formatTrace, parseTrace } from '../../exports/kernel.ts';
import { Simulation } from '../../exports/sim.ts';
import * as trusting from '../../lab/scenarios/checksum.fixture.ts';
import { protocolOf } from '../../lab/scenarios/protocol.ts';
import { openFound, openRecorded } from '../open.ts';
import { MessageEnd } from '../views/timeline.ts';
import { simulatedSystem } from './system.ts';

test("the checker's counterexample with a corruption opens, and the other corruptions can be chosen", () => {
  const model = processModel({ nodes: trusting.nodes, ...trusting.spec, budgets: { timers: 0, corruptions: 1 } });
  const [violation] = explore(model).violations;
  assert.ok(violation !== undefined && 'run' in violation);
  const run = openFound(parseTrace(formatTrace(traceOfRun(model, violation.run, { subject: 'pay' }))), trusting);
  const { count, messages } = run.timeline;
  assert.match(run.titleOf(count - 1), /is corrupted: the network changes amount from 40 to 41$/);
  assert.deepEqual([messages.end[0], messages.endedIn[0]], [MessageEnd.arrived, count - 1]);
  run.goTo(count - 2);
  const corruptions = run.choices().filter(({ type, name }) => type === 'corrupt' && !name.endsWith('+twice'));
  assert.deepEqual(
    corruptions.map(({ name }) => name),
    [1, 2, 3, 4].map((variant) => `corrupt:ann.1:${variant}`),
  );
  run.take({ name: 'corrupt:ann.1:2' });
  assert.equal(run.branch.violations[0]?.reason, 'the bank received 39');
});

test('a branch from a simulated run delivers a message as the network has corrupted it', () => {
  const aimedFaults = [{ type: 'corrupt', message: { nth: 1 }, variant: 0 }] as const;
  const simulation = new Simulation({ seed: 1, nodes: trusting.nodes, aimedFaults, record: true });
  simulation.run();
  const { trace } = simulation;
  const run = openRecorded(
    trace,
    simulatedSystem(() => protocolOf({ ...trusting }, 'pay')),
  );
  run.goTo(trace.steps.findIndex((step) => 'process' in step && step.event.type === 'message'));
  const choices = run.choices();
  assert.match(choices.find(({ name }) => name === 'deliver:ann.1')?.text ?? '', /amount: 41/);
  assert.ok(
    choices.every(({ type }) => type !== 'corrupt'),
    'the protocol has not asked for corruptions',
  );
});
