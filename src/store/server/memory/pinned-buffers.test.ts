// Slow: the quick run omits this file.
// Needs its own process: it sets a flag of V8, and measures the process's memory.
import assert from 'node:assert/strict';
import { mkdtempDisposable } from 'node:fs/promises';
import { connect as connectHttp2 } from 'node:http2';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Writable } from 'node:stream';
import { test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { encode } from '../../../kernel/data/encode.ts';
import { writeParts } from '../../../runtimes/host/net/write.ts';
import { fromByteString as bytes } from '../../api/byte-string.ts';
import { PutRequest } from '../../api/kv_pb.ts';
import { WatchCreate, WatchRequest, watchService } from '../../api/watch_pb.ts';
import { rowKey } from '../../machine/mvcc/row.ts';
import { EVERYTHING, put } from '../../machine/requests.ts';
import { enableSharding, LONG_TIMEOUT, serveMember } from '../served.fixture.ts';

setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc');
const PUTS = 300;
const LARGE = new Uint8Array(20_000);

function liveBufferBytes(): number {
  collect();
  collect(); // waits until the first collection has freed its buffers
  return process.memoryUsage().arrayBuffers;
}

/** Allocates from every shared buffer pool, as large responses do. */
function fillPools(): void {
  for (let n = 0; n < 4; n += 1) {
    Buffer.from(PutRequest.encode(put(bytes('k'), LARGE)));
    encode(LARGE.subarray(0, 3_000));
  }
}

for (const kind of ['in memory', 'on disk', 'sharded'])
  test(`${kind}: small writes and their stalled watchers keep no pool buffers alive`, async (t) => {
    await using directory = await mkdtempDisposable(join(tmpdir(), 'coterie-pinned-'));
    await using served = await serveMember({ directory: kind === 'on disk' ? directory.path : null });
    const { member } = served;
    if (kind === 'sharded') await enableSharding([served], ['m']);
    const request = WatchCreate.of(EVERYTHING);
    member.watches.openWatch(request, () => {}, await member.watches.fetchWatchPosition());
    const session = connectHttp2(`http://${served.address}`, { settings: { initialWindowSize: 0 } });
    using _ = { [Symbol.dispose]: () => session.destroy() };
    const message = WatchRequest.encode(request);
    session
      .request({ ':method': 'POST', ':path': watchService.watch.path, 'content-type': 'application/grpc' })
      .write(Uint8Array.of(0, 0, 0, 0, message.length, ...message));
    await member.call(put(bytes('first'), bytes('')), LONG_TIMEOUT);
    await member.trim(); // starts the storage's writer
    const before = liveBufferBytes();
    for (let n = 0; n < PUTS; n += 1) {
      await member.call(put(bytes(`key/${n}`), bytes('v')), LONG_TIMEOUT);
      fillPools();
    }
    const bytesPerPut = (liveBufferBytes() - before) / PUTS;
    t.diagnostic(`${bytesPerPut} bytes per put`);
    assert(bytesPerPut < 3_000);
  });

test('a row of an in-memory store does not keep alive the rows that were written beside it', async () => {
  await using served = await serveMember();
  await served.member.call(put(bytes('k'), bytes('v')), LONG_TIMEOUT);
  const [entry] = served.member.core.machine.versions.storage.entries(rowKey(2, 0), rowKey(3, 0));
  assert(entry !== undefined && entry[1].buffer.byteLength < 1_000);
});

test('small frames behind the backlog of a socket keep no pool buffers alive', () => {
  const stalled = new Writable({ write() {} });
  const before = liveBufferBytes();
  for (let n = 0; n < PUTS; n += 1) {
    writeParts(stalled, [Buffer.from('x')]);
    fillPools();
  }
  assert(liveBufferBytes() - before < PUTS * 2_000);
  assert.equal(stalled.writableLength, PUTS);
});
