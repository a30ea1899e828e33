// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { connect as dial } from 'node:net';
import { type TestContext, test } from 'node:test';
import { eventually } from '../../../../test/support/until.ts';
import { connect, op } from '../../../exports/coterie.ts';
import { fromByteString as bytes, toByteString } from '../../api/byte-string.ts';
import { OverloadedError, UnavailableError } from '../../api/calls/errors.ts';
import { status } from '../../api/status-codes.ts';
import { WatchCreate, type WatchResponse, watchService } from '../../api/watch_pb.ts';
import { compact, put, range, remove } from '../../machine/requests.ts';
import { TimeSlicer } from '../keyspace/time-slicer.ts';
import { watchResponseBytesMax } from '../memory/plan.ts';
import { realEnvironment } from '../real-environment.ts';
import { enableSharding, LONG_TIMEOUT, serveMember } from '../served.fixture.ts';
import { MemoryClient } from '../transport/memory.fixture.ts';
import { LAYOUTS, methodsOf } from './services.fixture.ts';

const MIB = 2 ** 20;
const VALUE = Buffer.alloc(100_000, 'v');
/** 6 MB, on both sides of the split key. */
const KEYS = Array.from({ length: 60 }, (_, n) => `${n < 30 ? 'l' : 'm'}${100 + n}`);
const ALL = { key: bytes('l'), end: bytes('n') };
const OTHER = { key: bytes('z'), end: bytes(''), watchId: 7n };

const keysOf = ({ events }: WatchResponse) =>
  events.map(({ previous }) => previous?.value.length === VALUE.length && toByteString(previous.key));

async function start(t: TestContext, layout: (typeof LAYOUTS)[number], memoryBytes = 16 * MIB) {
  const logged: unknown[] = [];
  const served = await serveMember({ memoryBytes, onLog: (_, fields) => logged.push(fields?.event) });
  const { member } = served;
  const methods = methodsOf(t, member);
  t.after(() => served[Symbol.asyncDispose]());
  if (layout === 'sharded') await enableSharding([served], ['m']);
  for (const key of KEYS) await member.call(put(bytes(key), VALUE), LONG_TIMEOUT);
  // Stall checks run only when a test triggers them.
  const stallChecks = new Set<() => void>();
  const { setTimer } = member.environment;
  t.mock.method(member.environment, 'setTimer', (ms, then) => {
    if (ms !== 4_000) return setTimer(ms, then);
    stallChecks.add(then);
    return () => stallChecks.delete(then);
  });
  const checkStalls = () => {
    for (const check of [...stallChecks]) if (stallChecks.delete(check)) check();
  };
  const watch = async (fields: Partial<WatchCreate> = {}, headers = {}) => {
    const stream = new MemoryClient(methods, headers).open(watchService.watch);
    const read = async () => (await stream.read()) ?? assert.fail('the stream has ended');
    stream.send(WatchCreate.of({ ...ALL, previous: true, ...fields }));
    assert((await read()).created);
    return { ...stream, read };
  };
  const deleteAll = async () => {
    const response = await member.call(remove(ALL.key, ALL), LONG_TIMEOUT);
    return response.type === 'delete' ? response.revision : assert.fail(response.message);
  };
  return { ...served, logged, watch, deleteAll, checkStalls, budget: member.watches.responseSlicer };
}

