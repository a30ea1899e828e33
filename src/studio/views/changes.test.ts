import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Process } from '../../exports/kernel.ts';
import { Simulation } from '../../exports/sim.ts';
import { changesOf } from './changes.ts';

class Clock extends Process<never, 'tick'> {
  time = { ticks: 0 };
  name = 'clock';

  override onStart(): void {
    this.setTimer('tick', 10);
  }

  override onMessage(): void {}

  override onTimer(): void {
    this.time.ticks += 1;
    if (this.time.ticks === 2) this.name = 'old clock';
    this.setTimer('tick', 10);
  }
}

test('a part of the state is followed through a run, by the moments at which it changes', () => {
  const nodes = new Map([['a', () => new Clock()]]);
  const simulation = new Simulation({ seed: 1, record: true, nodes });
  simulation.run({ untilMs: 35 });
  const follow = (...path: readonly string[]): unknown => {
    return changesOf(simulation.trace, nodes, path).map(({ at, process, value }) => [at, process, value]);
  };
  assert.deepEqual(follow('time', 'ticks'), [
    [2, 'a', 0],
    [3, 'a', 1],
    [4, 'a', 2],
    [5, 'a', 3],
  ]);
  assert.deepEqual(follow('name'), [
    [2, 'a', '"clock"'],
    [4, 'a', '"old clock"'],
  ]);
  assert.deepEqual(follow('nothing'), []);
});
