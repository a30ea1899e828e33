/** Tests how a client classifies the errors of a proxy that has already forwarded the request. */
import assert from 'node:assert/strict';
import { constants, createServer, connect as dial, type ServerHttp2Stream } from 'node:http2';
import { buffer } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { listen } from '../../../../test/support/ports.ts';
import { eventually, PATIENCE_MS } from '../../../../test/support/until.ts';
import { alarms } from '../../admin/alarms.ts';
import { Shards } from '../../admin/shards.ts';
import { LeaseRevokeRequest, LeasesRequest } from '../../api/lease_pb.ts';
import { status } from '../../api/status-codes.ts';
import { BackedStore } from '../../facade/backed-store.ts';
import { connect } from '../../facade/connect.ts';
import { serveMember } from '../../server/served.fixture.ts';
import { connectBackend } from '../connection.ts';
import { localClock } from '../kv/clock.ts';
import { Members } from '../members.ts';

type Fault = (stream: ServerHttp2Stream, requestBytes: number) => void;

const PATIENT = { timeoutMs: PATIENCE_MS };
const HEADERS = { ':status': 200, 'content-type': 'application/grpc' };

const reset = (code: number) => (stream) => stream.close(code);
const refuse = reset(constants.NGHTTP2_REFUSED_STREAM);
const httpStatus = (code: number) => (stream) => stream.respond({ ':status': code }, { endStream: true });
const grpcStatus = (code: number, text: string) => (stream) =>
  stream.respond({ ...HEADERS, 'grpc-status': code, 'grpc-message': encodeURI(text) }, { endStream: true });
const statusAfterHeaders = (code: number, text: string) => (stream) => {
  stream.respond(HEADERS, { waitForTrailers: true });
  stream
    .once('wantTrailers', () => stream.sendTrailers({ 'grpc-status': code, 'grpc-message': encodeURI(text) }))
    .end();
};

/** Forwards every call to a member. If `faultOf` returns a fault for the method, that replaces the member's response. */
async function serveBehindProxy(t: TestContext, faultOf: (method: string) => Fault | undefined) {
  const served = await serveMember();
  await served.member.catchUp(PATIENCE_MS);
  const upstream = dial(`http://${served.address}`);
  const sessions = new Set();
  const proxy = createServer().on('session', (session) => sessions.add(session));
  proxy.on('stream', async (stream, headers) => {
    const request = await buffer(stream.on('error', () => {}).iterator({ destroyOnReturn: false }));
    const forwarded = upstream.request(headers).end(request);
    const trailers = {};
    for (const event of ['response', 'trailers']) forwarded.on(event, (fields) => Object.assign(trailers, fields));
    const response = await buffer(forwarded);
    if (stream.destroyed) return;
    const fault = faultOf(headers[':path'].split('/').at(-1));
    if (fault !== undefined) return fault(stream, request.length - 5);
    stream.respond(HEADERS, { waitForTrailers: true });
    const fields = Object.entries(trailers).filter(([name]) => /^(grpc|coterie)-/.test(name));
    stream.once('wantTrailers', () => stream.sendTrailers(Object.fromEntries(fields))).end(response);
  });
  const address = `127.0.0.1:${await listen(proxy, 0)}`;
  const store = new BackedStore(connectBackend([address, served.address], PATIENT));
  const direct = new BackedStore(connectBackend([served.address], PATIENT));
  t.after(async () => {
    await Promise.all([store.close(), direct.close()]);
    for (const session of [upstream, ...sessions]) session.destroy();
    proxy.close();
    await served[Symbol.asyncDispose]();
  });
  return { address, store, direct, served };
}

const NO_PROOF: Record<string, Fault> = {
  REFUSED_STREAM: refuse,
  'a GOAWAY with the code REFUSED_STREAM': (stream) => stream.session.goaway(constants.NGHTTP2_REFUSED_STREAM),
  INADEQUATE_SECURITY: reset(constants.NGHTTP2_INADEQUATE_SECURITY),
  ...Object.fromEntries([400, 401, 403, 404, 429, 502, 503, 504].map((code) => [`HTTP ${code}`, httpStatus(code)])),
  ...Object.fromEntries(
    Object.entries(status).flatMap(([name, code]) => (code ? [[name, grpcStatus(code, 'no')]] : [])),
  ),
  ...Object.fromEntries(
    [
      [status.UNAVAILABLE, 'Stream refused by server'],
      [status.UNAVAILABLE, 'No connection established. Last error: null'],
      [status.INTERNAL, 'Failed to start HTTP/2 stream with error closed'],
      [status.UNAVAILABLE, 'the retry was not executed'],
      [status.UNAVAILABLE, 'the last attempt failed: etcdserver: no leader'],
      [status.UNKNOWN, 'the last attempt failed: raft proposal dropped'],
      [status.INTERNAL, 'coterie: internal error: not executed: a later step'],
      [status.RESOURCE_EXHAUSTED, 'grpc: received message larger than max (5000000 vs. 4194304)'],
    ].flatMap(([code, text]) => [
      [`"${text}"`, grpcStatus(code, text)],
      [`"${text}" after headers`, statusAfterHeaders(code, text)],
    ]),
  ),
};

test('a write that a proxy forwards and then fails runs once, and reports an unknown outcome', async (t) => {
  let fault: Fault;
  const { address, direct, served } = await serveBehindProxy(t, (method) =>
    method === 'Increment' ? fault : undefined,
  );
  const wrong = [];
  for (const name of Object.keys(NO_PROOF)) {
    fault = NO_PROOF[name];
    await using store = new BackedStore(connectBackend([address, served.address], PATIENT));
    const outcome = await store.increment(name).catch(({ code }) => code);
    const runs = (await direct.get(name))?.valueText;
    if (outcome !== 'unknownOutcome' || runs !== '1') wrong.push(`${name}: ${outcome}, ${runs} runs`);
  }
  assert.deepEqual(wrong, []);
});

