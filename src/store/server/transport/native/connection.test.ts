// Needs its own process: refusals are counted for the whole process.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { type RefusalReason, refusalCounts } from '../../../../runtimes/host/net/refusals.ts';
import { FRAME_BYTES_MAX, type ToMember } from '../../../api/calls/native-messages.ts';
import { NativeConnection, NativeLimits } from './connection.ts';
import { RawClient } from './raw-client.fixture.ts';

const MEBIBYTE = new Uint8Array(2 ** 20);
const read = (id: number, bytes = new Uint8Array(0)): ToMember => ['read', id, bytes];
const refused = (why: RefusalReason): number => refusalCounts().find(({ reason }) => reason === why)?.count ?? 0;

function serve(queuedMax = Number.POSITIVE_INFINITY, isSharded = false) {
  const limits = new NativeLimits(512 * 2 ** 20);
  const queue: ToMember[] = [];
  const connections: NativeConnection[] = [];
  const listener = {
    isMemberBusy: () => queue.length >= queuedMax,
    isSharded: () => isSharded,
    onMessage: (one: ToMember) => queue.push(one),
    onClosed: () => {},
  };
  const dial = () => new RawClient((socket) => connections.push(new NativeConnection(socket, limits, listener)));
  return { queue, connections, dial };
}

function headOf(length: number): Buffer {
  const head = Buffer.alloc(8);
  head.writeUInt32LE(length);
  return head;
}

test('replies are batched per event-loop turn in a sharded store, and sent at once in a single group', async () => {
  const frameLengths = async (isSharded) => {
    const { connections, dial } = serve(1, isSharded);
    const client = dial();
    for (const id of [1, 2, 3]) {
      connections[0].send(['readReply', id, 0]);
      await new Promise(process.nextTick);
    }
    await client.first('readReply');
    return client.batches.map(({ length }) => length);
  };
  assert.deepEqual(await frameLengths(true), [3]);
  assert.deepEqual(await frameLengths(false), [1, 1, 1]);
});

test('a busy member pauses reading from all clients, and then resumes round-robin', async () => {
  const { queue, dial } = serve(1);
  const [greedy, modest] = [dial(), dial()];
  for (const id of [1, 2, 3, 4]) await greedy.sendMessages(read(id));
  await modest.sendMessages(read(9));
  const order: unknown[] = [];
  for (; order.length < 5; await setImmediate()) {
    assert(queue.length <= 1);
    order.push(...queue.splice(0).map(([, id]) => id));
  }
  assert.deepEqual(order, [1, 2, 9, 3, 4]);
});

test('a client with too many requests in flight is read again after a response, or a second later', async () => {
  const { queue, connections, dial } = serve();
  const client = dial();
  for (let frame = 0; frame < 110; frame += 1)
    await client.sendMessages(...Array.from({ length: 100 }, (): ToMember => ['execute', 1, 1, 0, new Uint8Array(0)]));
  assert.equal(queue.length, 10_000);
  connections[0]?.send(['reply', 1, 1, 0]);
  await setImmediate();
  assert.equal(queue.length, 10_100);
  connections[0]?.onSecond();
  await setImmediate();
  assert.equal(queue.length, 11_000);
});

test('pending reads of all clients share one limit, which excludes disconnected clients', async () => {
  const { queue, connections, dial } = serve();
  for (let count = 0; count < 20; count += 1) await dial().sendMessages(...Array.from({ length: 128 }, () => read(1)));
  assert.equal(queue.length, 16 * 128);
  connections[0]?.send(['readReply', 1, 0]);
  connections[1]?.close();
  await setImmediate();
  assert.equal(queue.length, 18 * 128);
});

test('silent, dribbling and non-reading clients are disconnected, but idle ones are not', async () => {
  const { connections, dial } = serve();
  const [deaf, silent, dribbling, idle] = [dial(), dial(), dial(), dial()];
  deaf.isReading = false;
  for (let id = 0; id < 20; id += 1) connections[0]?.send(['readReply', id, MEBIBYTE]);
  assert(deaf.socket.writableLength < 9 * MEBIBYTE.length);
  await dribbling.send(headOf(100));
  for (let second = 0; second <= 30; second += 1) {
    await Promise.all([deaf.sendMessages(), dribbling.send(Buffer.alloc(1)), idle.sendMessages()]);
    for (const connection of connections) connection.onSecond();
  }
  assert.deepEqual(
    [deaf, silent, dribbling, idle].map(({ socket }) => socket.destroyed),
    [true, true, true, false],
  );
  assert.equal(refused('tooSlow'), 3);
});

test('when a client stops reading, replies to it are discarded, but messages for its queue workers stay buffered', () => {
  const { connections, dial } = serve();
  const deaf = dial();
  deaf.isReading = false;
  for (let id = 0; id < 20; id += 1) connections[0].send(['toWorker', id, MEBIBYTE]);
  connections[0].send(['readReply', 1, MEBIBYTE]);
  assert.equal(Math.floor(deaf.socket.writableLength / MEBIBYTE.length), 20);
});

test('partial frames and unread responses share one memory budget, and the largest holder is disconnected', async () => {
  const { connections, dial } = serve();
  const [deaf, modest] = [dial(), dial()];
  deaf.isReading = false;
  for (let id = 0; id < 3; id += 1) connections[0]?.send(['readReply', id, MEBIBYTE]);
  await modest.send(headOf(100));
  const hoarders = Array.from({ length: 260 }, dial);
  for (const hoarder of hoarders) await hoarder.send(headOf(FRAME_BYTES_MAX));
  assert.equal(hoarders.filter(({ socket }) => !socket.destroyed).length, 255);
  assert.deepEqual([deaf.socket.destroyed, modest.socket.destroyed], [true, false]);
});

test('excess session opens are dropped, an oversized frame closes the connection, and both are counted', async () => {
  const { queue, dial } = serve();
  await dial().sendMessages(...Array.from({ length: 100 }, (_, nonce): ToMember => ['open', String(nonce)]));
  await dial().send(headOf(FRAME_BYTES_MAX + 1));
  assert.deepEqual([queue.length, refused('tooManyRequests'), refused('malformed')], [16, 84, 1]);
});
