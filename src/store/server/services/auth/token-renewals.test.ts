import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { until } from '../../../../../test/support/until.ts';
import { MemoryStorage } from '../../../../kernel/storage/memory-storage.ts';
import { NoLeaderError } from '../../../api/calls/errors.ts';
import { AuthRequest } from '../../../api/command_pb.ts';
import { kvService } from '../../../api/kv_pb.ts';
import { Auth } from '../../../machine/auth/auth.ts';
import { TRUSTED } from '../../../machine/auth/principal.ts';
import { range } from '../../../machine/requests.ts';
import { serveMembers } from '../../served.fixture.ts';
import { MemoryClient } from '../../transport/memory.fixture.ts';
import { enableAuth, methodsOf } from '../services.fixture.ts';
import { TokenRenewals } from './token-renewals.ts';

const TTL_MS = 10_000;

/** A member with a manual clock, which has just granted the token `digest`. */
function grantToken(hasFixedTokenTtl = false) {
  const [auth, storage] = [new Auth(), new MemoryStorage()];
  const state = { nowMs: 0, writes: 0, hasLeader: true };
  const renewals = new TokenRenewals({
    tokenTtlMs: TTL_MS,
    hasFixedTokenTtl,
    environment: { now: () => state.nowMs },
    call: async (request) => {
      state.writes += 1;
      if (!state.hasLeader) throw new NoLeaderError();
      return auth.execute(request, { principal: TRUSTED, timeMs: state.nowMs }, storage);
    },
  });
  renewals.onGrant('digest');
  auth.tokens.grant('digest', '1:ann', renewals.validMs, storage);
  const isValidAt = (nowMs: number): boolean => {
    state.nowMs = nowMs;
    auth.tokens.reload(storage);
    auth.tokens.expire(nowMs, storage);
    return auth.tokens.principalOf('digest') === '1:ann';
  };
  return { auth, storage, state, renewals, isValidAt };
}

test('a token stays valid for its TTL after each use, and at most 10% longer', () => {
  for (const lastUseMs of [0, 990, 1_000, 1_990, 55_550]) {
    const { renewals, state, isValidAt } = grantToken();
    for (let nowMs = 0; nowMs <= lastUseMs; nowMs += 10) {
      assert.ok(isValidAt(nowMs));
      renewals.onUse('digest');
    }
    assert.equal(state.writes, Math.floor(lastUseMs / 1_000));
    assert.deepEqual([isValidAt(lastUseMs + TTL_MS), isValidAt(lastUseMs + TTL_MS + 1_000)], [true, false]);
  }
});

test('a token with a fixed TTL expires although it is used', () => {
  const { renewals, isValidAt } = grantToken(true);
  assert.ok(isValidAt(TTL_MS - 1));
  renewals.onUse('digest');
  assert.equal(isValidAt(TTL_MS), false);
});

test('a renewal neither revives nor shortens a token, and only members can request one', () => {
  const { auth, storage, isValidAt } = grantToken();
  const renew = (ttlMs: number, principal = TRUSTED) =>
    auth.execute(AuthRequest.of({ action: 'renewToken', hash: 'digest', ttlMs }), { principal, timeMs: 0 }, storage);
  renew(1);
  assert.ok(isValidAt(TTL_MS));
  assert.equal(renew(100 * TTL_MS, '1:root')?.code, 'permissionDenied');
  auth.tokens.revokeAll(storage);
  renew(100 * TTL_MS);
  assert.ok(!isValidAt(TTL_MS));
});

test('a failed token renewal is retried at a later use', async () => {
  const { renewals, state, isValidAt } = grantToken();
  Object.assign(state, { nowMs: 5_000, hasLeader: false });
  renewals.onUse('digest');
  await setImmediate();
  Object.assign(state, { nowMs: 6_000, hasLeader: true });
  renewals.onUse('digest');
  assert.ok(isValidAt(6_000 + TTL_MS));
});

test('using a token at one member renews it at all members', async (t) => {
  const served = await serveMembers(['a', 'b', 'c']);
  t.after(() => Promise.all(served.map((one) => one[Symbol.asyncDispose]())));
  const [a, b, c] = served.map(({ member }) => member);
  assert.ok(await a.catchUp(60_000));
  const token = await enableAuth(new MemoryClient(methodsOf(t, a)));
  assert.ok(await c.catchUp(60_000));
  const { expiresAtMs } = c.auth.tokens;
  const { revision } = c.auth.state;
  await until(
    async () => {
      await new MemoryClient(methodsOf(t, b), { token }).request(kvService.range, range(Buffer.from('k'))).read();
      return c.auth.tokens.expiresAtMs > expiresAtMs || undefined;
    },
    () => 'the renewal to reach another member',
  );
  assert.equal(c.auth.state.revision, revision);
});
