import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, Socket } from 'node:net';
import { test } from 'node:test';
import { PATIENCE_MS } from '../../../../test/support/until.ts';
import { address, type NodeId } from '../../../kernel/address.ts';
import type { Message } from '../../../kernel/process.ts';
import { FORMAT } from '../directory/format.ts';
import { nextTurn } from '../time.ts';
import { Connection, type ConnectionOptions } from './connection.ts';
import type { Endpoint } from './endpoint.ts';
import { frameOf } from './frame.ts';
import { Transport, type TransportOptions } from './transport.ts';

const LOCAL: Endpoint = { host: '127.0.0.1', port: 0 };

type Note = { readonly type: 'note'; readonly number: number; readonly bytes?: Uint8Array };

test('messages arrive in order, with their addresses, over the connection that the lower-named node dialed', async (t) => {
  const { a, b } = await pair(t);
  a.send('b', 'first', { number: 1, bytes: Uint8Array.of(1, 2, 3) });
  a.send('b', 'second', { number: 2 });
  b.send('a', 'third', { number: 3 });
  assert.deepEqual(await b.received(2), [
    { to: 'to-first', from: { node: 'a', process: 'first' }, message: note(1, Uint8Array.of(1, 2, 3)) },
    { to: 'to-second', from: { node: 'a', process: 'second' }, message: note(2) },
  ]);
  assert.equal((await a.received(1))[0]?.from.node, 'b');
  assert.equal(a.transport.metrics.connections, 1);
});

test('small messages arrive in order, and wait for one large message at most', async (t) => {
  const { a, b } = await pair(t);
  const send = (number: number, bytes: number): void =>
    a.transport.send(address('b', 'p'), address('a', 'p'), note(number, new Uint8Array(bytes).fill(number)));
  const isLarge = (number: number): boolean => number < 10;
  for (let number = 0; number < 10; number += 1) send(number, 5_000_000);
  a.transport.flush();
  for (let number = 10; number < 1000; number += 1) send(number, 10);
  a.transport.flush();
  const received = await b.received(1000);
  const numbers = received.map(({ message }) => message.number);
  assert.deepEqual(
    [...numbers.filter(isLarge), ...numbers.filter((number) => !isLarge(number))],
    Array.from({ length: 1000 }, (_, index) => index),
  );
  assert.ok(numbers.slice(0, numbers.indexOf(999)).filter(isLarge).length <= 1, 'large ones held up small ones');
  assert.deepEqual(received[numbers.indexOf(5)]?.message.bytes, new Uint8Array(5_000_000).fill(5));
});

test("a local stall does not use up the timeout for a peer's handshake reply", async (t) => {
  const b = node(t, 'b');
  const a = node(t, 'a', { peers: new Map([['b', await b.transport.listen(LOCAL)]]) });
  const accepting = a.transport.contactPeers(300);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 310);
  assert.deepEqual(await accepting, new Set(['b']));
});

test('a deferrable message is sent ahead of the next message, or alone if none follows', async (t) => {
  const b = node(t, 'b');
  const peers = new Map([['b', await b.transport.listen(LOCAL)]]);
  const a = node(t, 'a', { peers, mayWait: (_, message) => (message as Note).number !== 2 });
  await a.until(() => a.transport.isConnected('b'));
  a.transport.send(address('b', 'p'), address('a', 'p'), note(1));
  assert.ok(a.transport.isFlushed);
  for (const number of [2, 3]) a.send('b', 'p', { number });
  assert.deepEqual(
    (await b.received(3)).map(({ message }) => message.number),
    [1, 2, 3],
  );
});

test('a burst of small messages is read over many turns of the event loop', async (t) => {
  let received = 0;
  const b = node(t, 'b', { onMessage: () => (received += 1) });
  const a = node(t, 'a', { peers: new Map([['b', await b.transport.listen(LOCAL)]]) });
  await a.until(() => a.transport.isConnected('b'));
  a.send('b', 'p', { number: 0, bytes: new Uint8Array(10_000_000) }); // makes the kernel enlarge its buffers
  while (received === 0) await nextTurn();
  for (let number = 0; number < 30_000; number += 1)
    a.transport.send(address('b', 'p'), address('a', 'p'), note(number));
  a.transport.flush();
  for (let before = 0; before < 30_000; await nextTurn()) {
    assert(received - before < 10_000, `${received - before} messages in one turn`);
    before = received;
  }
});

test('without a connection messages are dropped and counted', async (t) => {
  const a = node(t, 'a');
  a.send('b', 'p', { number: 1 });
  assert.equal(a.transport.metrics.droppedUnconnected, 1);
});

test('a handshake that arrives one byte at a time still times out', (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const socket = new Socket();
  const options: Partial<ConnectionOptions> = { dialled: null, onClosed: () => undefined };
  const connection = new Connection(socket, options as ConnectionOptions);
  for (const byte of frameOf(new Uint8Array(100)).subarray(0, 11)) {
    assert(!socket.destroyed);
    nowMs += 1_000;
    socket.emit('data', Buffer.of(byte));
    connection.check();
  }
  assert(socket.destroyed);
});

