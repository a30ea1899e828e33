import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, readFileSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { createConnection, createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { type ConnectOptions, connect, open } from '../../../src/exports/coterie.ts';
import { Credentials } from '../../../src/runtimes/host/tls/credentials.ts';
import { HANDSHAKE_MS_MAX, TlsAcceptor } from '../../../src/runtimes/host/tls/tls.ts';
import { CertificateAuthority } from '../../../src/store/admin/certificate-authority.ts';
import type { SecurityOptions } from '../../../src/store/api/security/options.ts';
import { loadSecurity } from '../../../src/store/server/security.ts';
import { serveMember } from '../../../src/store/server/served.fixture.ts';
import { impersonate } from '../../../src/store/server/unauthenticated.fixture.ts';
import { freePorts } from '../../support/ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

const host = '127.0.0.1';
const directory = temporaryDirectory();
const authority = await CertificateAuthority.open(join(directory, 'ours'));
const foreign = await CertificateAuthority.open(join(directory, 'theirs'));
const { ca, crl } = authority;
const member = { ca, ...(await authority.issue('a', [host], 1)) };
const elsewhere = { ca, ...(await authority.issue('far', ['10.0.0.9'], 1)) };
const client = { ca, ...(await authority.issue(host, [], 1)) };
const stranger = { ca, ...(await foreign.issue('a', [host], 1)) };

const serve = (options: SecurityOptions) => serveMember(loadSecurity(options));

async function put(address: string, options: ConnectOptions): Promise<void> {
  await using store = connect(address, options);
  await store.put('key', 'value');
}

test("a client's error explains what is wrong with its own or the server's certificate", async () => {
  await using mutual = await serve({ ...member, clientCertAuth: true });
  await using far = await serve(elsewhere);
  await using plain = await serve({});
  await put(`https://${mutual.address}`, { ...client, key: readFileSync(client.key) });
  for (const [address, options, message] of [
    [mutual.address, {}, /if it uses TLS, set the ca option/],
    [`https://${mutual.address}`, {}, /not signed by a trusted authority/],
    [mutual.address, { ca }, /requires a client certificate: set cert/],
    [mutual.address, stranger, /closed the connection after receiving our certificate/],
    [far.address, { ca }, /is for IP Address:10.0.0.9, not for 127.0.0.1/],
    [plain.address, { ca }, /not speak TLS/],
  ] as const)
    await assert.rejects(put(address, options), { code: 'unavailable', message });
  for (const command of ['status', 'watch key', 'lock name -- true']) {
    const typed = (...flags: string[]) => command.split(' ').toSpliced(1, 0, '--endpoints', mutual.address, ...flags);
    assert.match((await runRecorded(typed())).stderr, /requires TLS: pass its CA certificate with --ca/);
    assert.match((await runRecorded(typed('--ca', ca))).stderr, /set --cert and --key/);
  }
});

test('a member refuses to start with unusable TLS files, or if it would be exposed to a network by mistake', async () => {
  const data = join(directory, 'never');
  const [port, peer] = await freePorts(2);
  for (const [options, message] of [
    [{ ...member, key: client.key }, /key ".*" is not the key of cert ".*a.pem"/],
    [{ ...member, ca: 'nowhere' }, /ca "nowhere" cannot be read/],
    [{ ...member, cert: member.key }, /has no "BEGIN CERTIFICATE"/],
    [{ ca, ...(await authority.issue('old', [host], -0.5)) }, /old.pem" expired on/],
    [client, /is a client certificate, not a member certificate/],
    [elsewhere, /not for 127.0.0.1/],
    [stranger, /is not signed by any authority in ca/],
    [{ cert: member.cert, key: member.key }, /a member needs ca/],
    [{ ...member, 'request-reply': '4600' }, /add --request-reply-key/],
    [{ client: `0.0.0.0:${port}` }, /only on loopback.*--insecure/],
    [{ peer: `0.0.0.0:${peer}` }, /only on loopback.*--insecure/],
  ] as const) {
    const flags = Object.entries({ data, client: `${host}:${port}`, peer: `${host}:${peer}`, ...options });
    const { stderr } = await runRecorded(['serve', ...flags.flatMap(([flag, value]) => [`--${flag}`, value])]);
    assert.match(stderr, message);
  }
  assert.ok(!existsSync(data));
});

for (const clientCertAuth of [true, false]) {
  test(`a revoked certificate loses its connections and cannot reconnect, where certificates are ${clientCertAuth ? 'required' : 'optional'}`, async () => {
    await using served = await serve({ ...member, crl, clientCertAuth, allowAnonymous: !clientCertAuth });
    const leaving = { ca, ...(await authority.issue('leaving', [], 1)) };
    await using store = connect(served.address, leaving);
    await store.status();
    await authority.revoke(leaving.cert);
    await assert.rejects(put(served.address, leaving), /may be revoked/);
    await assert.rejects(store.status(), { code: 'unavailable' });
    await put(served.address, clientCertAuth ? client : { ca });
  });
}

test('a client refuses a member whose certificate is revoked', async () => {
  const stolen = await authority.issue('stolen', [host], 1);
  await authority.revoke(stolen.cert);
  await using served = await serve(stolen);
  await assert.rejects(put(served.address, { ca, crl }), /its certificate is revoked/);
});

test("server and client reload their certificates when a symlink is swapped to another CA's files", async () => {
  const link = join(directory, '..data');
  symlinkSync('ours', link);
  const files = { ca: join(link, 'ca.pem'), cert: join(link, 'a.pem'), key: join(link, 'a.key') };
  await using served = await serve({ ...files, clientCertAuth: true });
  await using following = connect(served.address, files);
  await using left = connect(served.address, client);
  await Promise.all([following.put('before', '1'), following.status(), left.status()]);
  symlinkSync('theirs', `${link}_tmp`);
  renameSync(`${link}_tmp`, link);
  await put(served.address, { ...stranger, ca: foreign.ca });
  await assert.rejects(left.status(), { code: 'unavailable' });
  await following.put('after', '1');
  await until(
    () => following.status().catch(() => undefined),
    () => 'gRPC does not connect again',
  );
});

test('a half-written certificate and key pair is reported once, and loaded when it is complete', async () => {
  const files = await authority.issue('changing', [host], 1);
  const credentials = new Credentials(files);
  const lines: string[] = [];
  credentials.onLog = (line) => lines.push(line);
  const before = credentials.current();
  for (const length of [0, 200, undefined, undefined]) {
    writeFileSync(files.cert, readFileSync(member.cert).subarray(0, length));
    assert.equal(credentials.current(), before);
  }
  writeFileSync(files.key, readFileSync(member.key));
  assert.equal(credentials.current().settings.cert, readFileSync(member.cert, 'utf8').trim());
  assert.match(lines.join('\n'), /^.*has no "BEGIN.*\n.*is truncated.*\n.*not the key.*\nloaded a new certificate.*$/);
});

test('a TLS handshake that never finishes times out', async (t) => {
  const acceptor = new TlsAcceptor({ credentials: new Credentials(member), isMutual: false }, 'clients', () =>
    assert.fail(),
  );
  const [port = 0] = await freePorts(1);
  await using listener = createServer().listen(port, host);
  await once(listener, 'listening');
  const caller = createConnection(port, host).on('error', () => {});
  caller.write(Uint8Array.of(22, 3, 1, 2, 0));
  const [socket] = await once(listener, 'connection');
  t.mock.timers.enable({ apis: ['setTimeout'] });
  acceptor.accept(socket);
  t.mock.timers.tick(HANDSHAKE_MS_MAX);
  assert.ok(socket.destroyed);
  await new Promise((resolve) => caller.once('close', resolve));
});

test("an instance's single port serves clients and peers, and never accepts a client certificate as a peer's", async () => {
  const [port = 0, other] = await freePorts(2);
  const cluster = { a: `https://${host}:${port}`, b: `${host}:${other}` };
  const start = (name: string) => open(join(directory, name), { name, cluster, ...member });
  const [first, second] = await Promise.all([start('a'), start('b')]);
  await using a = first;
  await using b = second;
  await using guest = connect(Object.values(cluster), client);
  await guest.put('key', 'value');
  assert.equal((await b.get('key'))?.valueText, 'value');
  const clusterId = (await a.status()).clusterId.toString(16);
  for (const options of [{ ca }, client, elsewhere])
    assert.match(
      await impersonate(port, { clusterId }, new Credentials(options)),
      /its certificate is not a member certificate/,
    );
  for (const options of [{}, stranger]) await assert.rejects(put(cluster.b, options), { code: 'unavailable' });
});
