import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadTrial } from '../../cli/modules/trials.ts';
import { finish } from '../../lab/scenarios/trial.ts';
import { tracedSeed } from './simulate.ts';

test('a simulation reports rising progress, which does not change its run', async () => {
  const trial = await loadTrial('bully', []);
  const fractions = [];
  const trace = finish(tracedSeed(trial, 1, { onProgress: (_, fraction) => fractions.push(fraction) }));
  assert.equal(fractions.pop(), null);
  assert.ok(fractions.length > 1 && fractions.length < 100);
  assert.ok(fractions.every((fraction, index) => fraction > (fractions[index - 1] ?? 0) && fraction < 1));
  assert.deepEqual(trace, finish(tracedSeed(trial, 1)));
});