test('a peer that cannot read a raised format is disconnected, and both logs say why', async (t) => {
  const { a, b } = await pair(t);
  b.transport.upgrade(FORMAT);
  assert(b.transport.isConnected('a'));
  b.transport.upgrade(FORMAT + 1);
  assert(!b.transport.isConnected('a'));
  const reason = `node "a" reads formats up to ${FORMAT}, but the cluster of node "b" has format ${FORMAT + 1}`;
  await b.until(() => b.lines.some((line) => line.startsWith(`refused a connection: ${reason}`)));
  await a.until(() => a.lines.some((line) => line.startsWith(`no connection to node "b": it refused: ${reason}`)));
});

test('a lost connection is dialled again', async (t) => {
  const { a, b } = await pair(t);
  for (let round = 1; round <= 3; round += 1) {
    b.transport.setPeers(new Map()); // forgets the connection, as a restart would
    await a.until(() => a.transport.metrics.connections === round + 1);
    await b.until(() => b.transport.isConnected('a'));
    a.send('b', 'p', { number: round });
    assert.equal((await b.received(round)).at(-1)?.message.number, round);
  }
});

test('a peer that comes up later, or moves, is reached', async (t) => {
  const b = node(t, 'b');
  const nowhere = createServer();
  nowhere.listen(LOCAL);
  await once(nowhere, 'listening');
  const { port } = nowhere.address() as { port: number };
  nowhere.close();
  const a = node(t, 'a', { peers: new Map([['b', { host: '127.0.0.1', port }]]) });
  await a.until(() => a.lines.some((line) => line.includes('no connection to node "b": connect ECONNREFUSED')));
  assert.equal(a.transport.isConnected('b'), false);
  a.transport.setPeers(new Map([['b', await b.transport.listen(LOCAL)]]));
  await a.until(() => a.transport.isConnected('b'));
});

test('another cluster, another node and another protocol are refused, and both sides say why', async (t) => {
  const b = node(t, 'b');
  const endpoint = await b.transport.listen(LOCAL);
  const foreign = node(t, 'a', { cluster: 'other', peers: new Map([['b', endpoint]]) });
  await foreign.until(() => foreign.lines.some((line) => /it refused: it belongs to cluster "other"/.test(line)));
  await b.until(() =>
    b.lines.some((line) => line.includes('it belongs to cluster "other", but node "b" belongs to cluster "test"')),
  );
  const mistaken = node(t, 'a', { peers: new Map([['c', endpoint]]) });
  await mistaken.until(() =>
    mistaken.lines.some((line) => /it expects node "c" at this address, but this is another node$/.test(line)),
  );
  await b.until(() => b.lines.some((line) => /it expects node "c" at this address, but this is node "b"/.test(line)));
  assert.equal(foreign.transport.metrics.connections + mistaken.transport.metrics.connections, 0);
});

test('peers match by cluster id, or by cluster name if they do not know the id yet', async (t) => {
  const b = node(t, 'b', { cluster: 'old name', clusterId: '1d' });
  const peers = new Map([['b', await b.transport.listen(LOCAL)]]);
  const renamed = node(t, 'a', { cluster: 'new name', clusterId: '1d', peers });
  const young = node(t, 'Y', { cluster: 'old name', peers });
  await b.until(() => b.transport.isConnected('a') && b.transport.isConnected('Y'));
  for (const each of [renamed, young]) await each.until(() => each.transport.isConnected('b'));
  const foreign = node(t, 'X', { cluster: 'old name', clusterId: '2d', peers });
  const refused = 'it belongs to cluster "old name" (2d), but node "b" belongs to cluster "old name" (1d)';
  await b.until(() => b.lines.some((line) => line.includes(refused)));
  await foreign.until(() =>
    foreign.lines.some((line) => line.endsWith('"old name" (2d), but this node belongs to another cluster')),
  );
});

test('malformed frames close the connection and are counted', async (t) => {
  const b = node(t, 'b');
  const socket = connect(await b.transport.listen(LOCAL));
  socket.write('GET / HTTP/1.1\r\nHost: localhost\r\n\r\n');
  await once(socket, 'close');
  assert.equal(b.transport.metrics.corruptFrames, 1);
  assert.match(b.lines.join(), /refused a connection: a frame announces/);
});

test('varying garbage from a caller does not flood the log, which reports a count', async (t) => {
  const b = node(t, 'b');
  const endpoint = await b.transport.listen(LOCAL);
  for (let byte = 100; byte < 140; byte += 1) {
    const socket = connect(endpoint);
    socket.write(new Uint8Array(32).fill(byte));
    await once(socket, 'close');
  }
  assert.equal(b.lines.length, 6);
  assert.match(b.lines.at(-1) ?? '', /^refused a connection: .* \(32 so far\)$/);
});

