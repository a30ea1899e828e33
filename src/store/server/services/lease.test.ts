import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { LeaseKeepAliveRequest, leaseService } from '../../api/lease_pb.ts';
import { FakeMember } from '../member/fake-member.fixture.ts';
import { MemoryClient } from '../transport/memory.fixture.ts';
import { methodsOf } from './services.fixture.ts';

/** Opens a keep-alive stream on which the renewals of lease 1 wait for `release`, and timers fire only on `expire`. */
function openStream(t: TestContext) {
  const member = new FakeMember();
  const blocked = Promise.withResolvers<void>();
  const timers = new Set<() => void>();
  t.mock.method(member, 'call', async ({ id }) => {
    if (id === 1n) await blocked.promise;
    return { type: 'leaseKeepAlive', revision: 1, id, ttlSeconds: 5 };
  });
  const stream = new MemoryClient(methodsOf(t, member)).open(leaseService.leaseKeepAlive);
  t.mock.method(member.environment, 'setTimer', (_delayMs, callback) => {
    timers.add(callback);
    return () => timers.delete(callback);
  });
  const expire = async (): Promise<void> => {
    await setImmediate();
    for (const callback of [...timers]) if (timers.delete(callback)) callback();
    await setImmediate();
  };
  for (const id of [1n, 2n]) stream.send(LeaseKeepAliveRequest.of({ id }));
  stream.finish();
  return { next: async () => (await stream.read())?.id, release: blocked.resolve, expire };
}

test('a briefly delayed renewal keeps its position in the response order', async (t) => {
  const { next, release, expire } = openStream(t);
  await expire();
  release();
  assert.deepEqual([await next(), await next(), await next()], [1n, 2n, undefined]);
});

test("a renewal that is blocked does not hold up the stream's other leases", async (t) => {
  const { next, release, expire } = openStream(t);
  for (let count = 0; count < 3; count += 1) await expire();
  release();
  assert.deepEqual([await next(), await next(), await next()], [2n, 1n, undefined]);
});
