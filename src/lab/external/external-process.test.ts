// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { explore, processModel } from '../../exports/check.ts';
import {
  type AnyProcess,
  address,
  clone,
  type Effect,
  type Event,
  formatTrace,
  MemoryStorage,
  type Message,
  parseTrace,
  Replay,
  step,
} from '../../exports/kernel.ts';
import { Simulation } from '../../exports/sim.ts';
import { recordedNodes, snapshotOf } from '../../kernel/traces/recorded-state.ts';
import { ParsedJson } from './exact-json.ts';
import { type ExternalOptions, externalNode, type Program, withRecordedStates } from './index.ts';

/** A node whose program always gives the same reply. */
class Scripted {
  readonly lines: string[] = [];
  process: AnyProcess;

  constructor(reply: string, options: ExternalOptions = {}) {
    const call = (line: string): string => {
      this.lines.push(line);
      return reply;
    };
    const definition = externalNode({ call }, { size: 2 }, options);
    this.process = definition({ node: 'a', life: 1, storage: () => new MemoryStorage() }) as AnyProcess;
  }

  give(event: Event): Effect[] {
    this.process = clone(this.process);
    return step(this.process, event, { self: address('a'), now: 7, choose: () => 0 });
  }

  receive(message: Message): Effect[] {
    return this.give({ type: 'message', from: address('b'), message });
  }
}

test('each event is one line with the node, its config and its state', () => {
  const node = new Scripted('{"state":{"n":1}}');
  node.give({ type: 'recover', record: 1 });
  node.give({ type: 'recover', record: [2] });
  node.give({ type: 'start' });
  node.receive({ type: 'ping' });
  node.give({ type: 'timer', timer: 'retry' });
  assert.deepEqual(node.lines, [
    '{"event":"start","node":"a","config":{"size":2},"records":[1,[2]]}',
    '{"event":"message","node":"a","config":{"size":2},"state":{"n":1},"message":{"src":"b","dest":"a","body":{"type":"ping"}}}',
    '{"event":"timer","node":"a","config":{"size":2},"state":{"n":1},"timer":"retry"}',
  ]);
  assert.deepEqual({ ...node.process }, { state: { n: 1 } });

  const timed = new Scripted('{"state":0}', { clock: true });
  timed.give({ type: 'start' });
  assert.match(timed.lines[0] ?? '', /"now":7}$/);
});

test('records are written before anything is sent, whatever the order in the reply', () => {
  const timers = '[{"name":"t","ms":1,"max_ms":2},{"name":"u","cancel":true}]';
  const reply = `{"output":[3],"send":[{"src":"a","dest":"b","body":{"type":"x"}}],"timers":${timers},"persist":[2],"checkpoint":[],"state":0}`;
  assert.deepEqual(new Scripted(reply).give({ type: 'start' }), [
    { type: 'checkpoint', records: [] },
    { type: 'persist', record: 2 },
    { type: 'send', to: 'b', message: { type: 'x' }, early: false },
    { type: 'setTimer', timer: 't', minMs: 1, maxMs: 2 },
    { type: 'cancelTimer', timer: 'u' },
    { type: 'output', output: 3, early: false },
  ]);
});

test('a program gets back exactly the state, records and messages that it wrote', () => {
  for (const value of [
    '18446744073709551615',
    '1.0',
    '-0.0',
    '{"10":1,"9":2}',
    '{"a":1,"1":2}',
    '{"$json":"1"}',
    '"\\ud800"',
  ]) {
    const body = `{"type":"x","value":${value}}`;
    const node = new Scripted(`{"state":${value},"persist":[${value}],"send":[{"dest":"a","body":${body}}]}`);
    const [persisted, sent] = node.give({ type: 'start' });
    assert.ok(persisted?.type === 'persist' && sent?.type === 'send');
    node.receive(sent.message);
    assert.ok(
      node.lines[1]?.endsWith(`"state":${value},"message":{"src":"b","dest":"a","body":${body}}}`),
      node.lines[1],
    );
    node.give({ type: 'recover', record: persisted.record });
    node.give({ type: 'start' });
    assert.ok(node.lines[2]?.endsWith(`"records":[${value}]}`), node.lines[2]);
  }
});

test('the original text of a message does not undo its corruption', () => {
  const node = new Scripted('{"state":0,"send":[{"dest":"a","body":{"type":"x","n":1.0}}]}');
  const [sent] = node.give({ type: 'start' });
  assert.ok(sent?.type === 'send');
  node.receive(Object.assign({}, sent.message, { n: 2 }));
  assert.match(node.lines[1] ?? '', /"body":{"type":"x","n":2}/);
});

