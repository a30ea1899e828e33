import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect as dial } from 'node:net';
import { type TestContext, test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { CertificateAuthority } from '../../../src/store/admin/certificate-authority.ts';
import { WatchCreate } from '../../../src/store/api/watch_pb.ts';
import { checkProxy, proxyFor } from '../../../src/store/client/backends/proxy.ts';
import { connectBackend, socketTransport } from '../../../src/store/client/connection.ts';
import { connect } from '../../../src/store/facade/connect.ts';
import { loadSecurity } from '../../../src/store/server/security.ts';
import { serveMember } from '../../../src/store/server/served.fixture.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';

/** Only the mock proxy is given this name, and it never resolves it. */
const REMOTE = 'store.test:2379';

/** Starts a proxy and names it in the environment. `answer` is the loopback port behind every tunnel, or a raw response. */
async function startProxy(t: TestContext, answer: number | string) {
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
  process.env = { ...Object.fromEntries(others), grpc_proxy: `http://ann:se%40cret@${address}` };
  t.after(() => {
    process.env = before;
    server.close();
  });
  return { address, requests, server };
}

/**
 * Retries a call until the store is available. A call waits only two seconds for its connection, which may be too short
 * on a busy machine.
 */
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
    proxyFor({ host, port: 2379 }, { grpc_proxy: 'http://127.0.0.1:1', [variable]: exceptions }) === null;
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

test('only the grpc_proxy variable selects a proxy', () => {
  for (const variable of ['http_proxy', 'https_proxy', 'HTTP_PROXY', 'HTTPS_PROXY'])
    assert.equal(proxyFor({ host: 'store.test', port: 1 }, { [variable]: 'http://127.0.0.1:1', grpc_proxy: '' }), null);
});

test('a grpc_proxy that is not an http URL is refused where it applies, without echoing its value', () => {
  for (const value of [
    'socks5://ann:secret@127.0.0.1:1',
    'ann:secret@127.0.0.1:1',
    'http://ann:1/secret@127.0.0.1:1',
  ]) {
    const refusal = { code: 'invalidArgument', message: /^(?!.*secret).*grpc_proxy must be a URL/ };
    assert.throws(() => checkProxy({ host: 'store.test', port: 1 }, { grpc_proxy: value }), refusal);
    checkProxy({ host: 'localhost', port: 1 }, { grpc_proxy: value });
  }
});

test('the library and the CLI reach loopback although the proxy is unusable', async (t) => {
  await using served = await serveMember();
  const proxy = await startProxy(t, 'HTTP/1.1 502 Bad Gateway\r\n\r\n');
  await using store = connect(`localhost:${served.port}`);
  await untilAvailable(() => store.status());
  assert.equal((await runRecorded(['member', 'list', '--endpoints', served.address])).stderr, '');
  assert.deepEqual(proxy.requests, []);
});

test('writes and watches both pass through the proxy, and the client never looks up the host', async (t) => {
  await using served = await serveMember();
  await startProxy(t, served.port);
  const transport = socketTransport(null);
  const closed = Promise.withResolvers();
  const channel = transport.dial(REMOTE, { onClosed: closed.resolve });
  assert.deepEqual([channel.resolved, await closed.promise], [undefined, true]);

  await using store = connect(REMOTE, { timeoutMs: PATIENCE_MS });
  const { revision } = await untilAvailable(() => store.put('key', 'value'));
  const events = store.watch('key', { revision })[Symbol.asyncIterator]();
  assert.equal((await events.next()).done, false);
  await events.return();
});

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
    // A busy machine may need several attempts to reach the expected error.
    for (let message = ''; !message.includes(problem);) {
      ({ message } = await backend.status(undefined).catch((error) => error));
      assert.ok(message.includes(`the proxy http://${proxy.address} (grpc_proxy)`), message);
      assert.doesNotMatch(message, /cret/);
    }
  });
}

test('errors of a watch, a write and the CLI name an unusable proxy', async (t) => {
  await startProxy(t, 'HTTP/1.1 403 Forbidden\r\n\r\n');
  const backend = connectBackend([REMOTE], {});
  t.after(() => backend.close());
  const named = /the proxy http:.*add store.test to no_proxy/;
  await assert.rejects(backend.watch(WatchCreate.of({}), t.signal).next(), named);
  await using store = connect(REMOTE, { timeoutMs: 500 });
  await assert.rejects(store.put('key', 'value'), named);
  assert.match((await runRecorded(['member', 'list', '--endpoints', REMOTE])).stderr, named);
});