for (const layout of LAYOUTS) {
  test(`${layout}: fragments are built one at a time, with no other response between them`, async (t) => {
    const { member, watch, deleteAll, budget } = await start(t, layout, 8 * MIB);
    const stream = await watch({ fragment: true });
    const revision = await deleteAll();
    const responses = [await stream.read()];
    stream.send(WatchCreate.of(OTHER));
    await member.call(put(ALL.key, VALUE), LONG_TIMEOUT);
    while (responses.at(-1)?.fragment) {
      await eventually(() => budget.bytes > 0);
      assert(budget.bytes < 2 * MIB);
      responses.push(await stream.read());
    }
    assert.deepEqual(responses.flatMap(keysOf), KEYS);
    assert(responses.every((response) => response.revision === revision && response.watchId === 0n));
    const later = [await stream.read(), await stream.read()];
    assert.deepEqual(later.map(({ created, events }) => created || events.length).sort(), [1, true]);
    assert.equal(budget.bytes, 0);
  });

  test(`${layout}: a watcher that stops reading blocks no read, and its stream is reset only when other watchers wait for memory`, async (t) => {
    const { member, watch, deleteAll, budget, checkStalls } = await start(t, layout);
    const stalled = await watch();
    const startRevision = await deleteAll();
    await eventually(() => Math.abs(budget.bytes - KEYS.length * VALUE.length) < 10_000);
    for (let n = 0; n < 3; n += 1) checkStalls();
    const waiting = [await watch({ startRevision }), await watch({ startRevision })];
    await eventually(() => budget.hasWaiters && budget.bytes >= 8 * MIB);
    assert(budget.bytes < 11 * MIB);
    const read = await member.call(range(ALL.key, { ...ALL, revision: startRevision - 1, limit: 15 }), LONG_TIMEOUT);
    assert.equal(read.type === 'range' && read.kvs.length, 15);
    checkStalls();
    for (const response of await Promise.all(waiting.map((stream) => stream.read())))
      assert.deepEqual(keysOf(response), KEYS);
    await assert.rejects(stalled.read().then(stalled.read), { code: status.UNAVAILABLE });
    assert.equal(budget.bytes, 0);
  });

  test(`${layout}: slow watchers of a huge revision block neither a large read nor a smaller revision`, async (t) => {
    const { member, watch, deleteAll, budget } = await start(t, layout, 64 * MIB);
    const smaller = await deleteAll();
    for (const key of KEYS) await member.call(put(bytes(key), Buffer.alloc(300_000)), LONG_TIMEOUT);
    for (let n = 0; n < 5; n += 1) await watch();
    const revision = (await deleteAll()) - 1;
    await eventually(() => budget.hasWaiters && budget.bytes >= 30 * MIB);
    const read = await member.call(range(ALL.key, { ...ALL, revision, limit: 35 }), LONG_TIMEOUT);
    assert.equal(read.type === 'range' && read.kvs.length, 35);
    const healthy = await watch({ startRevision: smaller, end: bytes('l118') });
    assert.deepEqual(keysOf(await healthy.read()), KEYS.slice(0, 18));
  });

  test(`${layout}: the event loop runs between the parts of a large revision`, async (t) => {
    const { member, watch, deleteAll } = await start(t, layout);
    const startRevision = await deleteAll();
    const turns = t.mock.method(member.environment, 'yieldToEventLoop').mock;
    assert.deepEqual(keysOf(await (await watch({ startRevision })).read()), KEYS);
    assert(turns.callCount() >= 5);
  });

  test(`${layout}: a revision above the memory limit ends only its own watch, with a reason`, async (t) => {
    const { member, watch, deleteAll, budget, logged } = await start(t, layout, 8 * MIB);
    const stream = await watch();
    stream.send(WatchCreate.of(OTHER));
    await stream.read();
    const startRevision = await deleteAll();
    const reason = new RegExp(`revision ${startRevision} are larger than 4 MiB`);
    const { canceled, cancelReason, events } = await stream.read();
    assert.match(cancelReason, reason);
    assert(logged.includes('watchTooLarge'));
    assert.deepEqual([canceled, events, budget.bytes], [true, [], 0]);
    await member.call(put(OTHER.key, VALUE), LONG_TIMEOUT);
    assert.equal((await stream.read()).watchId, OTHER.watchId);
    const go = await watch({ startRevision }, { 'user-agent': 'grpc-go/1.70.0' });
    await assert.rejects(go.read(), { code: status.FAILED_PRECONDITION, details: reason });
  });
}

for (const fragment of [false, true])
  test(`a synced watch loses no events to a compaction if the revision fits the budget (fragment: ${fragment})`, async (t) => {
    const { member, watch, deleteAll, budget } = await start(t, 'single-group', 64 * MIB);
    const stream = await watch({ fragment });
    const readWatch = member.watches.readWatch.bind(member.watches);
    t.mock.method(member.watches, 'readWatch', async (watched) => {
      const part = await readWatch(watched);
      for (let n = 0; n < 3; n += 1) await member.call(put(OTHER.key, VALUE), LONG_TIMEOUT);
      await member.call(compact(member.status().revision), LONG_TIMEOUT);
      return part;
    });
    await deleteAll();
    const responses = [await stream.read()];
    while (responses.at(-1)?.fragment) responses.push(await stream.read());
    assert.deepEqual([responses.flatMap(keysOf), responses.length > 1], [KEYS, fragment]);
    await member.call(put(ALL.key, VALUE), LONG_TIMEOUT);
    assert.equal((await stream.read()).events.length, 1);
    assert.equal(budget.bytes, 0);
  });

test('a watch with previous values stays synced through a revision of over a thousand events', async (t) => {
  const { member, deleteAll } = await start(t, 'single-group');
  await Promise.all(
    Array.from({ length: 1_000 }, (_, n) => member.call(put(bytes(`l/${n}`), bytes('')), LONG_TIMEOUT)),
  );
  const watch = member.watches.openWatch(WatchCreate.of({ ...ALL, previous: true }), () => {}, null);
  await deleteAll();
  assert.equal(watch.buffer?.length, 1_000 + KEYS.length);
});

