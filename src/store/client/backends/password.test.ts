import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RefusedError } from '../kv/errors.ts';
import { isUnconfirmed, UnconfirmedError } from './login.ts';
import { tryingStoredForms, withoutTrailingLines } from './password.ts';

const FILES = ['', '\n', '\r\n', '\r', '\n\n', '\r\n\r\n', '\n \n'].flatMap((end) => [
  ` a b ${end}`,
  `\ufeff a b ${end}`,
]);

function server(stored: string, attempts: string[] = []) {
  return async (password: string) => {
    attempts.push(password);
    if (password !== stored) throw new RefusedError('wrongPassword', 'refused');
    return 'token';
  };
}

test('a password file logs in, whether this version or 0.2 stored it, read whole or by $(cat FILE)', async () => {
  for (const file of FILES) {
    const text = file.replace('\ufeff', '');
    assert.equal(withoutTrailingLines(text), ' a b ');
    for (const stored of [' a b ', text.replace(/\r?\n$/, '')]) {
      for (const given of [file, file.replace(/\n+$/, '')]) {
        assert.equal(await tryingStoredForms(given, server(stored))(), 'token', JSON.stringify([stored, given]));
      }
    }
  }
});

test('a password that differs in anything but line ends is refused', async () => {
  for (const given of ['secre', 'secret ', 'Secret\n', 'secret\nmore', '\n']) {
    await assert.rejects(tryingStoredForms(given, server('secret'))(), { code: 'wrongPassword' });
  }
});

test('the exact password is tried first, and later the accepted form', async () => {
  const attempts: string[] = [];
  const logIn = tryingStoredForms('secret\r', server('secret', attempts));
  await logIn();
  await logIn();
  assert.deepEqual(attempts, ['secret\r', 'secret', 'secret']);
});

test('a password is not called wrong if only a member without a leader has refused one of its forms', async () => {
  for (const given of ['secret', 'secret\n']) {
    const logIn = tryingStoredForms(given, async (password) => {
      throw password === 'secret' ? new UnconfirmedError('wrongPassword', 'a') : new RefusedError('wrongPassword', '');
    });
    await assert.rejects(logIn(), isUnconfirmed);
  }
});