test("the store's own status texts prove that a write was not executed, even without trailers", async (t) => {
  let fault: Fault;
  const { address } = await serveBehindProxy(t, (method) => (method === 'Put' ? fault : undefined));
  await using store = new BackedStore(connectBackend([address], PATIENT));
  for (const [code, text, expected] of [
    [status.UNAVAILABLE, 'etcdserver: no leader', 'unavailable'],
    [status.UNKNOWN, 'etcdserver: too many requests', 'unavailable'],
    [status.UNKNOWN, 'raft proposal dropped', 'unavailable'],
    [status.UNAVAILABLE, 'coterie: not executed, try again: busy', 'unavailable'],
    [status.FAILED_PRECONDITION, 'etcdserver: rpc not supported for learner', 'unavailable'],
    [status.UNIMPLEMENTED, 'unknown service etcdserverpb.KV', 'unavailable'],
    [status.PERMISSION_DENIED, 'etcdserver: permission denied', 'permissionDenied'],
    [status.RESOURCE_EXHAUSTED, 'grpc: received message larger than max (SIZE vs. 1)', 'requestTooLarge'],
    [status.UNAVAILABLE, 'etcdserver: leader changed', 'unknownOutcome'],
    [status.UNAVAILABLE, 'etcdserver: server stopped', 'unknownOutcome'],
  ]) {
    fault = (stream, bytes) => grpcStatus(code, text.replace('SIZE', bytes))(stream);
    await assert.rejects(store.put('key', 'value'), { code: expected }, text);
  }
});

test("increments work behind a proxy that routes only etcd's methods", async (t) => {
  const { address } = await serveBehindProxy(t, (method) => (method === 'Increment' ? httpStatus(404) : undefined));
  await using store = new BackedStore(connectBackend([address], PATIENT));
  await assert.rejects(store.increment('first'), { code: 'unknownOutcome' });
  assert.equal(await store.increment('second'), 1);
});

test('a method that a proxy does not route is avoided by later writes, and used again once it is routed', async (t) => {
  let [fault, calls] = [httpStatus(404), 0];
  const { address } = await serveBehindProxy(t, (method) => (method === 'Increment' && ++calls ? fault : undefined));
  await using store = new BackedStore(connectBackend([address], PATIENT));
  await assert.rejects(store.increment('first'), { code: 'unknownOutcome' });
  let skippedMs = 0;
  const { now } = localClock;
  t.mock.method(localClock, 'now', () => now() + skippedMs);
  skippedMs += 61_000;
  assert.equal(await store.increment('second'), 1);
  await eventually(() => calls === 2);
  fault = undefined;
  skippedMs += 61_000;
  await eventually(async () => (await store.increment('second')) && calls > 3);
});

test('a lease grant that a proxy forwards and then fails creates only one lease', async (t) => {
  const faults = [refuse, httpStatus(502)];
  const { address, direct } = await serveBehindProxy(t, (method) =>
    method === 'LeaseGrant' ? faults.pop() : undefined,
  );
  await using store = connect(address, PATIENT);
  await using lease = await store.lease(600);
  const { leases } = await direct.queryLeases(LeasesRequest.of());
  assert.deepEqual([leases.map(({ id }) => id), lease.ttlSeconds], [[lease.id], 600]);
});

test('a lock is acquired and released although a proxy fails the first call of each method', async (t) => {
  const seen = new Set();
  const { address, direct } = await serveBehindProxy(t, (method) =>
    seen.has(method) ? undefined : seen.add(method) && refuse,
  );
  await using store = connect(address, PATIENT);
  await (await store.lock('lock', { ttlSeconds: 600 })).release();
  for (const method of ['LeaseGrant', 'LeaseRevoke', 'Txn']) assert.ok(seen.has(method), method);
  assert.notEqual(await direct.lock('lock', { ifAvailable: true }), null);
});

test('a retried lease revocation does not report leaseNotFound', async (t) => {
  const faults = [refuse];
  const { store } = await serveBehindProxy(t, (method) => (method === 'LeaseRevoke' ? faults.pop() : undefined));
  const { id } = await store.lease(600);
  await assert.rejects(store.queryLeases(LeaseRevokeRequest.of({ id })), { code: 'unknownOutcome' });
});

test('a change of shards or alarms that gets no response has an unknown outcome', async (t) => {
  let alarmCalls = 0;
  const isChange = (method) => method === 'Change' || (method === 'Alarm' && alarmCalls++ > 0);
  const { address, served } = await serveBehindProxy(t, (method) => (isChange(method) ? httpStatus(502) : undefined));
  await using shards = new Shards([address], {}, { onProgress() {}, onObstacle() {} });
  await assert.rejects(shards.change({ type: 'drain', node: 'a' }), { code: 'unknownOutcome' });
  await served.member.call({ type: 'setAlarm', member: 1n, raised: true }, PATIENT);
  await assert.rejects(alarms([address], PATIENT, 'disarm'), { code: 'unknownOutcome' });
});

test('a membership change that may still take effect is not reported as rejected', async (t) => {
  await using served = await serveMember();
  await using members = new Members([served.address], PATIENT);
  for (const [refusal, code] of [
    ['no leader answered in time', 'unknownOutcome'],
    ['the leader stepped down, and the change may still take effect: ask again', 'unknownOutcome'],
    ['the name is taken', 'refused'],
  ]) {
    t.mock.method(served.member, 'changeMembers', async () => refusal);
    await assert.rejects(members.add('127.0.0.1:1', 'b', null), { code, message: new RegExp(refusal) });
  }
});
