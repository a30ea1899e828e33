// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import http2 from 'node:http2';
import https from 'node:https';
import net from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import tls from 'node:tls';
import { CALM, simulateTwice } from '../../../../store/simulated/programs.fixture.ts';
import { failureOf, listen, simulateSeed, testLikeNode } from './scenarios.fixture.ts';

/** A pre-shared key lets real sockets connect without a certificate. */
const SERVER = { ciphers: 'PSK+HIGH', pskCallback: () => Buffer.alloc(16) };
const CLIENT = {
  ...SERVER,
  pskCallback: () => ({ psk: Buffer.alloc(16), identity: 'a' }),
  rejectUnauthorized: false,
  checkServerIdentity() {},
};

for (const start of ['directly', 'on a socket that is connecting', 'on a connected socket']) {
  testLikeNode(`TLS starts ${start}, and negotiates a protocol`, async () => {
    const server = tls.createServer({ ...SERVER, ALPNProtocols: ['b', 'a'] }, (socket) =>
      socket.end(`${socket.alpnProtocol} ${socket.servername}`),
    );
    const at = { host: '127.0.0.1', port: await listen(server) };
    const socket = start === 'directly' ? undefined : net.connect(at);
    if (start === 'on a connected socket') await once(socket, 'connect');
    const client = tls.connect({ ...CLIENT, ...at, socket, servername: 'example.com', ALPNProtocols: ['a', 'b'] });
    await once(client, 'secureConnect');
    const [answer] = await Promise.all([text(client), once(socket ?? client, 'close')]);
    await once(server.close(), 'close');
    return [client.encrypted, client.alpnProtocol, answer, await failureOf(tls.connect(at))];
  });
}

for (const [scheme, createServer] of Object.entries({ http: http2.createServer, https: http2.createSecureServer })) {
  testLikeNode(`HTTP/2 over ${scheme} carries large bodies and pings`, async () => {
    const server = createServer(SERVER, (request, response) => {
      response.setHeader('peer', `${request.socket.remoteAddress} ${request.socket.encrypted}`);
      request.pipe(response);
    });
    const url = `${scheme}://127.0.0.1:${await listen(server)}`;
    const session = http2.connect(url, CLIENT);
    const stream = session.request({ ':method': 'POST' });
    stream.end('x'.repeat(200_000));
    const [[{ peer, date }], { length }] = await Promise.all([once(stream, 'response'), text(stream)]);
    const result = [peer, length, Math.abs(Date.parse(date) - Date.now()) < 600_000, session.alpnProtocol];
    await new Promise((resolve) => session.ping(resolve));
    session.close();
    await new Promise((resolve) => server.close(resolve));
    return [...result, await failureOf(http2.connect(url).on('connect', assert.fail))];
  });
}

test('a server that asks for a certificate authorizes its client', () =>
  simulateSeed(async () => {
    const server = tls.createServer({ requestCert: true }, (socket) => socket.end(String(socket.authorized)));
    assert.equal(await text(tls.connect(await listen(server))), 'true');
  }));

test('HTTP/2 adds no virtual time', () =>
  simulateSeed(async () => {
    const session = http2.connect(
      `http://localhost:${await listen(http2.createServer((_, response) => setTimeout(() => response.end(), 1_000)))}`,
    );
    await text(session.request());
    assert.equal(Math.round(performance.now() / 100), 10);
  }));

test('an HTTP/2 write that a crash interrupts never calls back', async (t) => {
  const callback = t.mock.fn();
  await simulateTwice(CALM, async ({ run, simulation, store }) => {
    http2.createServer(() => {}).listen(80);
    await run('app', async () => {
      const stream = http2.connect('http://observer').request({ ':method': 'POST' });
      stream.on('error', callback).on('close', callback).write(Buffer.alloc(200_000), callback);
      stream.end('last', callback);
    });
    await store.clock.wait(100);
    simulation.crash('app');
    await store.clock.wait(100);
  });
  assert.equal(callback.mock.callCount(), 0);
});

for (const [name, create] of Object.entries({
  HTTP: http.createServer,
  HTTPS: https.createServer,
  'HTTP/2': (listener) => http2.createSecureServer({ allowHTTP1: true }, listener),
})) {
  test(`https:// reaches an ${name} server by a machine's name or alias`, () =>
    simulateTwice({ ...CALM, hosts: { 'Other.example.com': 'api.example.com' } }, async ({ run }) => {
      await run('api.example.com', async () => create((request, response) => response.end(request.url)).listen(443));
      assert.equal(await (await fetch('https://api.example.com/a')).text(), '/a');
      for (const path of ['/b', '/c'])
        assert.equal(await text((await once(https.get(`https://other.example.com${path}`), 'response'))[0]), path);
    }));
}
