import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Simulation } from '../../exports/sim.ts';
import { checked, showsItself } from '../entry.suite.ts';
import { execute } from '../key-value.ts';
import { mixedWorkload } from '../key-value-clients.ts';
import { violatedInSim } from '../simulated.fixture.ts';
import { faults, keyValueService, larger, servers, spec } from './index.ts';
import { Server } from './raft.ts';

showsItself('raft', {
  states: 'many',
  mistake: { violates: 'onlyCompleteLogsCanWin', steps: 14 },
  breaksUnder: null,
});

for (const [variant, property] of [
  ['double-vote', 'electionSafety'],
  ['old-log', 'leaderCompleteness'],
]) {
  test(`raft/${variant} violates ${property} within the default bounds`, async () => {
    const [violation] = (await checked(`raft/${variant}`)).violations;
    assert.equal(violation.property, property);
  });
}

for (const variant of ['mistake', 'double-vote', 'old-log']) {
  test(`with correct servers, the simulation of raft/${variant} holds`, async () => {
    const { spec } = await import(`./${variant}.ts`);
    assert.equal(violatedInSim({ nodes: servers((others) => new Server(others)), spec, faults }, 1), null);
  });
}

/** Runs the default simulation with another class of server. */
function violatedBy(Variant) {
  const { clients, ...rest } = larger.nodes;
  const nodes = keyValueService(Object.keys(rest), clients().workload, (others) => new Variant(others, 2));
  return violatedInSim({ ...larger, nodes, spec, faults });
}

test('the default simulation catches a server that votes for any log as long as its own', () => {
  class ComparesLengths extends Server {
    isUpToDate(request) {
      return super.isUpToDate(request) || request.lastLogIndex >= this.log.length;
    }
  }
  assert.equal(violatedBy(ComparesLengths), 'electionRestriction');
});

test('the default simulation catches a leader that answers reads from its own state', () => {
  class ReadsLocally extends Server {
    onMessage(from, message) {
      if (this.role === 'leader' && message.operation?.type === 'get') this.send(from, execute(this.state, message)[1]);
      else super.onMessage(from, message);
    }
  }
  assert.equal(violatedBy(ReadsLocally), 'linearizable');
});

for (const size of [1, 2, 4, 5, 7]) {
  test(`without faults, a cluster of ${size} serves its clients and keeps its leader`, () => {
    const names = Array.from({ length: size }, (_, index) => `s${index}`);
    const nodes = new Map(Object.entries(keyValueService(names, mixedWorkload(['ann', 'bob'], 8, 0))));
    const simulation = new Simulation({ seed: 1, nodes, spec: { invariants: spec.invariants, steps: spec.steps } });
    const leaders = () =>
      simulation.all(Server).flatMap(([at, { role, currentTerm }]) => (role === 'leader' ? [[at, currentTerm]] : []));
    simulation.run({ untilMs: 3_000 });
    const elected = leaders();
    assert.equal(elected.length, 1);
    simulation.run({ untilMs: 15_000 });
    assert.deepEqual(leaders(), elected);
    assert.ok(spec.eventually.allServersCatchUp(simulation));
  });
}

test('a cluster needs at least one server, and distinct names', () => {
  for (const names of [[], ['a', 'a'], ['a', 'clients']]) {
    assert.throws(() => keyValueService(names, { operations: {} }), RangeError);
  }
});
