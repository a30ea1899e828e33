import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { type RequestOptions, request } from 'node:https';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { credentials } from '@grpc/grpc-js';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect, open } from '../../../src/exports/coterie.ts';
import { CertificateAuthority } from '../../../src/store/admin/certificate-authority.ts';
import { AuthRequest } from '../../../src/store/api/command_pb.ts';
import type { SecurityOptions } from '../../../src/store/api/security/options.ts';
import { loadSecurity } from '../../../src/store/server/security.ts';
import { enableSharding, LONG_TIMEOUT, type Served, serveMember } from '../../../src/store/server/served.fixture.ts';
import { hashPassword } from '../../../src/store/server/services/auth/passwords.ts';
import { RULES } from '../../../src/store/server/services/auth/rules.ts';
import { base64 } from '../../../src/store/server/transport/gateway/client.fixture.ts';
import { TestClient } from '../../../src/store/server/transport/grpc/test-client.fixture.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { freePorts } from '../../support/ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { eventually } from '../../support/until.ts';

const host = '127.0.0.1';
const directory = temporaryDirectory();
const authority = await CertificateAuthority.open(join(directory, 'ours'));
const foreign = await CertificateAuthority.open(join(directory, 'theirs'));
const { ca } = authority;
const pair = await authority.issue('a', [host, 'localhost'], 1);
const member = { ca, ...pair };
const app = { ca, ...(await authority.issue('app', [], 1)), ...LONG_TIMEOUT };
const anonymous = { ca, ...LONG_TIMEOUT };
const root = { ...anonymous, user: 'root', password: 'correct horse' };

const REMEDIES = /client certificate is required.*--cert.*--allow-anonymous.*allowAnonymous/;
const REFUSED = { name: 'RefusedError', code: 'authOff', message: REMEDIES };
const KEY = { key: base64('key') };

const serve = (options: SecurityOptions = member) => serveMember(loadSecurity(options));
const next = <T>(changes: AsyncIterable<T>) => changes[Symbol.asyncIterator]().next();

function send(address: string, path: string, method: string, options: RequestOptions = {}) {
  const sent = request(`https://${address}${path}`, { method, ca: readFileSync(ca), agent: false, ...options });
  return { sent, response: once(sent, 'response').then(([response]) => response as IncomingMessage) };
}

/** Gets a page, or posts `body` to the JSON gateway. Returns the status and the response. */
async function fetchText(address: string, path: string, body?: object, options?: RequestOptions): Promise<string> {
  const { sent, response } = send(address, path, body === undefined ? 'GET' : 'POST', options);
  sent.end(JSON.stringify(body));
  return `${(await response).statusCode} ${await text(await response)}`;
}

function presenting({ cert, key }: { readonly cert: string; readonly key: string }): RequestOptions {
  return { cert: readFileSync(cert), key: readFileSync(key) };
}

async function changeAuth(served: Served, ...changes: Partial<AuthRequest>[]): Promise<void> {
  for (const change of changes) await served.member.call(AuthRequest.of(change), LONG_TIMEOUT);
}

async function enableAuth(served: Served): Promise<void> {
  const hash = await hashPassword(root.password, '');
  await changeAuth(
    served,
    { action: 'addUser', user: 'root', hash },
    { action: 'grantRole', user: 'root', role: 'root' },
    { action: 'enable' },
  );
}

for (const isSharded of [false, true]) {
  test(`a client without a certificate is refused by a ${isSharded ? 'sharded' : 'plain'} store`, async () => {
    await using served = await serve({ ...member, insecure: true });
    if (isSharded) await enableSharding([served], 2);
    await using certified = connect(served.address, app);
    await certified.put('key', 'secret');
    for (const options of [anonymous, root]) {
      await using store = connect(served.address, options);
      await assert.rejects(store.get('key'), REFUSED);
      await assert.rejects(store.delete('key'), REFUSED);
      await assert.rejects(next(store.watch('key', { revision: 1 })), REFUSED);
      await assert.rejects(store.lock('name'), REFUSED);
      await using worker = store.queue('jobs').work(() => {}, { onError: () => {} });
      await once(worker.signal, 'abort');
      assert.match(worker.signal.reason.message, REMEDIES);
    }
    assert.equal((await certified.get('key'))?.valueText, 'secret');
  });
}

