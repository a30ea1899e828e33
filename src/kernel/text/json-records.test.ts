import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { jsonRecords } from './json-records.ts';

const textsOf = (text) => Array.from(jsonRecords(text), (record) => JSON.stringify(JSON.parse(record.text)));

test('an array gives its elements, and indented objects give themselves', async () => {
  await fc.assert(
    fc.property(fc.array(fc.jsonValue()), fc.constantFrom(0, 2, '\t'), (values, indent) => {
      const expected = values.map((value) => JSON.stringify(value));
      assert.deepEqual(textsOf(JSON.stringify(values, null, indent)), expected);
      const objects = values.map((value) => JSON.stringify({ value }, null, indent)).join('\n');
      assert.deepEqual(
        textsOf(objects),
        expected.map((value) => `{"value":${value}}`),
      );
    }),
  );
});

test('a record keeps its line and its text', () => {
  const text = '{"b":9007199254740993,"1":"\\u00e9\\\\"}';
  assert.deepEqual(
    [...jsonRecords(`\n[${text},\n\n  7]`)],
    [
      { line: 2, text },
      { line: 4, text: '7' },
    ],
  );
});

test('malformed JSON is refused before any record is returned', () => {
  for (const text of ['[{},', '[{}\n{}]', '[{}]\n[{}]', '{\n}\n{']) assert.throws(() => jsonRecords(text), SyntaxError);
});
