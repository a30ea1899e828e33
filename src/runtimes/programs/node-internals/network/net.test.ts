// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { createSocket } from 'node:dgram';
import dns from 'node:dns';
import { lookup, resolve4, reverse } from 'node:dns/promises';
import { once } from 'node:events';
import http2 from 'node:http2';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { buffer, text } from 'node:stream/consumers';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import tls from 'node:tls';
import { promisify } from 'node:util';
import { temporaryDirectory } from '../../../../../test/support/temporary-directory.ts';
import { failureOf, listen, serve, simulateSeed, testLikeNode, timed } from './scenarios.fixture.ts';

const capturedLookup = lookup;
const capturedTlsConnect = tls.connect;

/** Returns the two ends of a loopback connection. */
async function pair(options: { allowHalfOpen?: boolean; pauseOnConnect?: boolean } = {}): Promise<[Socket, Socket]> {
  const server = createServer(options);
  const client = connect(await listen(server), '127.0.0.1');
  const [[accepted]] = await Promise.all([once(server, 'connection'), once(client, 'connect')]);
  server.close();
  return [client, accepted];
}

const echo = () => serve(createServer((socket) => socket.on('error', () => undefined).pipe(socket)));

testLikeNode('a half-closed connection still carries the answer', async () => {
  const [client, server] = await pair({ allowHalfOpen: true });
  const events: string[] = [];
  for (const name of ['finish', 'end', 'close']) client.on(name, () => events.push(name));
  const ends = [client.remoteAddress, client.remoteFamily, client.localPort === server.remotePort];
  client.end('héllo');
  let request = '';
  await once(
    server.setEncoding('utf8').on('data', (chunk) => (request += chunk)),
    'end',
  );
  server.end(Buffer.from(request).toString('hex'), 'hex');
  const [answer] = await Promise.all([text(client), once(client, 'close')]);
  return { answer, events, ends, counts: [client.bytesRead, client.bytesWritten] };
});

testLikeNode('a port cannot be bound twice', async () => {
  const server = createServer();
  const failure = await failureOf(createServer().listen(await listen(server), '127.0.0.1'));
  server.close();
  return failure;
});

testLikeNode('resetAndDestroy resets the peer', async () => {
  const [client, server] = await pair();
  client.resetAndDestroy();
  return failureOf(server);
});

testLikeNode('a server drops connections beyond maxConnections', async () => {
  const server = createServer((socket) => socket.resume());
  server.maxConnections = 1;
  const port = await listen(server);
  const first = connect(port, '127.0.0.1');
  await once(server, 'connection');
  await Promise.all([once(server, 'drop'), once(connect(port, '127.0.0.1').resume(), 'close')]);
  const count = await promisify(server.getConnections).call(server);
  first.end();
  await once(server.close(), 'close');
  return count;
});

testLikeNode('a socket keeps the async context in which it connected, and can read into a given buffer', async () => {
  const storage = new AsyncLocalStorage<string>();
  const server = createServer((socket) => socket.end('0123456789'));
  const port = await listen(server);
  const bytes = Buffer.alloc(4);
  const contexts = new Set<unknown>();
  let received = '';
  const callback = (length: number): boolean => {
    contexts.add(storage.getStore());
    received += bytes.toString('utf8', 0, length);
    return true;
  };
  await once(
    storage.run('client', () => connect({ port, host: '127.0.0.1', onread: { buffer: bytes, callback } })),
    'close',
  );
  server.close();
  return { received, contexts };
});

testLikeNode('datagrams keep their boundaries, and have a maximum size', async () => {
  const [sender, receiver] = [createSocket('udp4'), createSocket('udp4')];
  await once(receiver.bind(0, '127.0.0.1'), 'listening');
  await once(sender.bind(0, '127.0.0.1'), 'listening');
  const { port } = receiver.address();
  sender.send(['a', 'b'], port, '127.0.0.1');
  const [message, from] = await once(receiver, 'message');
  const error = await new Promise((resolve) => sender.send(Buffer.alloc(70_000), port, '127.0.0.1', resolve));
  const result = [message, { ...from, port: from.port === sender.address().port }, (error as { code: string }).code];
  sender.close();
  receiver.close();
  return result;
});

