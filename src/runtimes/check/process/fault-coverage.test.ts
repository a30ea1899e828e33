import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Process } from '../../../kernel/process.ts';
import { describeResult } from '../describe.ts';
import { explore } from '../explore.ts';
import { processModel } from './process-model.ts';

class Sender extends Process {
  onStart() {
    this.send('b', { type: 'ping', checksum: 1 });
  }

  onMessage() {}
}

class Receiver extends Process {
  count = 0;

  onMessage(_from, { checksum }) {
    if (checksum === 1) this.count += 1;
  }
}

const nodes = new Map([
  ['a', () => new Sender()],
  ['b', () => new Receiver()],
]);

/** Returns the faults that a search has tried, and what its verdict says that it has left out. */
function faultsOf(system, options) {
  const model = processModel({ nodes, ...system });
  const result = explore(model, options);
  return [result.scope.faultsTried, /^Asked for, but not tried: (.*?)\./.exec(describeResult(model, result))?.[1]];
}

test('a complete search covers its whole budgets, with and without the reduction', () => {
  const budgets = { crashes: 1, drops: 9, duplicates: 1, partitions: 1, corruptions: 9 };
  for (const reduce of [true, false]) assert.deepEqual(faultsOf({ budgets, reduce }), [budgets, undefined]);
});

test('a fault that leads only to pruned states is not tried, in any kind of search', () => {
  const system = { budgets: { crashes: 1, duplicates: 1 }, prune: (world) => [...world.processes()].length < 2 };
  for (const search of ['bfs', 'dfs', { type: 'walk', walks: 50, seed: 1 }])
    assert.deepEqual(faultsOf(system, { search }), [{ duplicates: 1 }, 'crashes']);
});

test('a limit lowers the number of faults that were tried', () => {
  assert.deepEqual(faultsOf({ budgets: { crashes: 3 } }, { limits: { depth: 1 } }), [
    { crashes: 1 },
    'more than 1 crash',
  ]);
});

test('a system without messages has no faults of messages', () => {
  const system = {
    nodes: new Map([['b', () => new Receiver()]]),
    budgets: { drops: 1, duplicates: 1, corruptions: 1 },
  };
  assert.deepEqual(faultsOf(system), [{}, 'drops, duplicates, corruptions']);
});

test('the faults of a counterexample were tried, even if such runs are otherwise pruned', () => {
  const isRepeated = (world) => world.process('b').count > 1;
  const system = { budgets: { duplicates: 1 }, invariants: { once: (world) => (isRepeated(world) ? 'twice' : null) } };
  assert.deepEqual(faultsOf({ ...system, prunedFaults: ['duplicates'] }), [{ duplicates: 1 }, undefined]);

  const isDown = (world) => world.process('b') === undefined;
  const invariants = { isUp: (world) => (isDown(world) ? 'down' : null) };
  const crashing = { budgets: { crashes: 1 }, crashing: ['b'], invariants, prune: isDown };
  assert.deepEqual(faultsOf(crashing), [{ crashes: 1 }, undefined]);
});
