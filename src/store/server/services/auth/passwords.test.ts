// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { test } from 'node:test';
import { hashPassword, verifyPassword } from './passwords.ts';

test('a flood of logins from one address is capped, and delays another address by only one hash', async () => {
  const hash = await hashPassword('right', '');
  const order: string[] = [];
  const check = (source: string) => verifyPassword('right', hash, source).then(() => order.push(source));
  const checks = await Promise.allSettled([...Array.from({ length: 300 }, () => check('flood')), check('other')]);
  assert.equal(checks.filter(({ status }) => status === 'rejected').length, 300 - 256);
  assert.equal(order.indexOf('other'), 1);
  assert.deepEqual([await verifyPassword('wrong', hash, ''), await verifyPassword('', '', '')], [false, false]);
});

test('cancelled password checks free their slots in a full queue at once', async () => {
  const hash = await hashPassword('right', '');
  const running = verifyPassword('right', hash, '');
  const callers = Array.from({ length: 255 }, () => new AbortController());
  const checks = callers.map(({ signal }) => verifyPassword('right', hash, '', 'scrypt', signal));
  for (const caller of callers) caller.abort();
  const dropped = Promise.all(checks.map((check) => assert.rejects(check, { name: 'AbortError' })));
  assert.equal(await Promise.race([running, dropped.then(() => 'dropped')]), 'dropped');
  assert.equal(await verifyPassword('right', hash, ''), true);
});

/** Replaces scrypt with a hash that takes one turn of the event loop. Returns the passwords hashed so far. */
function recordHashes(t) {
  const hashed = [];
  const { mock } = t.mock.method(crypto, 'scrypt', (password, salt, _bytes, _cost, done) =>
    setImmediate(() => {
      hashed.push(password);
      done(null, crypto.hash('sha256', salt + password, 'buffer'));
    }),
  );
  syncBuiltinESMExports();
  t.after(() => {
    mock.restore();
    syncBuiltinESMExports();
  });
  return hashed;
}

for (const pace of ['at once', 'one after another'])
  test(`20 correct logins ${pace} are not each delayed by another address that retries a wrong password`, async (t) => {
    const hashed = recordHashes(t);
    const hash = await hashPassword('right', '');
    const retries = Array.from({ length: 30 }, () => verifyPassword('outdated', hash, 'stale'));
    const logins = [];
    while (logins.length < 20) {
      logins.push(verifyPassword('right', hash, 'healthy'));
      if (pace === 'one after another') await logins.at(-1);
    }
    assert(!(await Promise.all(logins)).includes(false));
    const awaited = hashed.filter((password) => password === 'outdated').length;
    assert(!(await Promise.all(retries)).includes(true));
    assert(awaited <= 2, `the logins waited for ${awaited} wrong passwords`);
  });

for (const guess of ['from a new address', 'behind a wrong one', 'after a cancelled one'])
  test(`a correct password ${guess} does not skip the hash queue`, async (t) => {
    const hashed = recordHashes(t);
    const hash = await hashPassword('right', '');
    await verifyPassword('right', hash, 'shared');
    const others = [verifyPassword('running', hash, 'busy')];
    if (guess === 'behind a wrong one') others.push(verifyPassword('wrong', hash, 'shared'));
    if (guess === 'after a cancelled one') {
      const caller = new AbortController();
      const cancelled = verifyPassword('wrong', hash, 'shared', 'scrypt', caller.signal);
      caller.abort();
      await assert.rejects(cancelled, { name: 'AbortError' });
    }
    assert(await verifyPassword('right', hash, guess === 'from a new address' ? 'new' : 'shared'));
    // One hash each for the stored password, the first login, and every check that was queued earlier.
    assert.equal(hashed.length, 1 + 1 + others.length);
  });

test('a full queue rejects correct and wrong passwords alike, and an old password is not accepted from the cache', async (t) => {
  recordHashes(t);
  const hash = await hashPassword('right', '');
  await verifyPassword('right', hash, 'shared');
  const flood = Array.from({ length: 4_096 }, (_, at) => verifyPassword('wrong', hash, `flood ${at}`));
  await assert.rejects(verifyPassword('right', hash, 'shared'), /too many password checks/);
  await Promise.all(flood);
  assert.equal(await verifyPassword('right', await hashPassword('new', ''), 'shared'), false);
});