test('the log reports how many malformed messages were dropped', async (t) => {
  const { a, b } = await pair(t, { accepts: (message) => (message as Note).number === 0 });
  for (let number = 4; number >= 0; number -= 1) a.send('b', 'p', { number });
  await b.received(1);
  assert.equal(b.lines.at(-1), 'refused a malformed message from node "a" (4 so far)');
});

test('a message above the limit is an error that names it', async (t) => {
  const { a } = await pair(t, { frameBytesMax: 1000 });
  assert.throws(() => a.send('b', 'p', { number: 1, bytes: new Uint8Array(1000) }), {
    name: 'MessageTooLargeError',
    code: 'messageTooLarge',
    message: /a message 'note' has 10\d\d bytes, but the limit \(frameBytesMax\) is 1000/,
  });
});

test('messages to a stalled peer are dropped above the queue limit, and the connection stays open', async (t) => {
  const stalled = createServer();
  const sockets: Socket[] = [];
  const b = node(t, 'b');
  const behind = await b.transport.listen(LOCAL);
  stalled.on('connection', (socket) => {
    const onward = connect(behind);
    sockets.push(socket, onward);
    onward.pipe(socket);
    socket.pipe(onward);
  });
  stalled.listen(LOCAL);
  await once(stalled, 'listening');
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    stalled.close();
  });
  const { port } = stalled.address() as { port: number };
  const a = node(t, 'a', { peers: new Map([['b', { host: '127.0.0.1', port }]]), queueBytesMax: 1_000_000 });
  await a.until(() => a.transport.isConnected('b'));
  sockets[0]?.unpipe();
  sockets[0]?.pause();
  let sent = 0;
  for (; a.transport.metrics.droppedQueueFull === 0; sent += 1) {
    assert.ok(sent < 1000, 'the queue has no bound');
    a.send('b', 'p', { number: sent, bytes: new Uint8Array(100_000) });
    await new Promise((resolve) => setImmediate(resolve));
  }
  sockets[0]?.pipe(sockets[1] ?? assert.fail());
  const received = await b.received(sent - 1);
  assert.equal(received.at(-1)?.message.number, sent - 2);
  a.send('b', 'p', { number: -1 });
  assert.equal((await b.received(sent)).at(-1)?.message.number, -1);
});

interface Received {
  readonly to: string;
  readonly from: { readonly node: NodeId; readonly process: string };
  readonly message: Note;
}

/** A test node that records its transport's received messages and log lines. */
class Station {
  readonly transport: Transport;
  readonly lines: string[] = [];
  readonly #node: NodeId;
  readonly #received: Received[] = [];
  #wake = Promise.withResolvers<void>();

  constructor(name: NodeId, options: Partial<TransportOptions>) {
    this.#node = name;
    this.transport = new Transport({
      node: name,
      cluster: 'test',
      peers: new Map(),
      onMessage: (to, from, message) => {
        this.#received.push({ to, from, message: message as Message & Note });
        this.#changed();
      },
      onLog: (line) => {
        this.lines.push(line);
        this.#changed();
      },
      ...options,
    });
  }

  send(to: NodeId, process: string, content: Omit<Note, 'type'>): void {
    this.transport.send(address(to, `to-${process}`), address(this.#node, process), {
      type: 'note',
      ...content,
    } as Note);
    this.transport.flush();
  }

  async received(count: number): Promise<readonly Received[]> {
    await this.until(() => this.#received.length >= count);
    return this.#received;
  }

  /** Waits for a condition that may come true with a message or a line of the log. */
  async until(condition: () => boolean): Promise<void> {
    const timer = setTimeout(
      () => this.#wake.reject(new Error(`never true: ${condition}\n${this.lines}`)),
      PATIENCE_MS,
    );
    try {
      while (!condition()) await this.#wake.promise;
    } finally {
      clearTimeout(timer);
    }
  }

  #changed(): void {
    this.#wake.resolve();
    this.#wake = Promise.withResolvers();
  }
}

type Context = { after: (clean: () => void | Promise<void>) => void };

function node(t: Context, name: NodeId, options: Partial<TransportOptions> = {}): Station {
  const station = new Station(name, options);
  t.after(() => station.transport.close());
  return station;
}

async function pair(t: Context, options: Partial<TransportOptions> = {}): Promise<{ a: Station; b: Station }> {
  const b = node(t, 'b', options);
  const a = node(t, 'a', { ...options, peers: new Map([['b', await b.transport.listen(LOCAL)]]) });
  await a.until(() => a.transport.isConnected('b'));
  await b.until(() => b.transport.isConnected('a'));
  return { a, b };
}

function note(number: number, bytes?: Uint8Array): Note {
  return bytes === undefined ? { type: 'note', number } : { type: 'note', number, bytes };
}
