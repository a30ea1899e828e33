import assert from 'node:assert/strict';
import { it } from 'node:test';
import { status } from '../../api/status-codes.ts';
import { localClock } from '../kv/clock.ts';
import { op } from '../kv/operations.ts';
import { toCallFailure } from './call-failure.ts';
import type { Endpoint } from './endpoint.ts';
import { RemoteBackend } from './remote.ts';

it('a call that times out during a reconnect backoff reports the connection failure', async () => {
  let nowMs = 0;
  const endpoint = (address: string): Endpoint => ({
    address,
    isBackingOff: () => true,
    backedOff: async (waitMs) => {
      nowMs += waitMs;
    },
    connected: () => assert.fail(),
    send: () => assert.fail(),
    watch: () => assert.fail(),
    close: () => {},
  });
  const backend = new RemoteBackend(['a:1'], endpoint, 500, { ...localClock, now: () => nowMs });
  await assert.rejects(backend.call(op.put('k', 'v'), undefined), { message: /: a:1: cannot connect$/ });
});

it('a gRPC status without a message still gives a reason', () => {
  const failure = toCallFailure({ code: status.UNAVAILABLE, details: '' });
  assert.deepEqual(failure, { type: 'unknown', why: 'gRPC status 14 without a message' });
});
