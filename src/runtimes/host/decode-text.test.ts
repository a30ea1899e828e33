import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rootCertificates } from 'node:tls';
import { decodeText } from './decode-text.ts';
import { refusedForms, savedForms } from './encodings.fixture.ts';
import { authoritiesOf, readTrust } from './tls/certificates.ts';

test('only one byte order mark is dropped, and line ends stay', () => {
  assert.equal(decodeText(Buffer.from('\ufeff\ufeffé 😀\ufffd\r\n')), '\ufeffé 😀\ufffd\r\n');
});

test('other encodings and archives are refused', () => {
  for (const [name, bytes] of refusedForms('a\nb\n')) assert.equal(decodeText(bytes), null, name);
  assert.equal(decodeText(Buffer.from('café', 'latin1')), null);
});

test('a PEM bundle is read however an editor saved it, and whatever surrounds its blocks', () => {
  const blocks = rootCertificates.slice(0, 2).map((block) => block.trim());
  const commented = Buffer.from(`# Autorité\n${blocks.join('\n')}`, 'latin1');
  for (const [name, ca] of [...savedForms(blocks.join('\n')), ['Latin-1', commented]]) {
    const read = authoritiesOf(readTrust({ ca }), { ca }).map((certificate) =>
      String(certificate).replaceAll('\n', ''),
    );
    assert.deepEqual(
      read,
      blocks.map((block) => block.replaceAll('\n', '')),
      name,
    );
  }
  assert.throws(() => readTrust({ ca: Buffer.from(blocks[0], 'utf16le') }), /PEM format, saved as ASCII or UTF-8/);
});
