// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, connect as dial } from 'node:net';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { listen } from '../../../../test/support/ports.ts';
import { connect, op } from '../../../exports/coterie.ts';
import { Channel } from '../../../runtimes/host/net/channel.ts';
import { StoreRequest } from '../../api/command_pb.ts';
import { WatchCreate } from '../../api/watch_pb.ts';
import { storeSuite } from '../../facade/store.suite.ts';
import { put } from '../../machine/requests.ts';
import { serveMember, serveMembers } from '../../server/served.fixture.ts';
import { connectBackend } from '../connection.ts';

storeSuite('the store over the native protocol', async () => {
  const served = await serveMember();
  const store = connect(served.address);
  return { store, tearDown: () => store.close().then(served[Symbol.asyncDispose]) };
});

test('writes made in one tick are logged together', async () => {
  await using served = await serveMember();
  await using store = connect(served.address);
  // Otherwise a timer logs the new store's retention setting at an unpredictable time.
  await served.member.applyRetention();
  await store.put('k', 'v');
  const before = served.member.status().chosenSlot;
  await Promise.all(Array.from({ length: 50 }, () => store.put('k', 'v')));
  assert.equal(served.member.status().chosenSlot, before + 1);
});

test('a transaction with many operations is sent without waiting for the end of the tick', async (t) => {
  await using served = await serveMember();
  await using store = connect(served.address);
  await store.put('k', 'v');
  const flushes = t.mock.method(Channel.prototype, 'flush').mock;
  const commit = (length: number) =>
    store.commit({ success: [op.txn({ success: Array.from({ length }, (_, key) => op.put(`${key}`, '')) })] });
  const small = commit(99);
  assert.equal(flushes.callCount(), 0);
  const large = commit(100);
  assert.equal(flushes.callCount(), 1);
  await Promise.all([small, large]);
});

test('a write whose response is lost gets it over the next connection, and is executed once', async (t) => {
  await using served = await serveMember();
  let losses = 0;
  const proxy = createServer((client) => {
    const member = dial(served.port, '127.0.0.1').on('error', () => {});
    client
      .on('error', () => {})
      .on('close', () => member.destroy())
      .pipe(member);
    member.on('data', (chunk) => (chunk.includes('reply') && losses++ < 3 ? client.destroy() : client.write(chunk)));
  });
  t.after(() => proxy.close());
  await using store = connect(`127.0.0.1:${await listen(proxy, 0)}`, { timeoutMs: 60_000 });
  assert.equal((await store.put('k', 'v')).revision, 2);
  assert.deepEqual([losses > 3, (await store.get('k'))?.version], [true, 1]);
});

test('a client given only the leader keeps writing and watching after the leader fails', async (t) => {
  const all = await serveMembers(['a', 'b', 'c']);
  t.after(() => Promise.all(all.map((one) => one[Symbol.asyncDispose]())));
  const findLeader = () =>
    all.find(({ member }) => {
      const { leader, members } = member.status();
      return leader === member.name && members.every(({ clientAddress }) => clientAddress !== '');
    });
  let leader = findLeader();
  for (; leader === undefined; leader = findLeader()) await setTimeout(20);
  await using store = connect(leader.address, { timeoutMs: 60_000 });
  await store.put('k', 'v');
  const writes = Array.from({ length: 3_000 }, () => store.put('k', 'v'));
  await Promise.race(writes);
  await leader[Symbol.asyncDispose]();
  const revisions = new Set((await Promise.all(writes)).map(({ revision }) => revision));
  assert.deepEqual([revisions.size, (await store.get('k'))?.version], [3_000, 3_001]);
  for await (const { kv } of store.watch('k', { revision: 3_002 })) return assert.equal(kv?.version, 3_001);
});

test('avoid(address) fails the watch at that address as unavailable, and the next watch uses the next address', async () => {
  await using served = await serveMember();
  const grpc = connectBackend([served.address, `localhost:${served.port}`], { timeoutMs: 60_000 });
  for (const address of [served.address, `localhost:${served.port}`]) {
    const watch = grpc.watch(WatchCreate.of({ key: Uint8Array.of(1) }), new AbortController().signal);
    await watch.next();
    grpc.avoid(address);
    await assert.rejects(watch.next(), { code: 'unavailable', message: new RegExp(address) });
  }
  await grpc.close();
});

test('a password in an endpoint URL does not appear in the error', () => {
  assert.throws(() => connect('https://ann:secret@host:2379'), { message: /^(?!.*secret)/ });
});

test('a large response to a write arrives whole', async () => {
  await using served = await serveMember();
  await using store = connect(served.address, { timeoutMs: 60_000 });
  await Promise.all(Array.from({ length: 12 }, (_, key) => store.put(`k${key}`, new Uint8Array(1_000_000))));
  assert.equal(
    (
      await store
        .txn()
        .then(op.put('a', '1'), op.get({ prefix: 'k' }))
        .commit()
    ).revision,
    14,
  );
  const { previous } = await store.delete({ prefix: 'k' }, { previous: true });
  assert.deepEqual(
    previous.map(({ value }) => value.length),
    Array(12).fill(1_000_000),
  );
});

test('an advertised address is not used if it leads to another cluster', async () => {
  await using other = await serveMember({ name: 'b' });
  await using served = await serveMember();
  const status = served.member.status.bind(served.member);
  const members = other.member.status().members.map((one) => ({ ...one, clientAddress: other.address }));
  served.member.status = () => ({ ...status(), members });
  await using store = connect(served.address, { timeoutMs: 500 });
  while ((await store.get('k').catch(() => undefined)) === undefined);
  await served[Symbol.asyncDispose]();
  await assert.rejects(store.put('k', 'v'), { code: 'unavailable', message: /cannot connect/ });
  assert.equal(other.member.status().revision, 1);
});

test("a client that writes under the session id of the member's own gateway is disconnected, and writes nothing", async () => {
  await using served = await serveMember();
  const request = put(Buffer.from('k'), Buffer.from('v'));
  await served.member.call(request);
  const socket = dial(served.port, '127.0.0.1');
  const channel = new Channel(socket, { frameBytesMax: 1_000, onMessages: () => {}, onClosed: () => {} });
  channel.send(['execute', 1, 1_000, 999, StoreRequest.encode(request)]);
  await once(socket, 'close');
  assert.partialDeepStrictEqual(await served.member.call(request), { revision: 3 });
});