test('the parser agrees with JSON.parse', async () => {
  const isComparable = (text: string): boolean => !/\d{16}|__proto__/.test(text);
  await fc.assert(
    fc.property(fc.json({ stringUnit: 'binary' }).filter(isComparable), (text) => {
      assert.deepEqual(new ParsedJson(text).value, JSON.parse(text));
    }),
    { seed: 1 },
  );
  for (const text of ['01', '1.', '[1,]', '{"a":1,}', '{a:1}', '"\\x"', '"a', '"\t"', 'nul', '1 2', '+1']) {
    assert.throws(() => new ParsedJson(text), { code: 'garbage' }, text);
  }
});

test('a wrong reply is an error that names the node, the event and the mistake', () => {
  const sending = (message: string): string => `{"state":0,"send":[${message}]}`;
  for (const [reply, code, message] of [
    ['hello', 'garbage', /^node a, on message 'ping' from b: .*not JSON: hello; .*stderr/],
    ['{"state":NaN}', 'garbage', /JSON has no NaN/],
    ['{"state":1e999}', 'invalidReply', /must fit/],
    ['{"state":{"__proto__":1}}', 'invalidReply', /"__proto__"/],
    ['{"state":{"1":1,"1":2}}', 'invalidReply', /key "1" twice/],
    [`{"state":${'['.repeat(10_000)}`, 'invalidReply', /nested/],
    ['{"sate":0}', 'invalidReply', /did you mean "state"/],
    ['{"state":0,"sends":[]}', 'invalidReply', /did you mean "send"/],
    ['{"state":0,"send":{}}', 'invalidReply', /"send" must be a list/],
    [sending('{"dest":"z","body":{"type":"x"}}'), 'invalidReply', /"z", which does not exist; expected one of: a, b/],
    [sending('{"src":"b","dest":"b","body":{"type":"x"}}'), 'invalidReply', /src must be the node itself/],
    [sending('{"dest":"b","body":{}}'), 'invalidReply', /body.type must be a string, but is missing/],
    ['{"state":0,"timers":[{"name":"t","ms":2,"max_ms":1}]}', 'invalidReply', /max_ms must be/],
    ['{"state":0,"timers":[{"name":"t"}]}', 'invalidReply', /ms must be a number/],
    [`{"state":0,"output":[${Array(1_001).fill(0)}]}`, 'flood', /at most 1000/],
    ['{"error":"Traceback\\nKeyError"}', 'threw', /Traceback\nKeyError$/],
  ] as const) {
    assert.throws(() => new Scripted(reply, { peers: ['a', 'b'] }).receive({ type: 'ping' }), { code, message });
  }
});

test('a message that JSON cannot represent is refused', () => {
  const message = { type: 'x', votes: [new Set()] };
  assert.throws(() => new Scripted('{"state":0}').receive(message), /body.votes\[0\] is a Set/);
});

/** Each timer changes the state in several ways. The fourth fails. */
const ticking: Program = {
  call(line) {
    const { state = { log: [] } } = JSON.parse(line);
    const count = state.log.length;
    if (count === 4) return '{"error":"too many"}';
    const next = { log: [...state.log, { count }], [`only${count}`]: true, left: Array(3 - count).fill(0) };
    return JSON.stringify({ state: next, timers: [{ name: 'tick', ms: 1 }] });
  },
};

test("a program's failure ends a counterexample", () => {
  const nodes = new Map([['a', externalNode(ticking, null)]]);
  const [violation] = explore(processModel({ nodes, invariants: { none: () => null } })).violations;
  assert.ok(violation?.type === 'error');
  assert.match(violation.reason, /node a, on timer 'tick': the program reported an error: too many/);
  assert.equal(violation.run.steps.length, 3);
});

test('a trace with recorded states gives the same states as executing it, also after a crash', () => {
  const nodes = new Map([['a', externalNode(ticking, null)]]);
  const simulation = new Simulation({ seed: 1, nodes, record: true });
  simulation.run({ untilMs: 2.5 });
  simulation.crash('a');
  simulation.restart('a');
  assert.throws(() => simulation.run({ untilMs: 1_000 }), /too many/);
  const text = formatTrace(withRecordedStates(simulation.trace, nodes));
  assert.match(text, /\[\["state","log",2\],{"count":2}\]/);
  const trace = parseTrace(text);
  const [executed, shown] = [new Replay(nodes), new Replay(recordedNodes(trace))];
  for (const each of trace.steps) {
    executed.take(each);
    shown.take(each);
    if ('node' in each && each.type === 'boot') continue; // the first fields come with the start
    assert.deepEqual(snapshotOf(shown.process(address('a'))), snapshotOf(executed.process(address('a'))));
  }
  assert.throws(() => parseTrace(text.replace('["state","log",2]', '["__proto__","x"]')), /"updates" must be/);
});
