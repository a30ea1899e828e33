import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hashPassword, verifyPassword } from './passwords.ts';

test('a flood of passwords is cut off, and one from elsewhere waits for one of them only', async () => {
  const hash = await hashPassword('right', '');
  const order: string[] = [];
  const check = (source: string) => verifyPassword('right', hash, source).then(() => order.push(source));
  const checks = await Promise.allSettled([...Array.from({ length: 300 }, () => check('flood')), check('other')]);
  assert.equal(checks.filter(({ status }) => status === 'rejected').length, 300 - 256);
  assert.equal(order.indexOf('other'), 1);
  assert.deepEqual([await verifyPassword('wrong', hash, ''), await verifyPassword('', '', '')], [false, false]);
});

test('cancelled checks give up their places in a full queue at once', async () => {
  const hash = await hashPassword('right', '');
  const running = verifyPassword('right', hash, '');
  const callers = Array.from({ length: 255 }, () => new AbortController());
  const checks = callers.map(({ signal }) => verifyPassword('right', hash, '', 'scrypt', signal));
  for (const caller of callers) caller.abort();
  const dropped = Promise.all(checks.map((check) => assert.rejects(check, { name: 'AbortError' })));
  assert.equal(await Promise.race([running, dropped.then(() => 'dropped')]), 'dropped');
  assert.equal(await verifyPassword('right', hash, ''), true);
});
