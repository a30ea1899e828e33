import assert from 'node:assert/strict';
import { test } from 'node:test';
import { normalizePassword } from './password.ts';

test('a password file gives the same password however it is saved, read whole or by $(cat FILE)', () => {
  for (const end of ['', '\n', '\r\n', '\r', '\n\n', '\r\n\r\n', '\n \n']) {
    for (const file of [` a b ${end}`, `\ufeff a b ${end}`]) {
      for (const given of [file, file.replace(/\n+$/, '')])
        assert.equal(normalizePassword(given), ' a b ', JSON.stringify(given));
    }
  }
});

test('normalizing a password keeps its spaces, tabs and inner line breaks', () => {
  for (const given of ['secret ', '\tsecret\t', 'secret\nmore', '\nsecret', 'sec\ufeffret'])
    assert.equal(normalizePassword(given), given);
});
