import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { formatEntryLine, isSameJson, parseEntryLine, toLineText } from './entry-line.ts';

test('any key and any JSON text round-trip through an export line', async () => {
  const keys = fc.oneof(fc.string({ unit: 'binary' }), fc.uint8Array());
  const texts = fc.oneof(
    fc.json({ stringUnit: 'binary' }),
    fc.constant('{"b": 1.0, "2": 9007199254740993, "1": "\\u00e9\\\\"}'),
  );
  await fc.assert(
    fc.property(keys, texts, fc.option(fc.nat()), (key, text, expiresAtMs) => {
      const line = formatEntryLine({ key, text, expiresAtMs });
      assert.match(line, /^[^\r\n]+\n$/);
      const parsed = parseEntryLine(line);
      assert.deepEqual(
        [Buffer.from(parsed.key), parsed.text, parsed.expiresAtMs],
        [Buffer.from(key), text, expiresAtMs],
      );
    }),
  );
});

test('the fields of a line may have any order, spacing and escapes', () => {
  const line = ' { "revision" : 7, "v\\u0061lue" : {"key":"},\\"","value":[1]} , "key" : 9007199254740993 } ';
  const { key, text } = parseEntryLine(line);
  assert.deepEqual([key, text], ['9007199254740993', '{"key":"},\\"","value":[1]}']);
});

test('a line that is not an entry is refused with the reason', () => {
  for (const [line, message] of [
    ['{"key":"a","value":1},', /^not valid JSON: .*position 21$/],
    ['7', /must be an object/],
    ['{"id":1,"name":"Ada"}', /must have "key" and "value".*got "id", "name"/],
    ['{"key":"a","value":1,"ttl":5}', /unknown field "ttl"/],
    ['{"key":"a","value":1,"value":2}', /"value" twice/],
    ['{"key":null,"value":1}', /"key" must be a string or an integer: got null/],
    ['{"key":"\\ud800","value":1}', /well-formed Unicode/],
    ['{"key":"a","keyBase64":"YQ==","value":1}', /got both/],
    ['{"keyBase64":"a b","value":1}', /must be base64/],
    ['{"key":"a","value":1,"expiresAt":"2030-01-31T12:00:00"}', /with a zone/],
    ['{"key":"a","value":1,"expiresAt":1900000000}', /with a zone/],
  ] as const)
    assert.throws(() => parseEntryLine(line), { name: 'EntryLineError', message });
});

test('exporting a value strips only its line breaks, and gives null unless it is UTF-8 JSON', () => {
  assert.equal(toLineText(Buffer.from('\ufeff{\r\n  "a": "x\\n y"\n}\n')), '{"a": "x\\n y"}');
  for (const value of ['', 'text', '1\n2', '"caf\xe9"']) assert.equal(toLineText(Buffer.from(value, 'latin1')), null);
});

test('two JSON texts are equal only if they differ in nothing but whitespace between tokens', () => {
  assert.equal(isSameJson('{ "a" : [1, "\\" "] }', '{"a":[1,"\\" "]}'), true);
  assert.equal(isSameJson('"a b"', '"ab"'), false);
  assert.equal(isSameJson('9007199254740993', '9007199254740992'), false);
});

test("Unicode's line separators are escaped in a line, and restored from it", () => {
  const key = 'a\u2028b\u2029c\u0085 \\u2028 \\\u2028';
  const text = JSON.stringify({ [key]: key });
  const line = formatEntryLine({ key, text, expiresAtMs: null });
  assert.match(line, /^[ -~]+\n$/);
  assert.deepEqual(parseEntryLine(line), { key, text, json: { [key]: key }, expiresAtMs: null });
  assert.equal(isSameJson('"\\u2028"', '"\u2028"'), true);
});
