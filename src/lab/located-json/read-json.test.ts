import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { type JsonProblem, type LocatedJson, readJson } from './read-json.ts';

class Refused extends Error {
  readonly fault: JsonProblem;

  constructor(fault: JsonProblem) {
    super(`${fault.line}:${fault.column}: ${fault.path ?? '-'}: ${fault.what}`);
    this.fault = fault;
  }
}

function read(text: string): LocatedJson {
  return readJson(text, (fault) => new Refused(fault));
}

function refused(cases: readonly (readonly [text: string, message: string])[]): void {
  for (const [text, message] of cases) assert.throws(() => read(text), { message }, text.slice(0, 80));
}

test('JSON is read as JSON.parse reads it', async () => {
  const numbers = fc.oneof(fc.maxSafeInteger(), fc.double({ min: -1e15, max: 1e15, noNaN: true }));
  const scalars = fc.oneof(numbers, fc.string({ unit: 'binary' }), fc.boolean(), fc.constant(null));
  const names = fc.oneof(fc.string(), fc.constant('__proto__'));
  const { value: values } = fc.letrec<{ value: unknown }>((tie) => ({
    value: fc.oneof({ maxDepth: 3 }, scalars, fc.array(tie('value')), fc.dictionary(names, tie('value'))),
  }));
  await fc.assert(
    fc.property(values, fc.constantFrom(undefined, 2), (value, indent) => {
      const text = JSON.stringify(value, null, indent);
      assert.deepEqual(read(text).value, JSON.parse(text));
    }),
  );
});

test('what JSON.parse refuses is refused at a place in the text, trailing commas apart', async () => {
  const pieces = [
    '{',
    '}',
    '[',
    ']',
    ':',
    ',',
    '"a"',
    '"b"',
    '"\\u00',
    '"\\q"',
    '"\t"',
    '1',
    '01',
    '1.',
    '-',
    '2e',
    '.5',
  ];
  const more = ['true', 'nul', "'c'", 'NaN', '+1', '\ufeff', '\u00a0', '\u2028', '\f', '\n', '\r\n', ' ', '/', '"'];
  await fc.assert(
    fc.property(fc.array(fc.constantFrom(...pieces, ...more), { maxLength: 12 }), (chosen) => {
      const text = `[1,${chosen.join('')}`;
      if (text.includes('//') || isJson(text.replace(/,(?=\s*[\]}])/g, ''))) return;
      const lines = text.split(/\r\n|\n/);
      assert.throws(
        () => read(text),
        (error) => error instanceof Refused && error.fault.column <= (lines[error.fault.line - 1]?.length ?? -1) + 1,
      );
    }),
    { numRuns: 2000 },
  );
});

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

test('comments, trailing commas and a byte order mark are allowed, and comments are none within strings', () => {
  const text = `\ufeff// first
  { /* between
       lines "*/ "a": "// no comment", // a comment, with "quotes" and one "more
    "b": [1, 2, /* three */],
  } // last`;
  assert.deepEqual(read(text).value, { a: '// no comment', b: [1, 2] });
});

test('each value is found on its line', () => {
  for (const end of ['\n', '\r\n']) {
    const { lines } = read(['{', '  "a": 1,', '  "b": [', '    { "c d":', ' 2 },', '    3', '  ]', '}'].join(end));
    assert.deepEqual(Object.fromEntries(lines), { '': 1, a: 2, b: 3, 'b[0]': 4, 'b[0]["c d"]': 5, 'b[1]': 6 });
  }
});

test('a field called __proto__ is one like all others', () => {
  const { value } = read('{ "__proto__": { "polluted": true } }');
  assert.ok(typeof value === 'object' && value !== null);
  assert.deepEqual([Object.getPrototypeOf(value), Object.keys(value)], [Object.prototype, ['__proto__']]);
  assert.equal(Object.hasOwn(Object.prototype, 'polluted'), false);
});

test('what is not JSON is refused with its place, in one line', () => {
  refused([
    ['', '1:1: -: Unexpected end of input found'],
    ['{\n  "a":\n}', '3:1: -: Unexpected token RBrace found'],
    ['{\n  a: 1\n}', "2:3: -: Unexpected character 'a' found"],
    ['{\n  "a": "x"\n  "b": 2\n}', '3:3: -: Unexpected token String found'],
    ['{}\r\n\r\nx', "3:1: -: Unexpected character 'x' found"],
    ['{\n  "a": "open,\n  "b": 1\n}', "2:14: -: Unexpected character '\\n' found"],
    ['[1, /* 2]', '1:10: -: Unexpected end of input found'],
  ]);
});

test('what would change without a word is refused with its path', () => {
  refused([
    ['{ "a": 1,\n  "a": 2 }', '2:3: a: appears twice: remove one of them'],
    ['[{ "__proto__": 1, "\\u005f_proto__": 2 }]', '1:20: [0].__proto__: appears twice: remove one of them'],
    [
      '{ "a": [1, 12345678901234567890] }',
      '1:12: a[1]: is too large to represent exactly: got 12345678901234567890; quote it if it is a string',
    ],
    ['-1e400', '1:1: : is too large to represent exactly: got -1e400; quote it if it is a string'],
  ]);
});

test('no text is too deep or too long', () => {
  const deep = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth);
  assert.ok(Array.isArray(read(deep(20)).value));
  const message = '-: expected at most 20 levels of nested objects and lists';
  refused([
    [deep(21), `1:21: ${message}`],
    ['['.repeat(100_000), `1:1: ${message}`],
  ]);
  const long = 'x'.repeat(1_000_000);
  assert.equal(read(`"${long}"`).value, long);
});
