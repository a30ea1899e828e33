import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Process } from '../../exports/kernel.ts';
import { LastingFaults } from './lasting-faults.ts';
import { Simulation } from './simulation.ts';

class Idle extends Process<{ type: 'note' }> {
  received = 0;

  override onMessage(): void {
    this.received += 1;
  }
}

test('a lasting fault outlives its duration, and is healed node by node', () => {
  const paused = new Idle();
  const nodes = new Map([...'abc'].map((node) => [node, () => (node === 'c' ? paused : new Idle())]));
  const simulation = new Simulation({ seed: 1, nodes });
  const faults = new LastingFaults(simulation);
  faults.schedule({ type: 'crash', atMs: 1, forMs: 1, nodes: ['a', 'b'] });
  faults.schedule({ type: 'pause', atMs: 1, forMs: 1, nodes: ['c'] });
  simulation.at(5, () => simulation.deliver('c', '', { type: 'note' }));
  simulation.run({ untilMs: 1_000 });
  const state = () => [simulation.isUp('a'), simulation.isUp('b'), paused.received];
  assert.deepEqual(state(), [false, false, 0]);
  faults.heal(({ nodes }) => nodes.includes('a'));
  assert.deepEqual(state(), [true, false, 0]);
  faults.heal();
  assert.deepEqual(state(), [true, true, 1]);
});
