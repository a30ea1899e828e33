import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Process } from '../../kernel/process.ts';
import { formatTrace, parseTrace } from '../../kernel/traces/trace.ts';
import { finish } from '../../lab/scenarios/trial.ts';
import * as philosophers from '../../protocols/dining-philosophers/mistake.ts';
import { searchFrom } from '../analysis/search.ts';
import { findCounterexample } from '../lessons/lesson.ts';
import { openFound, startRun } from '../open.ts';

const SUBJECT = 'dining-philosophers/mistake';

test('a deadlock is a violation from its last step on', () => {
  const run = startRun(SUBJECT, philosophers);
  finish(searchFrom(run));
  const reason = 'the run can end at step 9 without reaching it';
  assert.deepEqual(run.branch.violations, [{ at: run.at, property: 'allHaveEaten', reason }]);
  const reasonAt = (at) => run.moment(at).properties.find(({ name }) => name === 'allHaveEaten').reason;
  assert.deepEqual([reasonAt(run.at - 1), reasonAt(run.at)], [null, reason]);
});

class Clock extends Process {
  isTick = false;
  onStart() {
    this.setTimer('tick', 1);
  }
  onMessage() {}
  onTimer() {
    this.isTick = !this.isTick;
    this.setTimer('tick', 1);
  }
}

test('a loop is a violation only once every node has had its turn in it', () => {
  const nodes = { a: () => new Clock(), b: () => new Clock() };
  const run = startRun('clocks', { nodes, spec: { eventually: { never: () => false } } });
  for (const node of 'aaaab') run.take({ name: `timer:${node}:tick` });
  assert.deepEqual(run.branch.violations, []);
  run.take({ name: 'timer:b:tick' });
  assert.match(run.branch.violations[0].reason, /^the run can loop from step 6 back to step 0 forever/);
});

test('a liveness property that has held once is violated neither later nor in a later search', () => {
  const nobodyHasAFork = (world) => [...world.processes()].every(([, { holder = null }]) => holder === null);
  const run = startRun(SUBJECT, { ...philosophers, spec: { eventually: { nobodyHasAFork } } });
  for (const number of [1, 2, 3]) run.take({ name: `deliver:philosopher${number}.1` });
  assert.equal(run.moment().properties.find(({ name }) => name === 'nobodyHasAFork').holds, false);
  assert.equal(finish(searchFrom(run)).type, 'nothing');
  run.runRandomly(20);
  assert.deepEqual(run.branch.violations, []);
});

test('a trace that coterie check saved has its violation of liveness', () => {
  const { header, steps } = findCounterexample(SUBJECT, philosophers);
  const reason = "'allHaveEaten' may never hold: the last 0 steps can repeat forever";
  const run = openFound(parseTrace(formatTrace({ header: { ...header, reason }, steps })), philosophers);
  assert.equal(run.branch.violations[0]?.property, 'allHaveEaten');
});
