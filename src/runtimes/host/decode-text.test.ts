import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rootCertificates } from 'node:tls';
import { splitLines } from '../../kernel/text/text-file.ts';
import { decodeText } from './decode-text.ts';
import { savedForms } from './encodings.fixture.ts';
import { authoritiesOf, readTrust } from './tls/certificates.ts';

test('text is the same in every encoding and with every line end', () => {
  for (const [name, bytes] of savedForms('first é\nsecond 😀\ufeff\n')) {
    const { text, invalidLine } = decodeText(bytes);
    assert.deepEqual([splitLines(text), invalidLine], [['first é', 'second 😀\ufeff', ''], null], name);
  }
});

test('only one byte order mark is dropped, and a stray zero byte is not taken for UTF-16', () => {
  assert.equal(decodeText(Buffer.from('\ufeff\ufeffa')).text, '\ufeffa');
  assert.equal(decodeText(Buffer.from('a\0bc')).text, 'a\0bc');
});

test('the first line that is not UTF-8 is reported', () => {
  assert.deepEqual(decodeText(Buffer.from('a\r\ncafé', 'latin1')), { text: 'a\r\ncaf\ufffd', invalidLine: 2 });
});

test('UTF-32 and truncated UTF-16 are refused by name', () => {
  assert.throws(() => decodeText(Buffer.of(0xff, 0xfe, 0, 0, 0x61, 0, 0, 0)), /UTF-32/);
  assert.throws(() => decodeText(Buffer.of(0xff, 0xfe, 0x61, 0, 0x62)), /UTF-16 but is truncated/);
});

test('a PEM bundle is read in every encoding and with every line end', () => {
  const blocks = rootCertificates.slice(0, 2).map((block) => block.trim());
  for (const [name, ca] of savedForms(`${blocks.join('\n')}\n`)) {
    const trust = readTrust({ ca });
    assert.deepEqual(trust?.ca, blocks, name);
    assert.equal(authoritiesOf(trust, { ca }).length, 2);
  }
});
