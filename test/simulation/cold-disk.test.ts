import assert from 'node:assert/strict';
import { test } from 'node:test';
import { replayTrace } from '../../src/exports/kernel.ts';
import { nodesInTrace } from '../../src/lab/scenarios/index.ts';
import { storeProtocol, storeTrial } from '../../src/store/verification/scenarios/system.ts';
import { assertHoldsWithColdDisk, withColdDisk } from './cold-disk.ts';
import { scenarioOf } from './shipped.ts';

const PAUSES = {
  everything: ['background sweep', 'sweep of a command'],
  shards: ['background sweep', 'purge', 'sweep of a command'],
};

for (const [name, expected] of Object.entries(PAUSES))
  test(`replicas that yield for the disk at different points have the same rows and lose nothing, in ${name}`, () => {
    const pauses = assertHoldsWithColdDisk(name, [1, 2, 3, 4]);
    assert.deepEqual([...pauses].sort(), expected);
  });

test('replaying a trace reproduces the points at which steps waited for the disk', () => {
  const trial = storeTrial({ ...scenarioOf('shards'), swarm: null, durationMs: 1_500, healsWithinMs: 10_000 });
  const plan = withColdDisk(trial.plan(1), 1);
  const { trace } = trial.run(plan, { record: true });
  assert(trace !== null);
  assert.ok(trace.steps.some((step) => 'choices' in step && step.choices.some((choice) => choice < 0)));
  const nodes = nodesInTrace(storeProtocol(plan.system));
  assert.equal(replayTrace(trace, nodes).type, 'same');
  const steps = trace.steps.map((step) =>
    'choices' in step ? { ...step, choices: step.choices.filter((choice) => choice >= 0) } : step,
  );
  assert.notEqual(replayTrace({ ...trace, steps }, nodes).type, 'same');
});

test('log replay at start-up does not yield when it waits for the disk', () => {
  const trial = storeTrial({ ...scenarioOf('everything'), durationMs: 5_000 });
  let restarts = 0;
  for (const seed of [2, 5, 8]) {
    const { trace, failure } = trial.run(withColdDisk(trial.plan(seed), seed), { record: true });
    assert(trace !== null && failure === null);
    const starts = trace.steps.flatMap((step) => ('choices' in step && step.event.type === 'start' ? step : []));
    restarts += starts.length - new Set(starts.map((step) => step.process)).size;
    assert.ok(starts.every(({ choices }) => choices.every((choice) => choice >= 0)));
  }
  assert.ok(restarts > 0);
});
