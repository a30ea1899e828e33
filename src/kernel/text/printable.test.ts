import assert from 'node:assert/strict';
import { it } from 'node:test';
import { printable, printableLines } from './printable.ts';

it('control characters are escaped, and other text is unchanged', () => {
  assert.equal(
    printable('a\n\t\r\0\x1b\x7f\x9b\u202e\u2066\u2028'),
    String.raw`a\n\t\r\u0000\u001b\u007f\u009b\u202e\u2066\u2028`,
  );
  assert.equal(printableLines('a\n\tb\r\x1b'), 'a\n\tb\\r\\u001b');
  assert.equal(printable('é שלום 👩‍🔬 C:\\data'), 'é שלום 👩‍🔬 C:\\data');
});

it('escaped JSON parses to the same value, and escaping twice changes nothing', () => {
  const text = Array.from({ length: 0x2100 }, (_, code) => `\\${String.fromCharCode(code)}`).join('');
  assert.equal(JSON.parse(printable(JSON.stringify(text))), text);
  assert.equal(printable(printable(text)), printable(text));
});
