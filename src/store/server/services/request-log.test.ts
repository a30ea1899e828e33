// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { until } from '../../../../test/support/until.ts';
import { connect } from '../../../exports/coterie.ts';
import { createClient, KeyValue, RpcClient } from '../../../exports/rpc.ts';
import { Reconfiguration } from '../../../replication/membership/reconfiguration.ts';
import { droppedLogLines } from '../../../runtimes/host/log.ts';
import { serveRequestReply } from '../../../store/server/request-reply.ts';
import { UnavailableError } from '../../api/calls/errors.ts';
import { kvService } from '../../api/kv_pb.ts';
import { refuse } from '../../api/refusal.ts';
import { status } from '../../api/status-codes.ts';
import { connectBackend, connectNatively } from '../../client/connection.ts';
import { actionOf, send, toForm } from '../../console/console.fixture.ts';
import { BackedStore } from '../../facade/backed-store.ts';
import { put, range, txn } from '../../machine/requests.ts';
import { realEnvironment } from '../real-environment.ts';
import { LONG_TIMEOUT, serveMember } from '../served.fixture.ts';
import { CANCELLED, CallRecord } from '../transport/call.ts';
import { MEMORY_ORIGIN } from '../transport/memory-call.ts';
import { redact } from './audit.ts';
import { CallCounts, PendingNativeCalls } from './call-counts.ts';
import { NO_LEADER, timedOut } from './failure.ts';
import { NativeLogin } from './native/login.ts';

const KEY = Buffer.from('greeting');
const SECRET = Buffer.from('SECRET');

function recorder() {
  const lines = [];
  const onLog = (text, fields) => fields?.method && lines.push(JSON.parse(JSON.stringify({ text, ...fields })));
  return { lines, onLog };
}

async function serve(t: TestContext, audit) {
  const { lines, onLog } = recorder();
  const served = await serveMember({ audit, onLog, slowRequestMs: Number.POSITIVE_INFINITY });
  t.after(() => served[Symbol.asyncDispose]());
  assert(await served.member.catchUp(60_000));
  const url = `http://${served.address}/`;
  const post = async (path, body, authorization = '') =>
    JSON.parse((await send(`${url}v3/${path}`, { authorization }, 'POST', JSON.stringify(body))).markup);
  const next = async () => {
    const line = await until(
      () => lines.shift(),
      () => 'a line',
    );
    assert.doesNotMatch(JSON.stringify(line), /SECRET/);
    return line;
  };
  return { ...served, url, post, next, lines };
}

/** Runs calls in virtual time. */
function meter(audit) {
  const { lines, onLog } = recorder();
  let nowMs = 0;
  const calls = new CallCounts({ ...realEnvironment, realNow: () => nowMs }, { onLog, audit });
  const run = (path, request, ms, failure = null) => {
    const [counts, call] = [calls.forPath(path), new CallRecord(MEMORY_ORIGIN)];
    counts.begin(call);
    counts.onRequest(call, request);
    nowMs += ms;
    counts.end(call, failure);
  };
  return { lines, calls, run };
}

