import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explore, traceOfRun } from '../../exports/check.ts';
import { address, Replay, type World } from '../../exports/kernel.ts';
import { Simulation } from '../../exports/sim.ts';
import { protocolOf } from '../../lab/scenarios/index.ts';
import * as mutex from '../../protocols/ricart-agrawala/index.ts';
import * as broken from '../../protocols/transport/mistake.ts';
import { openFound, openRecorded, startRun } from '../open.ts';
import type { Branches } from './branches.ts';
import type { Run } from './run.ts';
import { checkedSystem, simulatedSystem } from './system.ts';

const SUBJECT = 'transport/mistake';

function found(): Branches {
  const model = checkedSystem(broken).searchModel(new Replay(new Map()));
  const [violation] = explore(model).violations;
  assert.ok(violation?.type === 'invariant');
  const { run, property, reason } = violation;
  return openFound(traceOfRun(model, run, { subject: SUBJECT, reason: `'${property}': ${reason}` }), broken);
}

function simulated(): Branches {
  const protocol = protocolOf({ ...mutex, ...mutex.larger }, 'ricart-agrawala');
  const simulation = new Simulation({ seed: 3, nodes: protocol.nodes, record: true, subject: protocol.name });
  simulation.run({ steps: 100 });
  return openRecorded(
    simulation.trace,
    simulatedSystem(() => protocol),
  );
}

function namesOf(run: Run): readonly string[] {
  return run.choices().map(({ name }) => name);
}

test('each new choice forks a branch, and repeating a choice returns to its branch', () => {
  const run = startRun(SUBJECT, broken);
  const start = run.at;
  run.take({ name: 'deliver:client.1' });
  const [delivered] = run.branches;
  run.goTo(start);
  run.take({ name: 'lose:client.1' });
  assert.equal(run.branches.length, 2);
  assert.equal(
    run.titleOf(run.at),
    '{type: "call", from: 1000, sum: 37196} from client to bank is lost: the network loses it',
  );
  run.goTo(start);
  run.take({ name: 'deliver:client.1' });
  assert.equal(run.branch, delivered);
  assert.equal(run.at, start + 1);
  assert.equal(run.compare(run.branches[1] ?? run.branch).common, start);
  assert.throws(() => run.take({ name: 'lose:client.9' }), /lose:client.9 is not enabled/);
});

test('a counterexample opens at its violation and can be continued from any step', () => {
  const run = found();
  const [violation] = run.branch.violations;
  assert.deepEqual([violation?.property, violation?.at], ['asSent', run.at]);
  const isWrong = (at: number): boolean => run.moment(at).properties.some(({ reason }) => reason !== null);
  assert.deepEqual([isWrong(run.at - 1), isWrong(run.at)], [false, true]);
  run.goTo(run.at - 1);
  const lost = run.choices().find(({ text }) => text.includes('"data"') && text.endsWith('is lost'));
  assert.ok(lost !== undefined);
  run.take(lost);
  assert.deepEqual([run.branches.length, run.branch.violations.length], [2, 0]);
});

test('the same choices lead to the same moment, by their names alone', () => {
  const run = startRun(SUBJECT, broken);
  for (let step = 0; step < 12; step += 1) run.take({ name: namesOf(run)[(step * 7) % namesOf(run).length] ?? '' });
  const again = startRun(SUBJECT, broken);
  for (const { at, name } of run.branch.edits) {
    again.goTo(at);
    again.take({ name });
  }
  assert.deepEqual(again.branch.trace, run.branch.trace);
});

test('a simulated run can be continued manually, keeping its clock and in-flight messages', () => {
  const run = simulated();
  const { timeline } = run;
  run.goTo(25);
  const choice = run.choices().find(({ type }) => type === 'lose');
  assert.ok(choice !== undefined && choice.message !== null);
  assert.ok((timeline.messages.sentIn[choice.message] ?? 0) < 25);
  run.take(choice);
  run.runRandomly(100);
  const { steps } = run.branch.trace;
  assert.ok(steps.length > 30);
  assert.ok(steps.every(({ at }, index) => at >= (steps[index - 1]?.at ?? 0)));
  assert.deepEqual(run.branch.violations, []);
});

test('choosing the recorded next event does not fork a branch', () => {
  const run = simulated();
  for (let at = 10; at < 30; at += 1) {
    run.goTo(at);
    const next = run.branch.trace.steps[at];
    if (next === undefined || !('process' in next) || next.event.type !== 'message') continue;
    const message = run.timeline.messages.endedIn.indexOf(at);
    const choice = run.choices().find((each) => each.message === message && each.type === 'deliver');
    if (choice === undefined) continue; // an equal message is also in flight
    run.take(choice);
    assert.deepEqual([run.branches.length, run.at], [1, at + 1]);
  }
});

test('a random schedule from the same step is deterministic', () => {
  const runs = [startRun(SUBJECT, broken), startRun(SUBJECT, broken)];
  for (const run of runs) run.runRandomly(50);
  assert.deepEqual(runs[0]?.branch.trace, runs[1]?.branch.trace);
  assert.deepEqual(
    runs[0]?.choices().filter(({ type }) => type === 'deliver' || type === 'timer'),
    [],
  );
});

test('a property that reads a node is not evaluated before the node starts', () => {
  const isThere = (world: World): null => {
    assert.ok(world.process(address('bank')));
    return null;
  };
  const run = startRun(SUBJECT, { ...broken, spec: { invariants: { isThere } } });
  const names = (at: number): readonly string[] => run.moment(at).properties.map(({ name }) => name);
  assert.deepEqual([names(0), names(run.at)], [[], ['isThere']]);
});
