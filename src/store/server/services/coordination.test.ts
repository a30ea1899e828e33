import assert from 'node:assert/strict';
import { test } from 'node:test';
import { status } from '@grpc/grpc-js';
import { deadlineIdAfter, ttlId } from '../../api/deadline.ts';
import { LeaseGrantRequest, leaseService } from '../../api/lease_pb.ts';
import { LockRequest, lockService } from '../../api/lock_pb.ts';
import { serveEtcd } from '../etcd.ts';
import { startMember } from '../member/start-member.ts';
import { TestClient } from '../transport/grpc/test-client.fixture.ts';

test('a member that stops fails its lock waiters at once', async (t) => {
  const member = await startMember({ name: 'a', directory: null, cluster: null });
  t.after(() => member.close());
  const server = await serveEtcd({ member, host: '127.0.0.1', port: 0 });
  using client = new TestClient(server.address);
  const name = Buffer.from('l');
  const { id: lease } = await client.call(leaseService.leaseGrant, LeaseGrantRequest.of({ ttlSeconds: 60 }));
  await client.call(lockService.lock, LockRequest.of({ name, lease }));
  const waiting = client.call(lockService.lock, LockRequest.of({ name }));
  while (member.status().revision < 3) await new Promise(setImmediate); // until the waiter's key exists
  const refused = assert.rejects(waiting, {
    code: status.UNAVAILABLE,
    details: /not executed.*the member is shutting down/,
  });
  await server.close();
  await refused;
});

test('a lock rejects a lease id that is reserved for key TTLs, unless the store has avoidsDeadlines set', async (t) => {
  for (const avoidsDeadlines of [false, true]) {
    const member = await startMember({ name: 'a', directory: null, cluster: null, avoidsDeadlines });
    const server = await serveEtcd({ member, host: '127.0.0.1', port: 0 });
    t.after(() => server.close().then(() => member.close()));
    using client = new TestClient(server.address);
    for (const lease of [ttlId(60_000), deadlineIdAfter(1e13)]) {
      const lock = () => client.call(lockService.lock, LockRequest.of({ name: Buffer.from(`${lease}`), lease }));
      if (avoidsDeadlines)
        await client.call(leaseService.leaseGrant, LeaseGrantRequest.of({ id: lease, ttlSeconds: 60 }));
      await (avoidsDeadlines ? lock() : assert.rejects(lock(), { details: /needs a granted lease/ }));
    }
  }
});
