import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { authService } from '../../api/auth_pb.ts';
import { clusterService } from '../../api/cluster_pb.ts';
import { electionService } from '../../api/election_pb.ts';
import { kvService } from '../../api/kv_pb.ts';
import { leaseService } from '../../api/lease_pb.ts';
import { lockService } from '../../api/lock_pb.ts';
import { maintenanceService } from '../../api/maintenance_pb.ts';
import { status } from '../../api/status-codes.ts';
import { WatchCreate, watchService } from '../../api/watch_pb.ts';
import { put, range } from '../../machine/requests.ts';
import { FakeMember } from '../member/fake-member.fixture.ts';
import { MemoryClient } from '../transport/memory.fixture.ts';
import { methodsOf } from './services.fixture.ts';

const KEY = Buffer.from('key');
const NO_LEADER = { code: status.UNAVAILABLE, details: 'etcdserver: no leader' };

test('every method refuses a call with hasleader while there is no leader', async (t) => {
  const member = new FakeMember();
  const methods = methodsOf(t, member);
  const client = new MemoryClient(methods, { hasleader: 'true' });
  const staleRead = range(KEY, { stale: true });
  assert.equal((await client.request(kvService.range, staleRead).read())?.count, 0);
  member.standing = { leader: null };
  const services = [kvService, watchService, leaseService, lockService, electionService];
  for (const method of [...services, authService, clusterService, maintenanceService].flatMap(Object.values))
    await assert.rejects(client.open(method).read(), NO_LEADER, method.path);
  assert.equal((await new MemoryClient(methods).request(kvService.range, staleRead).read())?.count, 0);
});

/** Serves a member whose periodic checks run only when `check` is called. */
function serveWithManualChecks(t: TestContext) {
  const member = new FakeMember();
  const timers: (() => void)[] = [];
  t.mock.method(member.environment, 'repeat', (_intervalMs: number, callback: () => void) => {
    timers.push(callback);
    return () => undefined;
  });
  const check = (leader: string | null): void => {
    member.standing = { leader };
    for (const timer of timers) timer();
  };
  return { member, check, methods: methodsOf(t, member) };
}

test('a request times out after five checks in a row without a leader, unless it is a stale read', async (t) => {
  const { member, check, methods } = serveWithManualChecks(t);
  member.instead = () => new Promise(() => undefined);
  const client = new MemoryClient(methods);
  const write = client.request(kvService.put, put(KEY, KEY));
  client.request(kvService.range, range(KEY, { stale: true }));
  const aborted = () => member.calls.map(({ options }) => options.signal?.aborted);
  for (const leader of [null, null, null, null, 'fake', null, null, null, null]) check(leader);
  assert.deepEqual(aborted(), [false, false]);
  check(null);
  assert.deepEqual(aborted(), [true, false]);
  await assert.rejects(write.read(), { code: status.UNAVAILABLE, details: 'etcdserver: request timed out' });
});

test('streams with hasleader survive an election, and end when the member stays without a leader', async (t) => {
  const { check, methods } = serveWithManualChecks(t);
  const client = new MemoryClient(methods, { hasleader: 'true' });
  const [watch, patientWatch] = [client, new MemoryClient(methods)].map((one) => one.open(watchService.watch));
  const keepAlive = client.open(leaseService.leaseKeepAlive);
  const observe = client.request(electionService.observe, { name: KEY });
  for (const leader of [null, 'fake', null]) check(leader);
  watch.send(WatchCreate.of({ key: KEY }));
  assert.equal((await watch.read())?.created, true);
  check(null);
  for (const stream of [watch, keepAlive, observe]) await assert.rejects(stream.read(), NO_LEADER);
  patientWatch.send(WatchCreate.of({ key: KEY }));
  assert.equal((await patientWatch.read())?.created, true);
});

test('a watch with hasleader is accepted during an election, and ends if no leader follows', async (t) => {
  const { member, check, methods } = serveWithManualChecks(t);
  t.mock.method(member.environment, 'now', () => 5_000);
  member.standing = { leader: null };
  member.leaderLostAtMs = 4_900;
  const client = new MemoryClient(methods, { hasleader: 'true' });
  const watch = client.open(watchService.watch);
  watch.send(WatchCreate.of({ key: KEY }));
  assert.equal((await watch.read())?.created, true);
  await assert.rejects(client.open(kvService.put).read(), NO_LEADER);
  for (const leader of [null, null]) check(leader);
  await assert.rejects(watch.read(), NO_LEADER);
  member.leaderLostAtMs = 3_000;
  await assert.rejects(client.open(watchService.watch).read(), NO_LEADER);
});
