import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explore, processModel } from '../../exports/check.ts';
import { Process } from '../../exports/kernel.ts';
import { chain, check, spec } from '../../exports/protocols/chain-replication.ts';
import { Simulation } from '../../exports/sim.ts';
import { showsItself } from '../entry.suite.ts';

showsItself('chain-replication', {
  states: 'many',
  mistake: { violates: 'linearizable', steps: 7 },
  breaksUnder: null,
});

const mapOf = (nodes) => new Map(Object.entries(nodes));

test('a tail that the master removes although it is running serves a stale read', () => {
  const nodes = mapOf(chain(['head', 'tail'], [1, 2]));
  const options = { ...check, nodes, timely: false, crashing: [], budgets: { timers: 2 } };
  const model = processModel({ ...options, invariants: { linearizable: spec.invariants.linearizable } });
  assert.equal(explore(model).violations[0].property, 'linearizable');
});

for (const size of [1, 2, 6]) {
  test(`a chain of ${size} serves its clients`, () => {
    const names = Array.from({ length: size }, (_, index) => `s${index}`);
    const nodes = mapOf(chain(names, [5, 5]));
    const simulation = new Simulation({ seed: 1, nodes, spec: { invariants: spec.invariants } });
    simulation.run({ untilMs: 3_000 });
    assert.ok(spec.eventually.chainIsRestored(simulation));
  });
}

test('a chain needs a server', () => {
  assert.throws(() => chain([], [1, 1]), /RangeError: .* at least 1: got 0/);
});

test('a reader that the caller supplies still queries a version number', () => {
  class Reader extends Process {
    version = null;

    constructor(replicas) {
      super();
      this.tail = replicas.at(-1);
    }

    onStart() {
      this.setTimer('read', 1_000);
    }

    onTimer() {
      this.send(this.tail, { type: 'query' });
    }

    onMessage(_from, { version }) {
      this.version = version;
    }
  }
  const nodes = mapOf(chain(['head', 'tail'], [3, 1], (replicas) => new Reader(replicas)));
  const simulation = new Simulation({ seed: 1, nodes });
  simulation.run({ untilMs: 2_000 });
  assert.equal(simulation.all(Reader)[0][1].version, 3);
});