test('bytes arrive in order over a network that loses, duplicates and reorders', async () => {
  const sent = Buffer.from(Uint32Array.from({ length: 300_000 }, (_, index) => index).buffer);
  for (const seed of [1, 2, 3]) {
    await simulateSeed(async ({ run, simulation }) => {
      await run('echo', echo);
      simulation.configureNetwork({ loss: 0.15, duplication: 0.2, latency: { minMs: 1, meanMs: 20, maxMs: 300 } });
      await run('client', async () => {
        const socket = connect(80, 'echo');
        for (let at = 0; at < sent.length; at += 10_000) socket.write(sent.subarray(at, at + 10_000));
        assert.ok(sent.equals(await buffer(socket.end())));
      });
    }, seed);
  }
});

test('the seed splits and joins writes', async () => {
  await simulateSeed(async () => {
    const [client, server] = await pair();
    const lengths: number[] = [];
    server.on('data', (chunk) => lengths.push(chunk.length));
    for (let round = 0; round < 20; round += 1) {
      client.write('first');
      client.write('other');
      await sleep(100);
    }
    assert.ok(lengths.some((length) => length < 5) && lengths.some((length) => length > 5), String(lengths));
  });
});

test('a peer that does not read applies backpressure to the writer indefinitely', async () => {
  await simulateSeed(async () => {
    const [client, server] = await pair({ pauseOnConnect: true });
    assert.equal(client.write(Buffer.alloc(2_000_000)), false);
    const drained = timed(once(client, 'drain'));
    await sleep(2_000_000);
    const received = buffer(server);
    assert.equal((await drained)[0], 2000);
    client.end();
    assert.equal((await received).length, 2_000_000);
  });
});

test('closing a socket with unread data resets the peer', async () => {
  await simulateSeed(async () => {
    const [client, server] = await pair({ pauseOnConnect: true });
    client.write('unread');
    await sleep(100);
    server.destroy();
    assert.equal(await failureOf(client), 'read ECONNRESET');
  });
});

test('only a listening port of a known machine can be reached', async () => {
  await simulateSeed(async ({ run }) => {
    await run('db', () => once(createServer().listen(80, 'localhost'), 'listening'));
    assert.equal(await failureOf(connect(80, 'db')), 'connect ECONNREFUSED');
    assert.equal(await failureOf(connect(80, 'nowhere.invalid')), 'getaddrinfo ENOTFOUND');
    assert.equal(await failureOf(connect(80, '10.0.200.1')), 'connect EHOSTUNREACH');
    assert.equal(await failureOf(createServer().listen(80, '10.0.200.1')), 'listen EADDRNOTAVAIL');
  });
});

test('a crashed peer is silent until a timeout, and resets its old connections after a restart', async () => {
  await simulateSeed(async ({ run, simulation }) => {
    await run('echo', echo);
    const [writer, prober, idler] = [connect(80, 'echo'), connect(80, 'echo'), connect(80, 'echo')];
    await sleep(1000);
    simulation.crash('echo');
    writer.write('x');
    prober.setKeepAlive(true, 30_000);
    idler.setTimeout(7000);
    const outcomes = [failureOf(connect(80, 'echo')), failureOf(writer), failureOf(prober), once(idler, 'timeout')];
    assert.deepEqual(await Promise.all(outcomes.map((outcome) => timed<unknown>(outcome))), [
      [127, 'connect ETIMEDOUT'],
      [925, 'read ETIMEDOUT'],
      [40, 'read ETIMEDOUT'],
      [7, []],
    ]);
    simulation.restart('echo');
    idler.write('x');
    assert.equal(await failureOf(idler), 'read ECONNRESET');
  });
});

test('a short partition delays data without breaking the connection', async () => {
  await simulateSeed(async ({ run, simulation }) => {
    await run('echo', echo);
    await run('client', async () => {
      const socket = connect(80, 'echo');
      await once(socket, 'connect');
      simulation.after(
        5000,
        simulation.isolate((node) => node === 'echo'),
      );
      assert.deepEqual(await timed(text(socket.end('late'))), [6, 'late']);
    });
  });
});