test('while a watch holds a revision above the memory budget, a small read succeeds and a large one is refused as overloaded', async () => {
  const slicer = new TimeSlicer({ bytesMax: 10, taskBytesMax: 40, memoryTimeoutMs: 1, environment: realEnvironment });
  slicer.reserveForWatch('oversized', () => {}).resize(40);
  function* allocate(bytes: number) {
    yield bytes;
  }
  await slicer.run(allocate(15));
  await assert.rejects(slicer.run(allocate(25)), OverloadedError);
});

test('a watch that was idle during a compaction survives a revision that overflows its buffer', async (t) => {
  const { member, watch } = await start(t, 'single-group');
  const stream = await watch();
  for (let n = 0; n < 3; n += 1) await member.call(put(OTHER.key, VALUE), LONG_TIMEOUT);
  await member.call(compact(member.status().revision), LONG_TIMEOUT);
  await member.call(put(ALL.key, Buffer.alloc(MIB + 1)), LONG_TIMEOUT);
  assert.equal((await stream.read()).events.length, 1);
});

test('a watch reads a revision whose events alternate between shards in a few batches, not event by event', async (t) => {
  const served = await start(t, 'single-group');
  const keys = KEYS.slice(0, 30).flatMap((key, n) => [key, `m${130 + n}`]);
  await using store = connect(served.address, LONG_TIMEOUT);
  const { revision } = await store.commit({ success: keys.map((key) => op.delete(key)) });
  await enableSharding([served], ['m']);
  const reads = t.mock.method(served.member.watches, 'readWatch').mock;
  assert.deepEqual(keysOf(await (await served.watch({ startRevision: revision })).read()), keys);
  assert(reads.callCount() < 20, `${reads.callCount()} reads`);
});

test('the default memory setting lowers the maximum size of a watch response only inside a container', (t) => {
  const limit = t.mock.method(process, 'constrainedMemory', () => 0).mock;
  assert.deepEqual(
    [false, true].map((isDefault) => watchResponseBytesMax(2048 * MIB, isDefault) / MIB),
    [1712, 4095],
  );
  limit.mockImplementation(() => 4096 * MIB);
  assert.equal(watchResponseBytesMax(2048 * MIB, true) / MIB, 2608);
});

test('the Node client delivers each change once if it reconnects between two fragments', async (t) => {
  const { member, address, deleteAll } = await start(t, 'single-group', 8 * MIB);
  for (const key of KEYS) await member.call(put(bytes(key), Buffer.alloc(300_000)), LONG_TIMEOUT);
  const revision = await deleteAll();
  const reads = t.mock.method(member.watches, 'readWatch').mock;
  for (const call of [4, 17]) reads.mockImplementationOnce(() => Promise.reject(new UnavailableError('cut')), call);
  await using store = connect(address, LONG_TIMEOUT);
  const keys: string[] = [];
  for await (const { keyText } of store.watch({ from: 'l', to: 'n' }, { revision, previous: true }))
    if (keys.push(keyText) === KEYS.length) break;
  assert.deepEqual(keys, KEYS);
  assert(reads.callCount() > 18);
});

test('the gateway sends a large watch response as one HTTP chunk, and the stream continues', async (t) => {
  const { member, port, deleteAll } = await start(t, 'single-group');
  const request = { key: btoa('l'), range_end: btoa('n'), prev_kv: true, start_revision: await deleteAll() };
  await member.call(put(ALL.key, bytes('end')), LONG_TIMEOUT);
  const body = JSON.stringify({ create_request: request });
  const socket = dial(port, '127.0.0.1').setEncoding('latin1');
  socket.write(`POST /v3/watch HTTP/1.1\r\nhost: 127.0.0.1\r\ncontent-length: ${body.length}\r\n\r\n${body}`);
  let text = '';
  for await (const piece of socket) {
    text += piece;
    if (text.endsWith(`"${btoa('end')}"}}]}}\n\r\n`)) break;
  }
  const [size = '', line = '', lastSize = '', last = ''] = text.split('\r\n').slice(-5);
  assert.deepEqual([size, lastSize], [line.length.toString(16), last.length.toString(16)]);
  assert.equal(JSON.parse(line).result.events.length, KEYS.length);
});

test('a compaction between two fragments makes the Node client deliver nothing of the revision', async (t) => {
  const { member, address, deleteAll } = await start(t, 'single-group');
  for (const key of KEYS) await member.call(put(bytes(key), Buffer.alloc(300_000)), LONG_TIMEOUT);
  const revision = await deleteAll();
  await member.call(put(OTHER.key, VALUE), LONG_TIMEOUT);
  t.mock.method(member.watches, 'readWatch').mock.mockImplementationOnce(async (watch) => {
    await member.call(compact(revision + 1), LONG_TIMEOUT);
    return member.watches.readWatch(watch);
  }, 12);
  await using store = connect(address, LONG_TIMEOUT);
  await assert.rejects(
    async () => {
      for await (const _ of store.watch({ from: 'l', to: 'n' }, { revision, previous: true })) assert.fail('a change');
    },
    { code: 'compacted' },
  );
});
