import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ABSENT, pairsOf, partAt } from './state-parts.ts';

const state = { votes: new Map([['b', { round: 2 }]]), log: ['x'], seen: new Set([7]), leader: null };

test('a part is found by its path through fields, lists, maps and sets', () => {
  assert.equal(partAt(state, ['votes', 'b', 'round']), 2);
  assert.equal(partAt(state, ['log', '0']), 'x');
  assert.equal(partAt(state, ['seen', '7']), true);
  assert.equal(partAt(state, ['leader']), null);
  assert.equal(partAt(state, ['votes', 'c', 'round']), ABSENT);
});

test('parts stand beside what they were, and those that are gone come last', () => {
  const after = new Map([
    ['b', 2],
    ['c', 3],
  ]);
  assert.deepEqual(pairsOf(new Map(Object.entries({ a: 1, b: 1 })), after), [
    { part: 'b', was: 1, now: 2 },
    { part: 'c', was: ABSENT, now: 3 },
    { part: 'a', was: 1, now: ABSENT },
  ]);
});
