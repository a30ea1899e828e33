import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../../../test/support/until.ts';
import { authService } from '../../api/auth_pb.ts';
import { clusterService } from '../../api/cluster_pb.ts';
import { kvService } from '../../api/kv_pb.ts';
import { leaseService } from '../../api/lease_pb.ts';
import { maintenanceService } from '../../api/maintenance_pb.ts';
import { CoreReplica } from '../../sharding/core/replica.ts';
import { FakeMember } from '../member/fake-member.fixture.ts';
import { serveMembers } from '../served.fixture.ts';
import { MemoryClient } from '../transport/memory.fixture.ts';
import { HeaderCache } from './header.ts';
import { extendTimeouts, methodsOf } from './services.fixture.ts';

const key = Buffer.from('key');
const NEED_A_LEADER = [
  [kvService.put, { key }],
  [kvService.range, { key }],
  [leaseService.leaseLeases, {}],
  [clusterService.memberList, { linearizable: true }],
];
const NEED_NO_LEADER = [
  [kvService.range, { key, stale: true }],
  [maintenanceService.status, {}],
  [clusterService.memberList, {}],
  [authService.authStatus, {}],
];

test('a header without a cluster id is not cached', (t) => {
  const member = new FakeMember();
  t.mock.method(member.environment, 'realNow', () => 0);
  member.standing = { clusterId: 0n };
  const cache = new HeaderCache(member);
  cache.withHeader({ revision: 1 });
  member.standing = { clusterId: 7n };
  assert.equal(cache.withHeader({ revision: 1 }).clusterId, 7n);
});

test("a new cluster's first replies wait for its id, which is chosen after the election", async (t) => {
  const { onMessage } = CoreReplica.prototype;
  const { mock } = t.mock.method(CoreReplica.prototype, 'onMessage', function (from, message) {
    if (message.type !== 'accepted') onMessage.call(this, from, message);
  });
  const served = await serveMembers(['a', 'b', 'c']);
  t.after(() => t.mock.restoreAll());
  t.after(() => Promise.all(served.map((one) => one[Symbol.asyncDispose]())));
  const members = served.map(({ member }) => member);
  for (const member of members) extendTimeouts(member);
  t.mock.method(members[0].environment, 'realNow', () => 0); // so that no wait times out on a busy machine
  const askAll = (requests) =>
    members.flatMap((member) => {
      const client = new MemoryClient(methodsOf(t, member));
      return requests.map(async ([method, fields]) => {
        const response = await client.request(method, method.request.of(fields)).read();
        return { member, path: method.path, response };
      });
    });

  const early = askAll(NEED_A_LEADER);
  await until(
    () => members.every(({ hasLeader }) => hasLeader) || undefined,
    () => 'no leader',
  );
  const late = askAll(NEED_NO_LEADER);
  await Promise.allSettled(members.map(({ keyspace }) => keyspace.catchUp({})));
  mock.restore();
  for (const { member, path, response } of await Promise.all([...early, ...late])) {
    const { clusterId, memberId } = member.status();
    assert.deepEqual([response.clusterId, response.memberId], [clusterId, memberId], path);
  }
});