test('a write is audited once on every transport, and a read is not', async (t) => {
  const { address, url, post, next, lines, member, monitor } = await serve(t, 'writes');
  const expectWrite = async () => {
    const line = await next();
    assert.match(line.text, /127\.0\.0\.1.* requestBytes=[1-9].*outcome="ok".*"key":"greeting".*"revision":\d/);
    return line;
  };
  for (const backend of [connectNatively, connectBackend]) {
    await using store = new BackedStore(backend([address], { timeoutMs: 60_000 }));
    await store.get('greeting');
    await store.put('greeting', 'SECRET');
    const shape = (text) => text.replace('alice', '').replaceAll(/\d+/g, '0');
    const page = readFileSync(new URL('../../../../docs/operations/monitoring.md', import.meta.url), 'utf8');
    assert.equal(shape((await expectWrite()).text), shape(/^audit .*/m.exec(page)[0]));
  }
  await post('kv/txn', { success: [{ request_range: { key: btoa('greeting') } }] });
  await post('kv/put', { key: btoa('greeting'), value: btoa('SECRET'), prev_kv: true });
  await expectWrite();

  const action = actionOf(await send(`${url}edit?key=greeting`));
  await send(url + action, { 'content-type': 'text/plain', origin: url.slice(0, -1) }, 'POST', toForm('SECRET 2'));
  await expectWrite();

  using directory = mkdtempDisposableSync(join(tmpdir(), 'coterie-audit-'));
  await using server = await serveRequestReply({
    member,
    calls: monitor.calls,
    host: '127.0.0.1',
    port: 0,
    directory: directory.path,
  });
  await using client = await RpcClient.open({ server: server.endpoint('udp') });
  await createClient(KeyValue, client).put({ key: KEY, value: SECRET });
  await expectWrite();
  assert.deepEqual(lines, []);

  const { markup } = await send(`${url}metrics`);
  assert.match(markup, /^etcd_server_request_duration_seconds_count{success="true",type="Put"} 4$/m);
  assert.match(markup, /^etcd_server_request_duration_seconds_bucket{success="true",type="ReadonlyTxn",le="8.192"}/m);
});

test("a worker's claim and completion of a job are audited", async (t) => {
  const { address, lines } = await serve(t, 'writes');
  await using store = connect(address, { timeoutMs: 60_000 });
  const queue = store.queue('mail');
  await using worker = queue.work(() => {});
  await queue.result(await queue.add('SECRET', { id: 'welcome' }));
  await worker.close();
  const log = lines.map(({ text }) => text).join('\n');
  assert.match(log, /"type":"put","key":"queue\/mail\/active\/[^"]*\/welcome"/);
  assert.match(log, /"type":"put","key":"queue\/mail\/completed\/welcome"/);
});

test('a transaction that uses tx.add is audited and measured as a Txn on every transport', async (t) => {
  const { address, url, lines } = await serve(t, 'writes');
  for (const backend of [connectNatively, connectBackend]) {
    await using store = new BackedStore(backend([address], { timeoutMs: 60_000 }));
    await store.transact((tx) => tx.add('stock', 1));
  }
  const { markup } = await send(`${url}metrics`);
  assert.deepEqual(
    lines.map(({ method, request }) => [method, request.success[0].key]),
    Array(2).fill([kvService.txn.path, 'stock']),
  );
  assert.match(markup, /^etcd_server_request_duration_seconds_count{success="true",type="Txn"} 2$/m);
});

test('admin requests and their rejections are logged with the user, but no password or token', async (t) => {
  const { post, next } = await serve(t, 'admin');
  await post('cluster/member/add', { peerURLs: ['ftp://alice:SECRET@127.0.0.1'] });
  assert.deepEqual((await next()).request.peerUrls, ['ftp://127.0.0.1']);
  await post('kv/put', { key: btoa('not audited') });
  await post('maintenance/alarm', {});
  for (const name of ['root', 'alice']) {
    await post('auth/user/add', { name, password: 'SECRET' });
    assert.deepEqual((await next()).request, { name });
  }
  await post('auth/user/grant', { user: 'root', role: 'root' });
  assert.deepEqual((await next()).request, { user: 'root', role: 'root' });
  await post('auth/enable', {});
  await next();
  await post('auth/authenticate', { name: 'alice', password: 'wrong SECRET' });
  assert.partialDeepStrictEqual(await next(), { outcome: 'refused', error: 'wrongPassword' });
  const { token } = await post('auth/authenticate', { name: 'alice', password: 'SECRET' });
  assert(!(await next()).text.includes(token));
  await post('auth/disable', {}, token);
  assert.partialDeepStrictEqual(await next(), { user: 'alice', outcome: 'refused', error: 'permissionDenied' });
});