test('every gRPC method is refused, except for health, Authenticate and AuthStatus', async () => {
  await using served = await serve();
  using client = new TestClient(
    served.address,
    { 'grpc.ssl_target_name_override': 'localhost' },
    credentials.createSsl(readFileSync(ca)),
  );
  const call = (path: string) => client.callRaw(path, new Uint8Array());
  for (const [path, rule] of RULES) {
    if (path.startsWith('/') && rule !== 'anybody' && rule !== 'perRequest')
      await assert.rejects(call(path), { code: 7, details: REMEDIES }, path);
  }
  await call('/grpc.health.v1.Health/Check');
  await assert.rejects(call('/etcdserverpb.Auth/Authenticate'), {
    details: 'etcdserver: authentication is not enabled',
  });
  const status = await fetchText(served.address, '/v3/auth/status', {});
  assert.match(status, /^200 /);
  assert.doesNotMatch(status, /cluster_id/);
});

test('the gateway and the pages need a certificate, and the probes do not', async () => {
  await using served = await serve();
  for (const [path, body] of [['/'], ['/keys'], ['/v3/kv/range', KEY]] as const) {
    const refused = await fetchText(served.address, path, body, { headers: { authorization: 'made up' } });
    assert.match(refused, /^403 /, path);
    assert.match(refused, REMEDIES);
    assert.match(await fetchText(served.address, path, body, presenting(app)), /^200 /, path);
  }
  for (const path of ['/livez', '/readyz', '/health', '/metrics', '/version'])
    assert.match(await fetchText(served.address, path), /^200 /, path);
});

test('/metrics names queues only to a client that may read their keys', async () => {
  await using served = await serve();
  await using store = connect(served.address, app);
  await store.queue('invoices-of-acme').add({});
  const scrape = (options?: RequestOptions) => fetchText(served.address, '/metrics', undefined, options);
  await eventually(async () => (await scrape(presenting(app))).includes('queue="invoices-of-acme"'));
  const metrics = await scrape();
  assert.match(metrics, /^coterie_queue_jobs\{state="waiting"\} 1$/m);
  assert.doesNotMatch(metrics, /acme/);
});

test('a certificate needs no common name, but must be signed by the CA', async () => {
  const nameless = { cert: join(directory, 'nameless.pem'), key: join(directory, 'nameless.key') };
  const subject = ['-subj', '/O=shop', '-newkey', 'ed25519', '-noenc', '-keyout', nameless.key];
  const issuer = ['-CA', ca, '-CAkey', join(directory, 'ours/ca.key')];
  execFileSync('openssl', ['req', '-new', ...subject, ...issuer, '-out', nameless.cert], { stdio: 'pipe' });
  await using served = await serve();
  await using store = connect(served.address, { ...anonymous, ...nameless });
  await store.put('key', 'value');
  const other = presenting(await foreign.issue('app', [], 1));
  await assert.rejects(fetchText(served.address, '/v3/kv/range', KEY, other), { code: /ECONNRESET|EPIPE/ });
  await using withoutCa = await serve(pair);
  assert.match(await fetchText(withoutCa.address, '/v3/kv/range', KEY, presenting(app)), REMEDIES);
});

test('with allowAnonymous, the first user can be created in a store without a CA', async () => {
  await using served = await serve({ ...pair, allowAnonymous: true });
  for (const command of ['user add root --no-password', 'user grant root root', 'auth enable']) {
    const { stderr } = await runRecorded([...command.split(' '), '--endpoints', served.address, '--ca', ca]);
    assert.equal(stderr, '');
  }
  await using store = connect(served.address, anonymous);
  await assert.rejects(store.get('key'), { code: 'noUser' });
  assert.throws(() => loadSecurity({ ...member, allowAnonymous: true, clientCertAuth: true }), /set only one of them/);
});

