import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { withoutTypes } from '../../cli/modules/import-module.ts';
import { type AnyProcess, address, type Event, Replay } from '../../exports/kernel.ts';
import { Scene } from '../runs/player.ts';
import { dispatchOf } from './dispatch.ts';
import { parseSource, tokenize } from './file.ts';
import { type StepSource, sourceOfStep } from './handler.ts';
import { Delegating, Overriding, Switching, Table, Wrapping } from './styles.fixture.ts';

const parsed = (name: string, text: string) => parseSource(name, text, withoutTypes(text));
const FILE = parsed('styles.ts', readFileSync(new URL('styles.fixture.ts', import.meta.url), 'utf8'));

function sourceOf(process: AnyProcess, event: Event, files = [FILE]): StepSource | null {
  const scene = new Scene(new Replay(new Map([['a', () => process]])));
  scene.take({ at: 0, node: 'a', type: 'boot' });
  return sourceOfStep(files, scene, { at: 1, process: address('a'), event, choices: [], effects: [] });
}

function message(type: string): Event {
  return { type: 'message', from: address('b'), message: { type } };
}

/** Returns the handler's name, followed by the highlighted lines. */
function highlighted(process: AnyProcess, event: Event, files = [FILE]): string[] {
  const source = sourceOf(process, event, files);
  assert.ok(source !== null);
  const { label, file, lines } = source.handler;
  return [label, ...lines.map((line) => file.text.split('\n')[line - 1]?.trim() ?? '')];
}

const REPLY = [
  'Switching.reply',
  'protected reply(to: Address): void {',
  'this.log.push(this.describe({ to }).text);',
  '}',
];

test('the handler is the case for the message, or the method that the case only calls', () => {
  assert.deepEqual(highlighted(new Switching(), message('ping')), REPLY);
  assert.deepEqual(highlighted(new Switching(), message('stop')), [
    'Switching.onMessage',
    "case 'pong':",
    "case 'stop':",
    "this.log.push('}');",
    'break;',
  ]);
  assert.deepEqual(highlighted(new Switching(), message('other')), [
    'Switching.onMessage',
    'default:',
    "this.log.push('default');",
  ]);
});

test('the handler of a timer is the branch for that timer', () => {
  const [, tick] = highlighted(new Switching(), { type: 'timer', timer: 'tick' });
  assert.equal(tick, "if (typeof timer === 'string') this.log.push('string');");
  const [, retry] = highlighted(new Switching(), { type: 'timer', timer: { type: 'retry' } });
  assert.equal(retry, "else this.log.push('object');");
});

test('a subclass handles some messages itself, inherits the rest, and its overrides are listed', () => {
  assert.deepEqual(highlighted(new Overriding(), message('stop')), ['Overriding.onMessage', 'this.log = [];']);
  assert.deepEqual(highlighted(new Overriding(), message('ping')), REPLY);
  const overrides = sourceOf(new Overriding(), message('ping'))?.methods.filter(({ isOverride }) => isOverride);
  assert.deepEqual(
    overrides?.map(({ label }) => label),
    ['Overriding.onMessage', 'Overriding.describe'],
  );
});

test('a message is followed into a part of the process, to the branch that ran', () => {
  assert.deepEqual(highlighted(new Delegating(), message('ping')), [
    'Role.receive',
    'const { type } = note;',
    "else if (type === 'ping' || type === 'pong') this.count += 2;",
  ]);
});

test('a message is followed through a table of handlers', () => {
  assert.equal(highlighted(new Table(), message('ping'))[0], 'Table.ping');
});

test('a message is followed through a method that only gets a callback', () => {
  assert.deepEqual(highlighted(new Wrapping(), message('ping')), REPLY);
});

test('a class is told from another of the same name by its code', () => {
  const other = parsed('other.ts', 'class Table {\n  onMessage() {}\n  ping() {}\n}\n');
  assert.equal(sourceOf(new Table(), message('ping'), [other, FILE])?.handler.file, FILE);
});

test('a step has no handler if the process defines none, and the methods are restored afterwards', () => {
  const { onMessage } = Switching.prototype;
  assert.equal(sourceOf(new Switching(), { type: 'start' }), null);
  assert.equal(Switching.prototype.onMessage, onMessage);
});

test('code without semicolons, with double quotes and with CRLF is understood', () => {
  const lines = [
    'class A extends B<{ a: 1 }> {',
    '  seen = new Map<string, number>()',
    '  onMessage(from, m)',
    '  {',
    '    this.count++',
    '    if (m.type == "a") this.x = 1',
    '    else if ("b" === m.type) this.x = [2]',
    '      .length',
    '    this.done()',
    '  }',
    '}',
  ];
  const file = parsed('a.js', lines.join('\r\n'));
  const [method] = file.methods;
  assert.ok(method !== undefined);
  const { branches } = dispatchOf(method, [undefined, { type: 'b' }]);
  assert.deepEqual(
    branches.map(({ start, end }) => file.text.slice(start, end)),
    ['if ("b" === m.type) this.x = [2]\n      .length'],
  );
});

test('offsets survive types that span CRLF lines and have characters outside ASCII', () => {
  const method = "onMessage(from: 'é😀', m: {\r\n type: '→' }): void { this.x = 1; }";
  const file = parsed('a.ts', `interface I {\r\n  /** ≤ 😀 */\r\n}\r\nclass A {\r\n  ${method}\r\n}`);
  assert.deepEqual(
    file.methods.map(({ start, end }) => file.text.slice(start, end)),
    [method.replace('\r', '')],
  );
});

test('a file with a syntax error is shown, and has no methods', () => {
  const text = 'class A { onMessage() { if ( } }';
  const file = parseSource('a.js', text, text);
  assert.deepEqual([file.text, file.methods], [text, []]);
});

test('colouring keeps the text, and does not take a comment marker in a string for a comment', () => {
  assert.equal(
    tokenize(FILE)
      .map((line) => `${line.map(({ text }) => text).join('')}\n`)
      .join(''),
    FILE.text,
  );
  assert.deepEqual(tokenize(parseSource('a.ts', "return '// if'; // if")), [
    [
      { kind: 'keyword', text: 'return ' },
      { kind: 'string', text: "'// if'" },
      { kind: 'plain', text: '; ' },
      { kind: 'comment', text: '// if' },
    ],
  ]);
});
