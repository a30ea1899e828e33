import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as philosophers from '../../protocols/dining-philosophers/mistake.ts';
import * as heartbeat from '../../protocols/heartbeat/mistake.ts';
import { openFound, startRun } from '../open.ts';
import type { Choice, Run } from '../runs/run.ts';
import { findCounterexample, successAt, withoutLastSteps } from './lesson.ts';

function success(run: Run): string | null {
  return successAt({ at: run.at, branch: run.branch, moment: run.moment(), choices: run.choices() });
}

test('letting every philosopher take a fork reproduces the deadlock', () => {
  const run = startRun('dining-philosophers/mistake', philosophers);
  assert.equal(success(run), null);
  const rankOf = ({ text }: Choice): number => (text.includes('"take"') ? 0 : 1);
  const messages = (): readonly Choice[] => {
    return run
      .choices()
      .filter(({ type }) => type === 'deliver')
      .sort((a, b) => rankOf(a) - rankOf(b));
  };
  for (let [next] = messages(); next !== undefined; [next] = messages()) run.take(next);
  assert.equal(success(run), 'You reproduced the bug.');
});

test('a liveness cycle counts as seen at its end, and is withheld before the answer', () => {
  const whole = findCounterexample('heartbeat/mistake', heartbeat);
  const run = openFound(whole, heartbeat);
  assert.match(success(run) ?? '', /^You have seen the violation/);
  run.goTo(run.at - 1);
  assert.equal(success(run), null);
  const held = openFound(withoutLastSteps(whole, heartbeat.lesson.stepsLeft), heartbeat);
  assert.equal(held.at, whole.steps.length - heartbeat.lesson.stepsLeft);
  assert.equal(success(held), null);
});
