import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { withoutTypes } from '../../cli/modules/import-module.ts';
import { Replay } from '../../exports/kernel.ts';
import { Scene } from '../../studio/runs/player.ts';
import { parseSource } from '../../studio/source/file.ts';
import { sourceOfStep } from '../../studio/source/handler.ts';
import { violatedWith } from '../assumptions.suite.ts';
import { showsItself } from '../entry.suite.ts';
import { violatedInSim } from '../simulated.fixture.ts';
import { steadySimulation } from '../steady-simulation.fixture.ts';
import { Client } from './client.ts';
import { database, faults, spec } from './index.ts';
import { busy, phoneCall, read, TWO_WRITES, write } from './layouts.ts';
import { onCheckedNodes, onOneNode, onSeparateNodes } from './nodes.ts';
import { Server } from './server.ts';

showsItself('commit-wait-reads', {
  states: 1_663,
  mistake: { violates: 'readsSeeAcknowledgedWrites', steps: 7 },
  breaksUnder: { fault: 'clocks', violates: 'readsSeeAcknowledgedWrites' },
});

/** Runs without faults until all is done, and returns the calls of each client. */
function callsOf(nodes, delayMs, options = { spec: { steps: spec.steps } }) {
  const simulation = steadySimulation(nodes, delayMs, options);
  assert.equal(simulation.run({ steps: 100_000 }), 'idle');
  assert.ok(spec.eventually.everyRequestIsAnswered(simulation));
  return Object.fromEntries(simulation.all(Client).map(([name, { calls }]) => [name, calls]));
}

const diskOf = (ms) => ({ sync: { minMs: ms, meanMs: ms, maxMs: ms } });

test('a write waits for 2ε, whatever the error of the clock (section 4.2.1 of the paper)', () => {
  for (const uncertaintyMs of [1, 4, 7, 500]) {
    for (const aheadMs of [-uncertaintyMs, 0, uncertaintyMs]) {
      const layout = {
        servers: { a: { keys: ['x'], aheadMs } },
        clients: { ann: { operations: [write('x', '1')] } },
        uncertaintyMs,
      };
      const [{ startedMs, answeredMs, timestamp }] = callsOf(database(layout), 0, { disk: diskOf(0) }).ann;
      const waitMs = answeredMs - startedMs;
      assert.ok(
        2 * uncertaintyMs <= waitMs && waitMs < 2 * uncertaintyMs + 1.1,
        `${waitMs} ms for ε = ${uncertaintyMs}`,
      );
      assert.ok(startedMs <= timestamp + 1e-9 && timestamp < answeredMs, 'the timestamp lies within the call');
    }
  }
});

for (const roundTripMs of [60, 500, 2_000]) {
  test(`three clients are answered at round trips of ${roundTripMs} ms`, () => {
    assert.deepEqual(
      Object.values(callsOf(database(busy(3)), roundTripMs / 2)).map(({ length }) => length),
      [8, 8, 8],
    );
  });
}

test('without the wait, a read sees the second of two writes and not the first', async () => {
  class NeverWaits extends Server {
    commitWaitMs() {
      return 0;
    }
  }
  const seesOnlyTheSecond = (world) => {
    const [call] = world.process('earth/bob').calls;
    return call?.values.get('y') === '2' && call.values.get('x') === null ? 'y without x' : null;
  };
  const changes = { steps: {}, invariants: { seesOnlyTheSecond } };
  assert.equal(await violatedWith('commit-wait-reads', { ...changes, nodes: onOneNode(TWO_WRITES) }), null);
  const nodes = onOneNode(TWO_WRITES, NeverWaits);
  assert.equal(await violatedWith('commit-wait-reads', { ...changes, nodes }), 'seesOnlyTheSecond');
  const { externallyConsistent } = spec.steps;
  assert.equal(
    await violatedWith('commit-wait-reads', { nodes, steps: { externallyConsistent } }),
    'externallyConsistent',
  );
});

test('a clock error beyond the uncertainty bound breaks external consistency', async () => {
  const nodes = onOneNode({ ...phoneCall(2), uncertaintyMs: 3 });
  assert.equal(await violatedWith('commit-wait-reads', { nodes }), 'readsSeeAcknowledgedWrites');
});

test('a server that ignores one client is caught', () => {
  class IgnoresBob extends Server {
    onMessage(from, request) {
      if (from !== 'bob') super.onMessage(from, request);
    }
  }
  const nodes = onSeparateNodes(busy(2), IgnoresBob);
  assert.equal(violatedInSim({ nodes, spec, faults }, 1), 'everyRequestIsAnswered');
});

test("the studio shows the protocol's handler, and not the wrapper for the checker", () => {
  const files = ['absolute-time.ts', 'client.ts', 'server.ts'].map((name) => {
    const text = readFileSync(new URL(name, import.meta.url), 'utf8');
    return parseSource(name, text, withoutTypes(text));
  });
  const scene = new Scene(new Replay(new Map(Object.entries(onCheckedNodes(phoneCall(2))))));
  for (const node of ['a', 'bob']) scene.take({ at: 0, node, type: 'boot' });
  const handlerOf = (process, message) => {
    const event = { type: 'message', from: 'ann', message: { ...message, id: 0, sentMs: 1 } };
    const { file, label } = sourceOfStep(files, scene, { at: 1, process, event, choices: [], effects: [] }).handler;
    return `${file.name}: ${label}`;
  };
  assert.equal(handlerOf('a', write('x', '1')), 'server.ts: Server.onWrite');
  assert.equal(handlerOf('a', { type: 'read', key: 'x', timestamp: 1 }), 'server.ts: Server.onRead');
  assert.equal(handlerOf('bob', { type: 'go ahead' }), 'client.ts: Client.onMessage');
});

test('rejects an invalid layout', () => {
  const servers = { a: { keys: ['x'] } };
  const withOperation = (operation) => ({ servers, clients: { ann: { operations: [operation] } } });
  const notifying = (client) => ({ operations: [{ type: 'notify', client }] });
  for (const [layout, message] of [
    [withOperation(read('y')), /exactly one server must hold the key 'y'/],
    [withOperation(read()), /at least one key/],
    [withOperation({ type: 'notify', client: 'bob' }), /got 'bob'/],
    [withOperation({ type: 'get', key: 'x' }), /'write', 'read' or 'notify': got 'get'/],
    [withOperation({ type: 'notify', client: 'ann' }), /ann would never start/],
    [
      { servers, clients: { ann: notifying('bob'), bob: notifying('ann'), cid: { operations: [] } } },
      /ann and bob would never start/,
    ],
    [{ ...withOperation(read('x')), servers: { a: { keys: ['x'], aheadMs: Number.NaN } } }, /aheadMs of a/],
    [{ ...withOperation(read('x')), uncertaintyMs: -1 }, /uncertaintyMs/],
    [{ servers, clients: { a: { operations: [] } } }, /'a' is used twice/],
  ]) {
    assert.throws(() => database(layout), { name: 'RangeError', message });
  }
});