test('a password admits a client only while authentication is enabled', async () => {
  await using served = await serve();
  await using store = connect(served.address, root);
  await assert.rejects(store.get('key'), REFUSED);
  await enableAuth(served);
  await eventually(() => store.put('key', 'first'));
  const watch = store.watch('key', { revision: 1 });
  await next(watch);
  const { stderr } = await runRecorded([
    'auth',
    'disable',
    '--endpoints',
    served.address,
    '--ca',
    ca,
    '--user',
    `root:${root.password}`,
  ]);
  assert.equal(stderr, '');
  await assert.rejects(store.get('key'), REFUSED);
  await using certified = connect(served.address, app);
  await certified.put('key', 'secret');
  await assert.rejects(next(watch), REFUSED);
});

test('open streams receive nothing more once authentication is disabled', async (t) => {
  await using served = await serve();
  await fetchText(served.address, '/v3/lease/grant', { ID: 7, TTL: 600 }, presenting(app));
  await enableAuth(served);
  const login = await fetchText(served.address, '/v3/auth/authenticate', { name: 'root', password: root.password });
  const { token } = JSON.parse(login.slice('200 '.length));
  for (const [path, message, headers] of [
    ['/v3/lease/keepalive', { ID: 7 }, { authorization: token }],
    ['/v3/watch', { create_request: KEY }, {}],
  ] as const) {
    const { sent, response } = send(served.address, path, 'POST', { headers });
    t.after(() => sent.destroy());
    sent.write(JSON.stringify(message));
    const lines = createInterface({ input: await response })
      .on('error', () => {})
      [Symbol.asyncIterator]();
    assert.doesNotMatch((await lines.next()).value, REMEDIES);
    await changeAuth(served, { action: 'disable' });
    sent.write(JSON.stringify(message));
    assert.match((await lines.next()).value, REMEDIES);
    await changeAuth(served, { action: 'enable' });
  }
});

test('a member that cannot catch up refuses a client without a certificate', async (t) => {
  await using served = await serve();
  t.mock.method(served.member, 'catchUp', async () => false);
  assert.match(await fetchText(served.address, '/v3/kv/range', KEY), REMEDIES);
  // Authentication may have been enabled meanwhile, so another member may know the token.
  const withToken = { headers: { authorization: 'token' } };
  assert.match(await fetchText(served.address, '/v3/kv/range', KEY, withToken), /^503 .*no leader/);
  t.mock.getter(served.member, 'isAuthLoaded', () => false);
  for (const path of ['/v3/maintenance/status', '/v3/cluster/member/list', '/v3/watch'])
    assert.match(await fetchText(served.address, path, {}), /^503 .*still receiving its data/, path);
});

for (const allowAnonymous of [false, true]) {
  test(`an instance's port and console ${allowAnonymous ? 'obey allowAnonymous' : 'need a certificate'}`, async (t) => {
    const [port = 0, consolePort = 0] = await freePorts(2);
    const address = `${host}:${port}`;
    const options = { name: 'a', cluster: { a: address }, console: { port: consolePort }, allowAnonymous };
    await using _store = await open(temporaryDirectory(t), { ...member, ...options });
    const expected = allowAnonymous ? /^200 / : REMEDIES;
    assert.match(await fetchText(address, '/v3/kv/range', KEY), expected);
    assert.match(await fetchText(`${host}:${consolePort}`, '/keys'), expected);
  });
}

test('a client of 0.10 without a certificate gets a non-retryable error, with or without a password', async () => {
  const release = await unpackRelease('822f9756');
  await using served = await serve();
  for (const options of [anonymous, root]) {
    await using store = release.connect(served.address, options);
    await assert.rejects(store.put('key', 'value'), { name: 'RefusedError', code: 'authOff' });
    await assert.rejects(next(store.watch('key', { revision: 1 })), REMEDIES);
  }
});
