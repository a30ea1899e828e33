import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeLinks } from './describe-links.ts';
import { linksBetween, oneWay } from './faults.ts';

const NODES = ['s1', 's2', 's3', 'c1', 'c2'];

test('a partition is described by its groups, and the largest is the rest only if no node is left out', () => {
  assert.equal(describeLinks(linksBetween(['s1', 's2', 'c2'], ['s3', 'c1']), NODES), '{s3, c1} | the rest');
  assert.equal(describeLinks(linksBetween(['s1'], ['s2'], ['s3', 'c1', 'c2']), NODES), '{s1} | {s2} | the rest');
  assert.equal(describeLinks(linksBetween(['s1', 's2'], ['s3']), NODES), '{s3} | {s1, s2}');
  assert.equal(describeLinks(linksBetween(['*'], ['s3'])), '{s3} | the rest');
});

test('one-way links and irregular cuts are described completely', () => {
  assert.equal(describeLinks(oneWay({ from: NODES, to: ['c1'] }), NODES), 'the rest -> c1');
  assert.equal(describeLinks(oneWay({ from: ['s1', 's2'], to: ['c1'] }), NODES), '{s1, s2} -> c1');
  const links = [...linksBetween(['s1'], ['s2']), ...linksBetween(['s3'], ['c1']), ['c2', 's1'] as const];
  assert.equal(describeLinks(links, NODES), '{s1} | {s2}; {s3} | {c1}; c2 -> s1');
  assert.equal(describeLinks([]), 'no links');
});
