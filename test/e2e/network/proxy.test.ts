import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect as dial } from 'node:net';
import { type TestContext, test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { CertificateAuthority } from '../../../src/store/admin/certificate-authority.ts';
import { WatchCreate } from '../../../src/store/api/watch_pb.ts';
import { proxyFor } from '../../../src/store/client/backends/proxy.ts';
import { connectBackend } from '../../../src/store/client/connection.ts';
import { collectWarnings } from '../../../src/store/client/kv/warnings.fixture.ts';
import { connect } from '../../../src/store/facade/connect.ts';
import { loadSecurity } from '../../../src/store/server/security.ts';
import { serveMember } from '../../../src/store/server/served.fixture.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';

/** Only the mock proxy is given this name, and it never resolves it. */
const REMOTE = 'store.test:2379';

/** Starts a proxy and names it in the environment. `answer` is the loopback port behind every tunnel, or a raw response. */
async function startProxy(t: TestContext, answer: number | string, variable = 'https_proxy') {
  const requests = [];
  const server = createServer().on('connect', ({ url, headers }, client) => {
    requests.push([url, headers['proxy-authorization']]);
    t.after(() => client.destroy());
    client.on('error', () => {});
    if (typeof answer === 'string') return client.write(answer);
    const upstream = dial(answer, '127.0.0.1').on('error', () => client.destroy());
    client.on('close', () => upstream.destroy()).write('HTTP/1.1 200 OK\r\n\r\n');
    client.pipe(upstream).pipe(client);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${server.address().port}`;
  const before = process.env;
  const others = Object.entries(before).filter(([name]) => !/_proxy$/i.test(name));
  process.env = { ...Object.fromEntries(others), [variable]: `http://ann:se%40cret@${address}` };
  t.after(() => {
    process.env = before;
    server.close();
  });
  return { address, requests, server };
}

/** A call waits only two seconds for its connection, which may not be enough on a busy machine. */
function untilAvailable(call) {
  let lastMessage = '';
  const onError = (error) => {
    if (error.code !== 'unavailable') throw error;
    lastMessage = error.message;
  };
  return until(
    () => call().catch(onError),
    () => lastMessage,
  );
}

test('loopback is never proxied, and no_proxy is read as curl and Go read it', () => {
  const isDirect = (host: string, exceptions: string, variable = 'no_proxy') =>
    proxyFor({ host, port: 2379 }, { http_proxy: 'http://127.0.0.1:1', [variable]: exceptions }) === null;
  for (const host of ['localhost', 'LocalHost', 'a.localhost', '127.0.0.1', '127.9.8.7', '::1', '::ffff:7f00:1'])
    assert.ok(isDirect(host, ''), host);
  for (const [host, matching, others] of [
    [
      'db.store.test',
      ['*', 'store.test', '.store.test', '*.store.test', 'a, STORE.test.', 'a db.store.test:2379', '.db.store.test'],
      ['', 'a,', 'ore.test', 'store.test:80', 'db', '0.0.0.0/0'],
    ],
    ['192.0.2.17', ['192.0.2.17', '192.0.2.0/24', '192.0.2.17:2379'], ['2.17', '192.0.2.0/28', '192.0.2.0/99']],
    ['2001:db8::7', ['2001:DB8:0::7', '[2001:db8::7]:2379', '2001:db8::/32'], ['2001:db8::8', '[2001:db8::7]:80']],
  ]) {
    for (const entry of matching) assert.ok(isDirect(host, entry) && isDirect(host, entry, 'NO_PROXY'), entry);
    for (const entry of others) assert.ok(!isDirect(host, entry), entry);
  }
});

test('a proxy variable that is no http URL is ignored with a warning that leaves out its value', (t) => {
  const warnings = collectWarnings(t);
  for (const value of ['socks5://ann:secret@127.0.0.1:1', 'ann:secret@127.0.0.1:1', 'http://ann:1/secret@127.0.0.1:1'])
    assert.equal(proxyFor({ host: 'store.test', port: 1 }, { grpc_proxy: value }), null);
  assert.match(JSON.stringify(warnings), /grpc_proxy is ignored/);
  assert.doesNotMatch(JSON.stringify(warnings), /secret/);
});

for (const variable of ['grpc_proxy', 'https_proxy', 'http_proxy']) {
  test(`the library and the CLI reach loopback although ${variable} is unusable`, async (t) => {
    await using served = await serveMember();
    const proxy = await startProxy(t, 'HTTP/1.1 502 Bad Gateway\r\n\r\n', variable);
    await using store = connect(`localhost:${served.port}`);
    await untilAvailable(() => store.status());
    assert.equal((await runRecorded(['member', 'list', '--endpoints', served.address])).stderr, '');
    assert.deepEqual(proxy.requests, []);
  });
}

test('another host is reached through the proxy, and TLS checks the name of that host', async (t) => {
  const directory = temporaryDirectory(t);
  const authority = await CertificateAuthority.open(directory);
  for (const tls of [{}, { ca: authority.ca, ...(await authority.issue('a', ['store.test'], 1)) }]) {
    await using served = await serveMember(loadSecurity(tls));
    await t.test(tls.ca ? 'with TLS' : 'without TLS', async (t) => {
      const proxy = await startProxy(t, served.port);
      const backend = connectBackend([REMOTE], { ...tls, timeoutMs: PATIENCE_MS });
      await untilAvailable(() => backend.status(undefined)).finally(() => backend.close());
      assert.notEqual(proxy.requests.length, 0);
      for (const request of proxy.requests) assert.deepEqual(request, [REMOTE, `Basic ${btoa('ann:se@cret')}`]);
    });
  }
});

for (const [answer, problem] of [
  ['HTTP/1.1 407 Proxy Authentication Required\r\n\r\n', 'answered with status 407'],
  ['no HTTP\r\n', 'did not open a tunnel'],
  ['', 'does not answer'],
  [null, 'cannot be reached'],
]) {
  test(`the error names a proxy that ${problem}, without its password`, async (t) => {
    const proxy = await startProxy(t, answer ?? '');
    if (answer === null) proxy.server.close();
    const backend = connectBackend([REMOTE], { timeoutMs: 500 });
    t.after(() => backend.close());
    // A busy machine may need several attempts to get as far as the problem.
    for (let message = ''; !message.includes(problem);) {
      ({ message } = await backend.status(undefined).catch((error) => error));
      assert.ok(message.includes(`the proxy http://${proxy.address} (https_proxy)`), message);
      assert.doesNotMatch(message, /cret/);
    }
  });
}

test('a watch and the CLI name an unusable proxy', async (t) => {
  const warnings = collectWarnings(t);
  await startProxy(t, 'HTTP/1.1 403 Forbidden\r\n\r\n');
  const backend = connectBackend([REMOTE], {});
  t.after(() => backend.close());
  const named = /the proxy http:.*add store.test to no_proxy/;
  await assert.rejects(backend.watch(WatchCreate.of({}), t.signal).next(), named);
  assert.match(JSON.stringify(warnings), named);
  assert.match((await runRecorded(['member', 'list', '--endpoints', REMOTE])).stderr, named);
});