test('a wrong password for the console is audited, and a request for the login prompt is not', async (t) => {
  const { url, post, next, lines } = await serve(t, 'admin');
  await post('auth/user/add', { name: 'root', options: { no_password: true } });
  await post('auth/user/grant', { user: 'root', role: 'root' });
  await post('auth/enable', {});
  for (let count = 0; count < 3; count += 1) await next();
  await send(url);
  for (const credentials of ['root:SECRET', 'SECRET']) await send(url, { authorization: `Basic ${btoa(credentials)}` });
  assert.equal(lines.length, 2);
  assert.match((await next()).text, /Authenticate.*127\.0\.0\.1.*"wrongPassword" request={"name":"root"}/);
  assert.equal((await next()).outcome, 'refused');
});

test('a native client without a login is audited, although it sends no write', async (t) => {
  const { address, post, next } = await serve(t, 'admin');
  await post('auth/user/add', { name: 'root', options: { no_password: true } });
  await post('auth/user/grant', { user: 'root', role: 'root' });
  await post('auth/enable', {});
  for (let count = 0; count < 3; count += 1) await next();
  await using store = new BackedStore(connectNatively([address], { timeoutMs: 60_000 }));
  await assert.rejects(store.put('greeting', 'SECRET'), { code: 'noUser' });
  assert.match((await next()).text, /Authenticate.*127\.0\.0\.1.*outcome="refused" error="noUser"/);
});

test("a native client's expired token is not audited as a refused login", async () => {
  const { lines, calls } = meter('admin');
  for (const code of ['invalidToken', 'noUser']) {
    const authenticator = { isUser: () => false, identify: async () => refuse(code) };
    await new NativeLogin(authenticator, MEMORY_ORIGIN, { send() {}, close() {} }, calls).logIn('token');
  }
  assert.deepEqual(
    lines.map(({ error }) => error),
    ['noUser'],
  );
});

test('a membership change that has timed out is not logged as refused', async (t) => {
  const { post, next, member } = await serve(t, 'admin');
  const remove = async () => {
    await post('cluster/member/remove', { ID: String(member.status().members[0].id) });
    return (await next()).outcome;
  };
  assert.equal(await remove(), 'refused');
  const changeMembers = member.changeMembers.bind(member);
  t.mock.method(member, 'changeMembers', (change) => changeMembers(change, { timeoutMs: 1 }));
  t.mock.method(Reconfiguration.prototype, 'onChangeMembership', () => {});
  assert.equal(await remove(), 'unknown');
});

test('a lock or election call is logged as refused only if it has written no key', async (t) => {
  const { post, next, member } = await serve(t, 'writes');
  const name = btoa('lock');
  const outcomeOf = async (path, body) => {
    const { code } = await post(path, body);
    const { outcome, error } = await next();
    return `${code} ${outcome} ${error}`;
  };
  assert.equal(await outcomeOf('lock/lock', { name, lease: 7 }), '2 refused leaseNotFound');
  assert.equal(await outcomeOf('election/proclaim', { leader: { key: name, rev: 9 } }), '2 refused UNKNOWN');

  const call = member.call.bind(member);
  const { mock } = t.mock.method(member, 'call', async () => refuse('permissionDenied'));
  assert.equal(await outcomeOf('lock/unlock', { key: name }), '2 refused permissionDenied');
  await call({ type: 'leaseGrant', id: 7n, ttlSeconds: 3_600 }, LONG_TIMEOUT);
  mock.mockImplementationOnce(call);
  assert.equal(await outcomeOf('lock/lock', { name, lease: 7 }), '2 unknown UNKNOWN');
  mock.mockImplementation(() => Promise.reject(new UnavailableError('no leader')));
  mock.mockImplementationOnce(call);
  assert.equal(await outcomeOf('election/campaign', { name: btoa('office'), lease: 7 }), '14 unknown UNAVAILABLE');
});

test('a transaction with a very large response is audited with the branch that it took', async (t) => {
  const { post, next, member } = await serve(t, 'writes');
  for (const key of 'ab') await member.call(put(Buffer.from(key), Buffer.alloc(2 ** 20, SECRET)), LONG_TIMEOUT);
  await post('kv/txn', {
    success: [{ request_delete_range: { key: btoa('a'), range_end: btoa('c'), prev_kv: true } }],
  });
  assert.partialDeepStrictEqual((await next()).response, { succeeded: true, revision: 4 });
});

