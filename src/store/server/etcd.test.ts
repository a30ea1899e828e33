import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { connect as connectSocket, createServer, Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { Client, credentials, status } from '@grpc/grpc-js';
import { until } from '../../../test/support/until.ts';
import { bytes as utf8 } from '../../../test/support/values.ts';
import { VERSION } from '../../kernel/version.ts';
import { authService, Credentials } from '../api/auth_pb.ts';
import { UnavailableError, UnknownOutcomeError } from '../api/calls/errors.ts';
import { clusterService, MemberListRequest } from '../api/cluster_pb.ts';
import type { StoreResponse } from '../api/command_pb.ts';
import { Empty } from '../api/header_pb.ts';
import {
  CompactRequest,
  Compare,
  DeleteRequest,
  kvService,
  type Operation,
  PutRequest,
  RangeRequest,
  TxnRequest,
} from '../api/kv_pb.ts';
import { AlarmRequest, DowngradeRequest, HashKVRequest, maintenanceService } from '../api/maintenance_pb.ts';
import { refuse } from '../api/refusal.ts';
import { describeMember } from '../client/backends/remote.ts';
import { isStaleRead } from '../machine/validate.ts';
import { createMemberServer, type EtcdServer, serveEtcd } from './etcd.ts';
import { FakeMember } from './member/fake-member.fixture.ts';
import { TestClient } from './transport/grpc/test-client.fixture.ts';

interface Fixture {
  readonly member: FakeMember;
  readonly server: EtcdServer;
  readonly client: TestClient;
}

async function start(t: TestContext): Promise<Fixture> {
  const member = new FakeMember();
  const server = await serveEtcd({ member, host: '127.0.0.1', port: 0 });
  const client = new TestClient(server.address);
  t.after(() => {
    client[Symbol.dispose]();
    return server.close();
  });
  return { member, server, client };
}

const put = (key: string, value: string): PutRequest => PutRequest.of({ key: utf8(key), value: utf8(value) });
const get = (key: string, fields: Partial<RangeRequest> = {}): RangeRequest =>
  RangeRequest.of({ key: utf8(key), ...fields });
const HEADER = { clusterId: 0xc0_7e_21_eb_ad_c0_ff_een, memberId: 0xfeed_face_cafe_beefn, round: 7 };

test('a value put can be read back, and every header has the member id and the revision', async (t) => {
  const { client } = await start(t);
  const answered = { ...HEADER, revision: 2 };
  assert.deepEqual(await client.call(kvService.put, put('k', 'v')), { type: 'put', ...answered, previous: null });
  const { kvs, ...response } = await client.call(kvService.range, get('k'));
  assert.deepEqual(response, { type: 'range', ...answered, count: 1, more: false });
  assert.deepEqual(kvs, [
    { key: utf8('k'), value: utf8('v'), createRevision: 2, modRevision: 2, version: 1, lease: 0n },
  ]);
});

test('a delete returns the number of deleted keys, and their previous values if requested', async (t) => {
  const { client } = await start(t);
  for (const key of ['a', 'b', 'c']) await client.call(kvService.put, put(key, key));
  const range = DeleteRequest.of({ key: utf8('a'), end: utf8('c'), previous: true });
  const { deleted, previous } = await client.call(kvService.deleteRange, range);
  assert.equal(deleted, 2);
  assert.deepEqual(
    previous.map(({ value }) => Buffer.from(value).toString()),
    ['a', 'b'],
  );
});

test('a transaction returns a response per operation, whose header has only the revision', async (t) => {
  const { client } = await start(t);
  await client.call(kvService.put, put('k', 'v'));
  const held = Compare.of({ key: utf8('k'), target: 'value', value: utf8('v') });
  const txn = TxnRequest.of({ compares: [held], success: [put('new', 'v'), get('new')] });
  const { responses, ...response } = await client.call(kvService.txn, txn);
  assert.deepEqual(response, { type: 'txn', ...HEADER, revision: 3, succeeded: true });
  assert.deepEqual(responses[0], { type: 'put', revision: 3, previous: null });
  assert(responses[1]?.type === 'range');
  assert.equal(responses[1].count, 1);
});

test('a transaction is served as a stale read only if all its ranges are serializable', async (t) => {
  const { member, client } = await start(t);
  const wasStale = async (call: Promise<unknown>): Promise<boolean> => {
    await call;
    const request = member.calls.at(-1)?.request;
    return request !== undefined && isStaleRead(request);
  };
  const txn = (...success: Operation[]): Promise<unknown> => client.call(kvService.txn, TxnRequest.of({ success }));
  const stale = (key: string): RangeRequest => get(key, { stale: true });
  assert.equal(await wasStale(client.call(kvService.range, get('k'))), false);
  assert.equal(await wasStale(client.call(kvService.range, stale('k'))), true);
  assert.equal(await wasStale(txn(stale('a'), stale('b'))), true);
  assert.equal(await wasStale(txn(stale('a'), get('b'))), false);
  assert.equal(await wasStale(txn(stale('a'), put('b', 'v'))), false);
  assert.equal(await wasStale(txn()), false);
});

test('store errors have the same gRPC status and text as in etcd', async (t) => {
  const { member, client } = await start(t);
  const expected = {
    compacted: status.OUT_OF_RANGE,
    emptyKey: status.INVALID_ARGUMENT,
    leaseNotFound: status.NOT_FOUND,
    noSpace: status.RESOURCE_EXHAUSTED,
    leaseExists: status.FAILED_PRECONDITION,
  };
  for (const [name, code] of Object.entries(expected)) {
    const refusal = refuse(name as keyof typeof expected);
    member.instead = async () => refusal;
    const error = { code, details: refusal.message };
    await assert.rejects(client.call(kvService.put, put('k', 'v')), error, name);
  }
});

test('an invalid request is rejected with the same error as in etcd', async (t) => {
  const { client } = await start(t);
  const invalid = (details: string) => ({ code: status.INVALID_ARGUMENT, details });
  const { range, txn } = kvService;
  const large = PutRequest.of({ key: utf8('k'), value: Buffer.alloc(1.5 * 1024 * 1024) });
  await assert.rejects(client.call(kvService.put, put('', 'v')), invalid('etcdserver: key is not provided'));
  await assert.rejects(client.call(kvService.put, large), invalid('etcdserver: request is too large'));
  const txnOf = (success: Operation[]): Promise<unknown> => client.call(txn, TxnRequest.of({ success }));
  const duplicate = invalid('etcdserver: duplicate key given in txn request');
  await assert.rejects(txnOf([put('k', '1'), put('k', '2')]), duplicate);
  const many = Array.from({ length: 129 }, (_, i) => put(`${i}`, 'v'));
  await assert.rejects(txnOf(many), invalid('etcdserver: too many operations in txn request'));
  // Values that our codec cannot encode: sort order 3, sort target -1, an empty operation, compare target 9.
  const raw = (path: string, hex: string): Promise<unknown> => client.callRaw(path, Buffer.from(hex, 'hex'));
  await assert.rejects(raw(range.path, '0a016b2803'), invalid('etcdserver: invalid sort option'));
  const minusOne = 'ffffffffffffffffff01';
  await assert.rejects(raw(range.path, `0a016b30${minusOne}`), invalid('etcdserver: invalid sort option'));
  await assert.rejects(raw(txn.path, '1200'), invalid('etcdserver: key not found'));
  await assert.rejects(raw(txn.path, '0a0510091a016b'), {
    code: status.INVALID_ARGUMENT,
    details: /target must be .* got 9/,
  });
});

test('reads at compacted or future revisions fail with OUT_OF_RANGE', async (t) => {
  const { client } = await start(t);
  for (const value of ['1', '2', '3']) await client.call(kvService.put, put('k', value));
  await client.call(kvService.compact, CompactRequest.of({ revision: 3 }));
  await assert.rejects(client.call(kvService.range, get('k', { revision: 2 })), {
    code: status.OUT_OF_RANGE,
    details: 'etcdserver: mvcc: required revision has been compacted',
  });
  await assert.rejects(client.call(kvService.range, get('k', { revision: 9 })), {
    code: status.OUT_OF_RANGE,
    details: 'etcdserver: mvcc: required revision is a future revision',
  });
  assert.equal((await client.call(kvService.range, get('k', { revision: 3 }))).count, 1);
});

test('malformed bytes are rejected with a reason, and a huge revision is a future revision', async (t) => {
  const { client } = await start(t);
  const { path } = kvService.range;
  await assert.rejects(client.callRaw(path, Buffer.from('0aff', 'hex')), {
    code: status.INVALID_ARGUMENT,
    details: 'coterie: cannot read the message at byte 2 of 2: the message ends inside a number',
  });
  await assert.rejects(client.callRaw(path, Buffer.from('0a016b20ffffffffffffffff7f', 'hex')), {
    code: status.OUT_OF_RANGE,
    details: 'etcdserver: mvcc: required revision is a future revision',
  });
});

test('a compressed request is accepted, unless it decompresses beyond the size limit', async (t) => {
  const { member, server } = await start(t);
  const grpc = new Client(server.address, credentials.createInsecure(), { 'grpc.default_compression_algorithm': 2 });
  t.after(() => grpc.close());
  const { path, request, response } = kvService.put;
  const encode = (asked: PutRequest): Buffer => Buffer.from(request.encode(asked));
  const call = (asked: PutRequest): Promise<unknown> =>
    new Promise((resolve, reject) => {
      grpc.makeUnaryRequest(path, encode, response.decode, asked, (error, answer) =>
        error === null ? resolve(answer) : reject(error),
      );
    });
  await call(put('k', 'v'.repeat(10_000)));
  const huge = PutRequest.of({ key: utf8('k'), value: Buffer.alloc(3 * 1024 * 1024) });
  await assert.rejects(call(huge), { code: status.RESOURCE_EXHAUSTED });
  assert.equal(member.calls.length, 1);
});

test('a message larger than 2 MiB is rejected unread', async (t) => {
  const { member, client } = await start(t);
  const huge = PutRequest.of({ key: utf8('k'), value: Buffer.alloc(2 * 1024 * 1024) });
  await assert.rejects(client.call(kvService.put, huge), { code: status.RESOURCE_EXHAUSTED });
  assert.deepEqual(member.calls, []);
});

test('not-executed, unknown-outcome and internal errors are reported differently', async (t) => {
  const { member, client } = await start(t);
  const failWith = (error: Error): Promise<unknown> => {
    member.instead = () => Promise.reject(error);
    return client.call(kvService.put, put('k', 'v'));
  };
  await assert.rejects(failWith(new UnavailableError('too much to do')), {
    code: status.UNAVAILABLE,
    details: 'coterie: not executed, try again: too much to do',
  });
  await assert.rejects(failWith(new UnknownOutcomeError('the leader went away')), {
    code: status.UNAVAILABLE,
    details: 'etcdserver: request timed out',
  });
  await assert.rejects(failWith(new Error('a bug')), { code: status.INTERNAL, details: /internal error: a bug/ });
  member.standing = { leader: null };
  await assert.rejects(failWith(new UnavailableError('nobody leads')), {
    code: status.UNAVAILABLE,
    details: 'etcdserver: no leader',
  });
});

test("a call's timeout is the client's deadline, or else the member's default", async (t) => {
  const { member, client } = await start(t);
  await client.call(kvService.put, put('k', 'v'));
  await client.call(kvService.put, put('k', 'v'), { timeoutMs: 60_000 });
  const [without, with60s] = member.calls.map(({ options }) => options.timeoutMs);
  assert.equal(without, undefined);
  // The member adds 2 ms, by which its timers can fire early.
  assert(with60s !== undefined && with60s > 50_000 && with60s <= 60_002, `${with60s}`);
});

test('a call that is cancelled, or whose deadline passes, aborts its signal; a completed call does not', async (t) => {
  const { member, client } = await start(t);
  const never = new Promise<StoreResponse>(() => {});
  const signals = Array.from({ length: 2 }, () => Promise.withResolvers<AbortSignal>());
  member.instead = (_request, { signal }) => {
    if (signal !== undefined) signals[member.calls.length - 1]?.resolve(signal);
    return never;
  };
  const cancelled = async (index: number): Promise<void> => {
    const signal = await signals[index]?.promise;
    assert(signal !== undefined);
    if (!signal.aborted) await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
  };

  const abort = new AbortController();
  const call = client.call(kvService.put, put('k', 'v'), { signal: abort.signal });
  await signals[0]?.promise;
  abort.abort();
  await assert.rejects(call, { code: status.CANCELLED });
  await cancelled(0);

  // Retry until the call reaches the member before its deadline, which can take a while on a busy machine.
  for (let timeoutMs = 20; member.calls.length < 2; timeoutMs *= 2) {
    await assert.rejects(client.call(kvService.put, put('k', 'v'), { timeoutMs }), { code: status.DEADLINE_EXCEEDED });
  }
  await cancelled(1);

  member.instead = null;
  for (let i = 0; i < 3; i += 1) await client.call(kvService.put, put('k', 'v'));
  assert.deepEqual(
    member.calls.slice(-3).map(({ options }) => options.signal?.aborted),
    [false, false, false],
  );
});

test("Status reports the member in etcd's format", async (t) => {
  const { member, client } = await start(t);
  await client.call(kvService.put, put('k', 'v'));
  member.diskSpace = { spareBytes: 1_000 };
  const response = await client.call(maintenanceService.status, Empty.of());
  const { storageBytes, storageBytesInUse } = member.status();
  assert.deepEqual(response, {
    ...HEADER,
    revision: 2,
    version: '3.7.0',
    leaderId: HEADER.memberId,
    chosenSlot: 1,
    appliedSlot: 1,
    errors: [],
    learner: false,
    storageBytes,
    storageBytesInUse,
    sessions: 1,
    sessionBytes: 72,
    answerBytes: 0,
    deadlinesConvertedAtMs: 0,
    groups: 0,
    leaderlessGroups: 0,
    underReplicatedGroups: 0,
    replicationFactor: 0,
    isRecovering: false,
    corruptReplicas: [],
    damagedReplicas: [],
    unwritableGroups: [],
    blockedTransfers: [],
    stalledDisks: [],
    absentLeaderDomain: '',
    awaitedMembers: [],
    reachableMembers: [],
    unreachableMembers: [],
    isRestoring: false,
    storageBytesMax: storageBytes + 1_000,
    hasNoQuota: true,
    coterieVersion: VERSION,
    ...{ historyBytes: 0, isMostlyHistory: false, keepHistoryMs: 0, keepHistoryRevisions: 0 },
    ...{ keepHistoryRevisionsMin: 0, keepsAllHistory: false, hasRetentionSetting: false },
    ...{ clientCertificateExpiresAtMs: 0, peerCertificateExpiresAtMs: 0, caCertificateExpiresAtMs: 0 },
    crlExpiresAtMs: 0,
    embedded: null,
    ...{ disk: null, otherDisks: [], lastBackupServedAtMs: 0, backup: null, leases: 0 },
    storageVersion: '3.6.0',
    downgrade: { enabled: false, targetVersion: '' },
  });
  member.standing = { leader: null, leaderId: 0n };
  const { leaderId, errors } = await client.call(maintenanceService.status, Empty.of());
  assert.deepEqual({ leaderId, errors }, { leaderId: 0n, errors: ['etcdserver: no leader'] });
});

test('the member list has URLs, except for a client address that is not yet announced', async (t) => {
  const { member, client } = await start(t);
  const [self] = member.status().members;
  assert(self !== undefined);
  member.standing = { members: [self, { ...self, id: 2n, name: 'b', clientAddress: '', learner: true }] };
  const { members } = await client.call(clusterService.memberList, MemberListRequest.of());
  const peerUrls = ['http://127.0.0.1:2380'];
  assert.deepEqual(members, [
    {
      id: HEADER.memberId,
      name: 'fake',
      peerUrls,
      clientUrls: ['http://127.0.0.1:2379'],
      learner: false,
      reserved: '',
      hasNoPeerPort: false,
      isHiddenLearner: false,
      instance: '',
      predecessor: '',
    },
    {
      id: 2n,
      name: '',
      peerUrls,
      clientUrls: [],
      learner: true,
      reserved: 'b',
      hasNoPeerPort: false,
      isHiddenLearner: false,
      instance: '',
      predecessor: '',
    },
  ]);
});

test('under coterie etcd, a joining member is an unstarted voter for etcd, and a learner for Coterie', async (t) => {
  const { member, client } = await start(t);
  const [self] = member.status().members;
  const advertised = { name: 'given', peerUrls: [], clientUrls: [] };
  const joining = { ...self, id: 2n, name: 'b', learner: true, isJoining: true, advertised };
  member.standing = { members: [{ ...self, advertised }, joining] };
  const [, listed] = (await client.call(clusterService.memberList, MemberListRequest.of())).members;
  assert.deepEqual([listed.name, listed.learner], ['', false]);
  assert.partialDeepStrictEqual(describeMember(listed), { name: 'b', learner: true });
});

test("a downgrade is refused with etcd's errors", async (t) => {
  const { client } = await start(t);
  for (const [action, version, code, details] of [
    ['validate', '3.5', status.INVALID_ARGUMENT, 'etcdserver: invalid downgrade target version'],
    ['enable', '3.5.0', status.INVALID_ARGUMENT, 'etcdserver: invalid downgrade target version'],
    ['enable', 'three', status.INVALID_ARGUMENT, 'etcdserver: wrong downgrade target version format'],
    ['cancel', '', status.FAILED_PRECONDITION, 'etcdserver: no inflight downgrade job'],
  ] as const) {
    const request = DowngradeRequest.of({ action, version });
    await assert.rejects(client.call(maintenanceService.downgrade, request), { code, details });
  }
});

test('a port in use or a non-local address gives an error with a remedy', async (t) => {
  const { server, member } = await start(t);
  await assert.rejects(serveEtcd({ member, host: '127.0.0.1', port: server.port }), {
    code: 'portInUse',
    message: `cannot listen on ${server.address}: the port is in use; stop the program that is using it, or choose another one`,
  });
  await assert.rejects(serveEtcd({ member, host: '192.0.2.1', port: 0 }), {
    code: 'addressUnavailable',
    message: /^cannot listen on 192\.0\.2\.1:0: this machine has no such address; give an address of this machine/,
  });
});

test('closing waits for the calls in flight, and leaves the port free', async (t) => {
  const { member, server, client } = await start(t);
  const reached = Promise.withResolvers<void>();
  const answer = Promise.withResolvers<StoreResponse>();
  member.instead = () => {
    reached.resolve();
    return answer.promise;
  };
  const call = client.call(kvService.put, put('k', 'v'));
  await reached.promise;
  const closed = server.close();
  answer.resolve(refuse('leaseNotFound'));
  await assert.rejects(call, { code: status.NOT_FOUND });
  await closed;
  const next = createServer().listen(server.port, '127.0.0.1');
  await once(next, 'listening');
  next.close();
});

test('closing ends a call that takes too long with an unknown outcome', async (t) => {
  const { member, server, client } = await start(t);
  const reached = Promise.withResolvers<AbortSignal | undefined>();
  member.instead = (_request, { signal }) => {
    reached.resolve(signal);
    return new Promise(() => {});
  };
  const call = client.call(kvService.put, put('k', 'v'));
  const signal = await reached.promise;
  const ended = assert.rejects(call, {
    code: status.UNAVAILABLE,
    details: 'etcdserver: server stopped',
  });
  await Promise.all([server.close(), ended]);
  assert.equal(signal?.aborted, true);
});

test('closing does not wait for a client that never finishes its request', async (t) => {
  const { server } = await start(t);
  const session = connect(`http://${server.address}`);
  session.on('error', () => {});
  await once(session, 'connect');
  const stream = session.request({
    ':method': 'POST',
    ':path': kvService.put.path,
    'content-type': 'application/grpc',
    te: 'trailers',
  });
  stream.on('error', () => {});
  stream.write(Buffer.alloc(3)); // an incomplete frame header
  await new Promise((resolve) => session.ping(resolve));
  const closed = server.close();
  await until(
    () => stream.closed || undefined,
    () => 'the server keeps the call open',
  );
  await closed;
});

test('a connection that is not HTTP/2 gets no response, and the server keeps serving', async (t) => {
  const { server, client } = await start(t);
  const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
  const settings = Buffer.from('000000040000000000', 'hex');
  const noise = Buffer.alloc(100, 0x5a);
  for (const bytes of [Buffer.from('GET / HTTP/1.1\r\n\r\n'), noise, Buffer.concat([preface, settings, noise])]) {
    const socket = connectSocket(server.port, '127.0.0.1');
    socket.resume().on('error', () => {});
    socket.write(bytes);
    await until(
      () => socket.closed || undefined,
      () => `the server keeps the connection that sent ${bytes}`,
    );
  }
  const reset = connectSocket(server.port, '127.0.0.1');
  await once(reset, 'connect');
  reset.write(preface);
  reset.resetAndDestroy();
  await assert.doesNotReject(client.call(kvService.put, put('k', 'v')));
});

test('HashKV is equal for equal data at a revision, regardless of later writes', async (t) => {
  const [one, other] = [await start(t), await start(t)];
  const hash = async ({ client }: Fixture, revision = 0): Promise<number> =>
    (await client.call(maintenanceService.hashKV, HashKVRequest.of({ revision }))).hash;
  for (const { client } of [one, other]) await client.call(kvService.put, put('k', 'v'));
  const before = await hash(one);
  assert.equal(await hash(other), before);
  await one.client.call(kvService.put, put('k', 'w'));
  assert.notEqual(await hash(one), before);
  assert.equal(await hash(one, 2), before);
  const future = { code: status.OUT_OF_RANGE, details: 'etcdserver: mvcc: required revision is a future revision' };
  await assert.rejects(hash(one, 9), future);
});

test('a full store reports an alarm in the alarm list and in the status', async (t) => {
  const { client, member } = await start(t);
  const alarms = async () => (await client.call(maintenanceService.alarm, AlarmRequest.of())).alarms;
  assert.deepEqual(await alarms(), []);
  member.standing = { isFull: true };
  assert.deepEqual(await alarms(), [{ member: HEADER.memberId, alarm: 'noSpace' }]);
  const { errors } = await client.call(maintenanceService.status, Empty.of());
  assert.deepEqual(errors, [`memberID:${HEADER.memberId} alarm:NOSPACE `]);
  const disarm = client.call(maintenanceService.alarm, AlarmRequest.of({ action: 'deactivate', alarm: 'noSpace' }));
  await assert.rejects(disarm, { code: status.FAILED_PRECONDITION, details: /the disks are full/ });
});

test('without authentication the user and role lists are empty, and logins fail', async (t) => {
  const { client } = await start(t);
  const header = { ...HEADER, revision: 1 };
  assert.deepEqual(await client.call(authService.roleList, Empty.of()), { ...header, roles: [] });
  assert.deepEqual(await client.call(authService.userList, Empty.of()), { ...header, users: [] });
  await assert.rejects(client.call(authService.authenticate, Credentials.of({ name: 'root', password: 'x' })), {
    code: status.FAILED_PRECONDITION,
    details: 'etcdserver: authentication is not enabled',
  });
});

test('a connection that arrives after close is destroyed', async () => {
  const closed = createMemberServer(new FakeMember());
  await closed.close();
  const late = new Socket();
  closed.accept(late);
  assert.ok(late.destroyed);
});
