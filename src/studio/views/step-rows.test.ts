import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address, type NodeId, type Trace, type TraceStep } from '../../exports/kernel.ts';
import { briefOf, filteredRows, foldedRows } from './step-rows.ts';
import { timelineOf } from './timeline.ts';

const header = { format: 'coterie-trace', version: 1, origin: 'sim', subject: 'made up' } as const;
const vote = { type: 'vote', round: 1 } as const;

function timer(node: NodeId): TraceStep {
  return { at: 0, process: address(node), event: { type: 'timer', timer: 'retry' }, choices: [], effects: [] };
}

const steps: Trace['steps'] = [
  { at: 0, node: 'a', type: 'boot' },
  { at: 0, node: 'b', type: 'boot' },
  { at: 0, node: 'c', type: 'boot' },
  timer('a'),
  timer('a'),
  timer('a'),
  {
    at: 1,
    process: address('a'),
    event: { type: 'timer', timer: 'retry' },
    choices: [],
    effects: [{ type: 'send', to: address('b'), message: vote, early: false }],
  },
  {
    at: 2,
    process: address('b'),
    event: { type: 'message', from: address('a'), message: vote },
    choices: [],
    effects: [],
  },
  { at: 3, node: 'a', type: 'crash' },
];
const run = {
  branch: { name: 'recorded', parent: null, from: 0, trace: { header, steps }, violations: [], edits: [] },
  timeline: timelineOf({ header, steps }),
  changes: (path: readonly string[]) =>
    path.join() === 'phase,Name' ? [{ at: 8, process: address('b'), value: 1 }] : [],
  titleOf: (at: number) => JSON.stringify(steps[at - 1]),
};

test('the start is one row, and so are steps of one node in which no message comes or goes', () => {
  const rows = foldedRows(run, new Set()).map(({ at, count }) => [at, count]);
  assert.deepEqual(rows, [
    [1, 3],
    [4, 3],
    [7, 1],
    [8, 1],
    [9, 1],
  ]);
  assert.equal(foldedRows(run, new Set([4])).length, 7);
});

test('steps are found by their node, by their kind, by what they changed, and by their title, all at once', () => {
  const found = (filter: string): readonly number[] => filteredRows(run, filter).map(({ at }) => at);
  assert.deepEqual(found('B'), [2, 8]);
  assert.deepEqual(found('a timer'), [4, 5, 6, 7]);
  assert.deepEqual(found('a ROUND'), [7]);
  assert.deepEqual(found('vote .phase.Name'), [8]);
  assert.deepEqual(found('nothing'), []);
});

test('a step in few words says who, what and from whom', () => {
  const briefs = [3, 7, 8].map((index) => briefOf(steps[index] as TraceStep)); // they are there
  assert.deepEqual(briefs, [
    { node: 'a', what: 'retry', from: null, contents: '' },
    { node: 'b', what: 'vote', from: 'a', contents: 'round: 1' },
    { node: 'a', what: 'crashes', from: null, contents: '' },
  ]);
});