test('the audit log shows both branches of a transaction, even if each has the maximum size', () => {
  const request = txn([], Array(128).fill(range(Buffer.from('a'))), Array(128).fill(put(KEY, SECRET)));
  assert.equal(JSON.stringify(redact(request)).match(/greeting/g)?.length, 128);
});

test('by default, only large requests and responses are logged, without their keys', async (t) => {
  const { address, next, post } = await serve(t, undefined);
  await using store = connect(address, { timeoutMs: 60_000 });
  await store.put('small', '');
  await store.put('SECRET', 'x'.repeat(2 ** 20));
  assert.match((await next()).text, /^largeRequest .*Put.* requestBytes=\d{7}/);
  await store.get('SECRET');
  assert.match((await next()).text, /^largeRequest .* responseBytes=\d{7}/);
  await post('kv/put', { key: btoa('SECRET'), value: btoa('x'.repeat(2.5 * 2 ** 20)) });
  assert.partialDeepStrictEqual(await next(), { event: 'largeRequest', outcome: 'refused' });
});

test('slow requests are logged at a bounded rate, and the others are counted', () => {
  const { lines, run } = meter('off');
  const before = droppedLogLines.rateLimit;
  run(kvService.range.path, range(SECRET), 300);
  run('/v3lockpb.Lock/Lock', {}, 60_000);
  assert.deepEqual(lines, []);
  for (let count = 0; count < 101; count += 1) run(kvService.range.path, range(SECRET), 500);
  assert.deepEqual([lines.length, lines.at(-1).suppressed, droppedLogLines.rateLimit - before], [20, 9, 81]);
  assert.doesNotMatch(JSON.stringify(lines), /SECRET/);
});

test('a write is audited as refused only if it cannot have had an effect', () => {
  const { lines, run, calls } = meter('writes');
  const outcomes = () => lines.splice(0).map(({ outcome }) => outcome);
  for (const failure of [NO_LEADER, timedOut(''), CANCELLED]) run(kvService.put.path, put(KEY, SECRET), 1, failure);
  assert.deepEqual(outcomes(), ['refused', 'unknown', 'unknown']);
  const native = new PendingNativeCalls(calls, 'writes', MEMORY_ORIGIN);
  for (const sequence of [1, 2, 2, 3]) native.begin(7, sequence, put(KEY, SECRET), 1, '?');
  for (const sequence of [1, 2]) native.fail(7, sequence, status.UNAVAILABLE, true);
  native.fail(7, 3, status.RESOURCE_EXHAUSTED);
  assert.deepEqual(outcomes(), ['refused', 'unknown', 'unknown']);
});

test("a native write that reuses a pending write's sequence number is audited too", () => {
  const { lines, calls } = meter('writes');
  const native = new PendingNativeCalls(calls, 'writes', MEMORY_ORIGIN);
  for (const [session, key] of [
    [7, 'a'],
    [7, 'b'],
    [8, 'b'],
  ])
    native.begin(session, 1, put(Buffer.from(key), SECRET), 1, '?');
  native.cancel();
  assert.deepEqual([lines.length, calls.pendingNativeWrites], [3, 0]);
});

test('logged keys are escaped and truncated, and a transaction logs a bounded number of them', () => {
  assert.equal(redact(Buffer.from('a\n\x1b%\xff', 'latin1')), 'a%0a%1b%25%ff');
  assert.equal(redact(Buffer.alloc(10_000, 'k')), `${'k'.repeat(128)}…`);
  const inner = txn([], Array(200).fill(put(KEY, SECRET)), []);
  const text = JSON.stringify(redact(txn([], [inner, inner], [])));
  assert.equal(text.match(/greeting/g).length, 254);
  assert.match(text, /"146 more"/);
});
