// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { url } from './html.ts';
import { block, escapeBytes, formatJson, inline, unescapeBytes, valueBlock } from './text.ts';

const pieces = fc.oneof(
  fc.uint8Array({ maxLength: 4 }),
  fc.string({ unit: 'binary', maxLength: 3 }).map((text) => Buffer.from(text)),
  fc.constantFrom('\\', '\\x41', '\\n', '\r\n', '\ufeff', '\u{e0041}', '\u202e', '+').map((text) => Buffer.from(text)),
);

test('arbitrary bytes round-trip through a URL', async () => {
  await fc.assert(
    fc.property(fc.array(pieces), (parts) => {
      const bytes = Buffer.concat(parts);
      const given = new URL(url('key', { key: escapeBytes(bytes) }), 'http://console').searchParams.get('key');
      assert.deepEqual(unescapeBytes(given ?? ''), bytes);
    }),
  );
});

test('markup, control, bidirectional and invalid characters are shown as text', () => {
  const bytes = Buffer.concat([Buffer.from('<b>é\u202e\0\n\u200b'), Uint8Array.of(0xff, 0xc3), Buffer.from('👩‍💻')]);
  const escapes = '<span class="escape">\\u202e\\u0000\\n\\u200b\\xff\\xc3</span>';
  assert.equal(inline(bytes).markup, `<bdi class="data">&lt;b>é${escapes}👩‍💻</bdi>`);
  assert.equal(block('a\n\tb', 10).markup, '<pre class="data">\na\n\tb</pre>');
});

test('long text is truncated at a character boundary', () => {
  assert.match(block('€'.repeat(1_000), 7).markup, />\n€€<\/pre>.*3\.0 kB more/);
});

test('JSON is indented, and nothing but its white space changes', async () => {
  const format = (text: string): string => Buffer.from(formatJson(Buffer.from(text))).toString();
  assert.equal(
    format('{"a":12345678901234567890,"a":[ ],"1":[1.0,"\\u0041\\",{ "]}'),
    '{\n  "a": 12345678901234567890,\n  "a": [],\n  "1": [\n    1.0,\n    "\\u0041\\",{ "\n  ]\n}',
  );
  for (const text of ['{"a":1', '[1] [2]', '\ufeff[1]', ' 1 ', '['.repeat(5_000) + ']'.repeat(5_000)])
    assert.equal(format(text), text);
  await fc.assert(
    fc.property(fc.array(fc.jsonValue({ maxDepth: 2 })), (value) => {
      assert.equal(format(JSON.stringify(value)), JSON.stringify(value, null, 2));
    }),
  );
  assert.equal(
    valueBlock('["<\u202e"]', 8).markup,
    '<pre class="data">\n[\n  &quot;&lt;<span class="escape">\\u202e</span>&quot;\n]</pre>',
  );
});
