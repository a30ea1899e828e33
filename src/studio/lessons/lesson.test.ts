import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as heartbeat from '../../protocols/heartbeat/mistake.ts';
import { openFound } from '../open.ts';
import { findCounterexample, withoutLastSteps } from './lesson.ts';

test('the end of a liveness cycle is withheld before the answer', () => {
  const whole = findCounterexample('heartbeat/mistake', heartbeat);
  const held = openFound(withoutLastSteps(whole, heartbeat.lesson.stepsLeft), heartbeat);
  assert.equal(held.at, whole.steps.length - heartbeat.lesson.stepsLeft);
  assert.deepEqual(held.branch.violations, []);
});
