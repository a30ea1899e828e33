import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RemoteBackend } from './remote.ts';

const TIMEOUT_MS = 60_000;

/** Returns the login of a client of three members, on a virtual clock. `null` stands for members that are down. */
function loginTaking(loginMs: number | null) {
  const clock = { nowMs: 0, now: () => clock.nowMs };
  const createEndpoint = (address: string) => ({
    address,
    isBackingOff: () => false,
    connected: async () => loginMs !== null,
    async send(_call, waitMs: number) {
      clock.nowMs += Math.min(loginMs, waitMs);
      return loginMs <= waitMs ? { type: 'reply', reply: { token: 'token' } } : { type: 'unknown', why: 'timed out' };
    },
  });
  const credentials = { name: 'ann', password: 'secret' };
  return { clock, login: new RemoteBackend(['a', 'b', 'c'], createEndpoint, TIMEOUT_MS, clock, credentials).login };
}

test('a login succeeds within the timeout, even if every member is slow', async () => {
  for (const loginMs of [100, 4_000, 10_000]) assert.equal(await loginTaking(loginMs).login.token(), 'token');
});

test('a login that no member answers fails at the timeout', async () => {
  const { clock, login } = loginTaking(Number.POSITIVE_INFINITY);
  await assert.rejects(login.token(), { code: 'unavailable', message: /timed out/ });
  assert.equal(clock.nowMs, TIMEOUT_MS);
});

test('a login fails at once if every member is down', async () => {
  const { clock, login } = loginTaking(null);
  await assert.rejects(login.token(), { code: 'unavailable', message: /cannot connect/ });
  assert.equal(clock.nowMs, 0);
});
