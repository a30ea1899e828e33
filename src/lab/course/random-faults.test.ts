import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../exports/kernel.ts';
import { randomFaults } from './random-faults.ts';

const nodes = ['a', 'b', 'c'];
const draw = (changes) =>
  randomFaults({ random: new Random(1) }, { nodes, kinds: ['crash'], durationMs: 10_000, meanGapMs: 100, ...changes });

test('random faults are reproducible, have the given kinds, and end within the duration', () => {
  const options = { kinds: ['crash', 'pause', 'partition', 'hold'], meanLengthMs: 3_000 };
  const faults = draw(options);
  assert.deepEqual(faults, draw(options));
  assert.deepEqual(new Set(faults.map(({ type }) => type)), new Set(options.kinds));
  for (const { atMs, forMs } of faults) assert(atMs >= 0 && forMs > 0 && atMs + forMs <= 10_000);
});

test('a partition cuts both directions between two groups, and a one-way cut only one', () => {
  const shapes = (kind) => new Set(draw({ kinds: [kind] }).map(({ links }) => links.length));
  assert.deepEqual([shapes('partition'), shapes('one-way')], [new Set([4]), new Set([2])]);
});

test('options that allow no schedule are rejected', () => {
  assert.throws(() => draw({ meanGapMs: 0 }), /meanGapMs must be positive \(got 0\)/);
  assert.throws(() => draw({ kinds: [] }), /at least one kind/);
  assert.throws(() => draw({ kinds: ['flood'] }), /unknown kind 'flood'/);
  assert.throws(() => draw({ kinds: ['partition'], nodes: ['a'] }), /2 or more nodes \(got 1\)/);
});