test('a Unix socket is reachable only on its own machine', async () => {
  await simulateSeed(async ({ run }) => {
    const path = '/simulated/app.sock';
    const server = createServer((socket) => socket.end('hello'));
    await once(server.listen(path), 'listening');
    assert.equal(server.address(), path);
    assert.equal(await text(connect(path)), 'hello');
    assert.equal(await run('other', () => failureOf(connect(path))), 'connect ENOENT');
  });
});

test('the name of a machine resolves to the address that it and its peers see', async () => {
  await simulateSeed(async ({ run }) => {
    const address = await run('api.example', async () => {
      await serve(createServer((socket) => socket.end((socket.address() as AddressInfo).address)));
      return networkInterfaces()['eth0']?.[0]?.address ?? '';
    });
    assert.deepEqual(await capturedLookup('API.example'), { address, family: 4 });
    assert.deepEqual(await promisify(dns.lookup)('localhost'), { address: '127.0.0.1', family: 4 });
    assert.deepEqual(await resolve4('api.example'), [address]);
    assert.deepEqual(await reverse(address), ['api.example']);
    assert.equal(await text(connect(80, address)), `::ffff:${address}`);
    await assert.rejects(lookup('nowhere.invalid'), { code: 'ENOTFOUND', syscall: 'getaddrinfo' });
    await assert.rejects(new dns.promises.Resolver().resolveMx('api.example'), { code: 'ENODATA' });
  });
});

test('a broadcast reaches every machine, and a multicast only the members of its group', async () => {
  await simulateSeed(async ({ run }) => {
    const heard: string[] = [];
    for (const name of ['member', 'outsider']) {
      await run(name, async () => {
        const socket = createSocket('udp4', (message) => heard.push(`${name} ${message}`));
        await once(socket.bind(53), 'listening');
        if (name === 'member') socket.addMembership('239.1.1.1');
      });
    }
    const sender = createSocket('udp4');
    await once(sender.bind(), 'listening');
    sender.setBroadcast(true);
    sender.send('all', 53, '255.255.255.255');
    sender.send('group', 53, '239.1.1.1');
    await sleep(1000);
    assert.deepEqual(heard.sort(), ['member all', 'member group', 'outsider all']);
  });
});

test('real sockets are refused with an error that names the call, also under TLS', async (t) => {
  const [real, peer] = await pair();
  t.after(() => [real.destroy(), peer.destroy()]);
  for (const [name, call] of [
    [/TLS over a stream that is no simulated socket/, () => capturedTlsConnect({ socket: real })],
    [/real TCP socket/, () => real.write('x')],
  ] as const) {
    await assert.rejects(
      simulateSeed(async () => void (await call())),
      name,
    );
  }
  real.destroy();
  assert.equal(await text(peer), '');
});

test('a simulated program cannot use a real connection opened before the simulation', async (t) => {
  const directory = temporaryDirectory(t);
  const unixServer = createServer().listen(join(directory, 'socket'));
  const unix = connect(join(directory, 'socket'));
  const [unixPeer] = await once(unixServer, 'connection');
  const [tcp, tcpPeer] = await pair();
  const [underTls, tlsPeer] = await pair();
  const secure = new tls.TLSSocket(underTls);
  const http2Server = http2.createServer();
  const session = http2.connect(`http://127.0.0.1:${await listen(http2Server)}`);
  await once(session, 'connect');
  t.after(() => {
    for (const each of [unix, unixPeer, tcp, tcpPeer, secure, tlsPeer, session]) each.destroy();
    for (const server of [unixServer, http2Server]) server.close();
  });
  for (const [name, call] of [
    [/write on a real Unix socket/, () => unix.write('x')],
    [/end on a real TCP socket/, () => tcp.end()],
    [/write on a real TCP socket/, () => secure.write('x')],
    [/request on a real HTTP\/2 session/, () => session.request()],
  ] as const) {
    await assert.rejects(
      simulateSeed(async () => void call()),
      name,
    );
  }
  unix.end('from the test');
  tcp.end('from the test');
  assert.deepEqual([await text(unixPeer), await text(tcpPeer)], ['from the test', 'from the test']);
});
