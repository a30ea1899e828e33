import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address, Process } from '../../exports/kernel.ts';
import { cluster, keyValueService } from '../../exports/protocols/primary-backup.ts';
import { Simulation } from '../../exports/sim.ts';
import { checked, showsItself } from '../entry.suite.ts';

showsItself('primary-backup', {
  states: 'many',
  mistake: { violates: 'nothingIsLost', steps: 3 },
  breaksUnder: null,
});

test('executing a retry twice violates linearizability within the default bounds', async () => {
  const [violation] = (await checked('primary-backup/retry-twice')).violations;
  assert.equal(violation.property, 'linearizable');
});

test('a cluster needs a primary and a backup', () => {
  assert.throws(() => keyValueService(['a'], { operations: {} }), /RangeError: .* at least 2: got 1/);
});

test('the deprecated cluster() still drives a counter server that its caller supplies', () => {
  class Counter extends Process {
    latest = 0;

    onStart() {
      this.send(address('views'), { type: 'ping', life: 1, view: 0 });
    }

    onMessage(from, { type, number }) {
      if (type !== 'add') return;
      this.latest = number;
      this.send(from, { type: 'added', number });
    }
  }
  const nodes = new Map(Object.entries(cluster(['a'], { ann: 3 }, () => new Counter())));
  const simulation = new Simulation({ seed: 1, nodes });
  simulation.run({ untilMs: 2_000 });
  assert.equal(simulation.all(Counter)[0][1].latest, 3);
});
