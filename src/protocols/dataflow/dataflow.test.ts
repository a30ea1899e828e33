import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Simulation } from '../../exports/sim.ts';
import { showsItself } from '../entry.suite.ts';
import { Driver, Worker } from './dataflow.ts';
import { cluster, type Make } from './index.ts';

showsItself('dataflow', {
  states: 2489,
  mistake: { violates: 'nothingIsMissing', steps: 8 },
  breaksUnder: null,
});

const make: Make = (...given) => new Worker(...given);

test('every line is counted, with fewer or more workers than lines', () => {
  for (const workers of ['a', 'ab', 'abcde']) {
    const nodes = new Map(Object.entries(cluster([...workers], ['to be', 'or not', 'to be'], 'often', make)));
    const simulation = new Simulation({ seed: 1, nodes });
    simulation.run({ untilMs: 1_000 });
    assert.deepEqual(simulation.all(Driver)[0]?.[1].result, ['be 2', 'to 2'], workers);
  }
});

test('a cluster needs a worker and a known dataset', () => {
  assert.throws(() => cluster([], [], 'counts', make), RangeError);
  assert.throws(() => cluster(['a'], [], 'sums', make), /dataset must be one of lines, words, counts, often/);
});
