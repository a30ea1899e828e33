import assert from 'node:assert/strict';
import { test } from 'node:test';
import { candidates, chosenBy } from './rules.fixture.ts';
import {
  keepGroupOrder,
  keepPriorityOrder,
  leaveToOthers,
  limitBytes,
  RefusedJobs,
  respectDedications,
  skipRunning,
} from './rules.ts';

const PLAIN = { a: {}, b: {}, c: {} };
const RUNS_A = skipRunning(new Map([['a', null]]));
const isNotA = ({ id }) => id !== 'a';

test('the first jobs fill the free slots, except those that are still running', () => {
  assert.equal(chosenBy([], PLAIN, 2), 'ab');
  assert.equal(chosenBy([RUNS_A], PLAIN, 2), 'bc');
});

test('a skipped job holds up its group only if it has never started', () => {
  const jobs = (attempts) => ({ a: { group: 'g', attempts }, b: { group: 'g' }, c: { group: 'h' } });
  assert.equal(chosenBy([keepGroupOrder(), RUNS_A], jobs(0)), 'c');
  assert.equal(chosenBy([keepGroupOrder(), RUNS_A], jobs(1)), 'bc');
});

test("another worker's urgent job holds up the less urgent ones that arrived after it", () => {
  const jobs = { a: { priority: 1 }, b: { priority: 1 }, c: {}, d: {} };
  assert.equal(chosenBy([keepPriorityOrder(isNotA, (key) => key === 'c'), leaveToOthers(isNotA, false)], jobs), 'bc');
});

test('an urgent job that this worker cannot run holds up nothing', () => {
  const rule = keepPriorityOrder(() => true, assert.fail);
  assert.equal(chosenBy([rule, RUNS_A], { a: { priority: 1 }, b: {} }), 'b');
});

test("another worker's job is skipped, and ends the choice under a rate limit", () => {
  assert.equal(chosenBy([leaveToOthers(isNotA, false)], PLAIN), 'bc');
  assert.equal(chosenBy([leaveToOthers(isNotA, true)], PLAIN), '');
});

test('the worker that takes the first job of a group may take the next', () => {
  const jobs = { a: { group: 'g' }, b: { group: 'h' }, c: { group: 'g' } };
  assert.equal(chosenBy([leaveToOthers(({ id }) => id === 'a', false)], jobs), 'ac');
});

test('a dedicated worker takes only its own job and those without a worker', () => {
  assert.equal(chosenBy([respectDedications('a', ['a', 'b'])], PLAIN), 'ac');
  assert.equal(chosenBy([respectDedications('a', ['a', ''])], PLAIN), 'a');
  assert.equal(chosenBy([respectDedications('', ['a', ''])], PLAIN), 'abc');
});

test('a refused job is skipped for a minute', () => {
  let nowMs = 0;
  const refused = new RefusedJobs({ now: () => nowMs });
  refused.add(candidates(PLAIN)[0]);
  assert.equal(chosenBy([refused.skipRule()], PLAIN), 'bc');
  nowMs = 60_000;
  assert.equal(chosenBy([refused.skipRule()], PLAIN), 'abc');
});

test('a claim is bounded in bytes, but its first job always fits', () => {
  const jobs = { a: { bodyBytes: 400 }, b: { bodyBytes: 400 }, c: { bodyBytes: 400 }, d: {} };
  assert.equal(chosenBy([limitBytes(1_000)], jobs), 'ab');
  assert.equal(chosenBy([limitBytes(1)], jobs), 'a');
});
