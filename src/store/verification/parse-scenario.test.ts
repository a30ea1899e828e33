import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ScenarioError } from '../../lab/scenarios/fields.ts';
import { parseScenario } from './parse-scenario.ts';
import type { ClientRequest } from './scenarios/clients.ts';
import { storeTrial } from './scenarios/system.ts';

const DEAD_SHARD = '"liveness": { "withinMs": 1, "deadShard": true';

function store(more: string): string {
  return `{\n  "system": "store",\n  "nodes": 3,\n${more}}`;
}

test('an invalid scenario is rejected with the line, the expected value and the actual value', () => {
  const cases: readonly (readonly [string, RegExp])[] = [
    [store('  "holds": [}\n'), /^line 4, column 13: Unexpected token RBrace found$/],
    [store('  "nodes": 4\n'), /^line 4, column 3: nodes appears twice: remove one of them$/],
    ['1e400', /^line 1, column 1: the scenario is too large to represent exactly: got 1e400; /],
    ['{}', /^line 1: the scenario: "system" is missing$/],
    ['[]', /^line 1: the scenario: expected an object, found \[\]$/],
    [
      '{ "system": "stor" }',
      /^line 1: system: expected "store", "year", or a module such as "\.\/lock\.ts", found "stor"$/,
    ],
    ['{ "sytem": "store" }', /^line 1: sytem: unknown field; did you mean "system"\?$/],
    [
      store('  "faults": [{ "type": "crash", "afterstep": 1, "forMs": 1, "nodes": ["a"] }]\n'),
      /^line 4: faults\[0\]\.afterstep: unknown field/,
    ],
    [store('  "nodez": 4\n'), /^line 4: nodez: unknown field; expected one of: system, about, domains, network, /],
    [store('  "durationMs": 0\n'), /^line 4: durationMs: expected a number of at least 1, found 0$/],
    [
      store('  "faults": [\n    { "type": "crush", "atMs": 1 }\n  ]\n'),
      /^line 5: faults\[0\]\.type: expected one of crash, /,
    ],
    [
      store('  "faults": [{ "type": "crash", "atMs": 1, "nodes": ["a"] }]\n'),
      /^line 4: faults\[0\]: "forMs" is missing$/,
    ],
    [
      store('  "faults": [{ "type": "crash", "atMs": 1, "forMs": 1, "nodes": ["d"] }]\n'),
      /^faults\[0\]: unknown node, domain or role 'd'; expected one of: a, b, c, leader, followers, \*$/,
    ],
    [
      store('  "faults": [{ "type": "partition", "atMs": 1, "forMs": 1, "links": ["a to b"] }]\n'),
      /^line 4: faults\[0\]\.links: expected links such as "a -> b" or "a <-> b", found \["a to b"\]$/,
    ],
    [store('  "network": { "loss": 2 }\n'), /^line 4: network\.loss: expected a number from 0 to 1, found 2$/],
    [
      store('  "holds": ["fast"]\n'),
      /^line 4: holds: expected a list with any of linearizable, balances, .*, found \["fast"\]$/,
    ],
    [
      store('  "workload": { "mix": { "get": 0 } }\n'),
      /^line 4: workload\.mix: at least one weight must be greater than 0$/,
    ],
    [store(`${DEAD_SHARD} }\n`), /liveness\.deadShard: only a sharded store can have a dead shard/],
    [store(`"shards": {}, ${DEAD_SHARD}, "oneLink": true }\n`), /"deadShard" cannot be combined with "oneLink"/],
    [store(`"shards": {}, "holds": [], ${DEAD_SHARD} }\n`), /"holds" must include "progressUnderFaults"$/],
    [
      store(`"shards": { "settings": { "replicas": [1, 3] } }, ${DEAD_SHARD} }\n`),
      /"nodes" and "replicas" must be at least 3 \(got 1\)$/,
    ],
  ];
  for (const [text, message] of cases) {
    assert.throws(
      () => parseScenario(text, 'x'),
      (error) => error instanceof ScenarioError && message.test(error.message),
      text,
    );
  }
});

test('an invalid "system" field is reported before the fields that depend on it', () => {
  for (const system of ['Store', 'YEAR', 'stor', 'store ', '', 'raft', './lock', 'lock.py']) {
    assert.throws(() => parseScenario(`{ "nodes": 3, "days": 1,\n"system": "${system}" }`, 'x'), {
      message: `line 2: system: expected "store", "year", or a module such as "./lock.ts", found "${system}"`,
    });
  }
});

test("a scenario's nodes, network, faults and workload are translated into the matching plan", () => {
  const text = store(`
    "randomize": false,
    "domains": { "rack": ["a", "b"] },
    "network": { "loss": 0.1, "links": [{ "from": "rack", "to": "c", "fifo": true }] },
    "faults": [
      { "type": "pause", "atMs": 10, "everyMs": 400, "forMs": 5, "nodes": ["rack"] },
      { "type": "partition", "atMs": 20, "forMs": 5, "links": ["a <-> leader"] },
      { "type": "rotDisk", "atMs": 30, "nodes": ["*"] }
    ],
    "workload": { "clients": 2, "keys": 1, "thinkMs": 100, "mix": { "put": 1 } },
    "durationMs": 1000
  `);
  const scenario = parseScenario(text, 'x');
  assert.ok(scenario.system === 'store');
  const plan = storeTrial(scenario).plan(1);
  assert.deepEqual(plan.system.nodes, ['a', 'b', 'c']);
  assert.deepEqual(plan.network, { loss: 0.1, links: [{ from: 'rack', to: 'c', fifo: true }] });
  assert.deepEqual(plan.faults, [
    { type: 'pause', atMs: 10, forMs: 5, nodes: ['rack'] },
    { type: 'pause', atMs: 410, forMs: 5, nodes: ['rack'] },
    { type: 'pause', atMs: 810, forMs: 5, nodes: ['rack'] },
    {
      type: 'partition',
      atMs: 20,
      forMs: 5,
      links: [
        ['a', 'leader'],
        ['leader', 'a'],
      ],
    },
    { type: 'rotDisk', atMs: 30, nodes: ['*'] },
  ]);
  assert.ok(
    plan.operations.length > 5 &&
      plan.operations.every(({ message }) => (message as ClientRequest).what.type === 'put'),
  );
  assert.deepEqual(storeTrial(scenario).plan(1), plan);
  assert.notDeepEqual(storeTrial(scenario).plan(2).operations, plan.operations);
});

test('swarm plans for the store contain no targeted faults', () => {
  const scenario = parseScenario('{ "system": "store", "nodes": 3, "swarm": {}, "durationMs": 1000 }', 'store');
  assert.ok(scenario.system === 'store');
  const trial = storeTrial(scenario);
  for (let seed = 1; seed <= 5; seed += 1) assert.ok(!('aimedFaults' in trial.plan(seed)));
});
