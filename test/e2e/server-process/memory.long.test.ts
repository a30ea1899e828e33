import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { connect, op } from '../../../src/exports/coterie.ts';
import { loadGlibc } from '../../../src/runtimes/host/glibc.ts';
import { kvService } from '../../../src/store/api/kv_pb.ts';
import { WatchCreate, watchService } from '../../../src/store/api/watch_pb.ts';
import { range, txn } from '../../../src/store/machine/requests.ts';
import { TestClient } from '../../../src/store/server/transport/grpc/test-client.fixture.ts';
import { MAIN } from '../../support/paths.ts';
import { freePorts } from '../../support/ports.ts';
import { mebibytesOf } from '../../support/process-usage.ts';
import { IS_WIDE } from '../../support/seeds.ts';
import { Subprocess } from '../../support/subprocess.ts';
import { skipUnless } from '../../support/tools.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';

const MIB = 2 ** 20;
const KEYS = 200;
const skip = skipUnless(loadGlibc() !== null, 'needs glibc and the optional package koffi');

async function serve(t: TestContext, flags: string[] = [], nodeFlags: string[] = []) {
  const directory = await mkdtemp(join(tmpdir(), 'coterie-memory-'));
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const words = [...nodeFlags, MAIN, 'serve', '--data', directory, '--client', address, ...flags];
  const server = new Subprocess('the server').spawn(process.execPath, words);
  t.after(async () => {
    await server.kill();
    await rm(directory, { recursive: true, force: true });
  });
  await server.line(/./);
  return { address, pid: server.pid };
}

test('a server releases its memory after a load, and still has all data', { skip }, async (t) => {
  const { address, pid } = await serve(t);
  const residentMib = (): number => mebibytesOf(pid, 'VmRSS');
  const startMib = residentMib();

  await using store = await connect(address, { timeoutMs: 120_000 });
  const valueOfKey = (key: number): string => String(key).padEnd(MIB, '.');
  const readAll = async (): Promise<void> => {
    for (let key = 0; key < KEYS; key += 1) assert.ok((await store.get(`key/${key}`))?.valueText === valueOfKey(key));
  };
  for (let key = 0; key < KEYS; key += 1) await store.put(`key/${key}`, valueOfKey(key));
  await readAll();
  // The mapped data alone is 200 MiB, and the log that a member keeps is 64 MiB.
  await until(
    () => residentMib() < startMib + 80 || undefined,
    () => `the resident size to fall from ${residentMib()} MiB to near ${startMib} MiB`,
  );
  await readAll();
});

for (const layout of IS_WIDE ? ['single-group', 'sharded'] : ['sharded'])
  test(`${layout}: watchers of a large prefix delete keep a server within the Helm chart's memory limit`, {
    skip,
  }, async (t) => {
    const { address, pid } = await serve(t, ['--memory', '256MiB']);
    await using store = await connect(address, { timeoutMs: 120_000 });
    await store.put('first', '');
    if (layout === 'sharded')
      execFileSync(process.execPath, [MAIN, 'shards', 'grow', '--at', 'p/3,p/6', '--endpoints', address]);
    const [batches, keys, value] = [100, 50, Buffer.alloc(20_000)];
    for (let batch = 0; batch < batches; batch += 1)
      await store.commit({ success: Array.from({ length: keys }, (_, key) => op.put(`p/${batch}/${key}`, value)) });
    const revision = (await store.put('mark', '')).revision;
    let peakMib = 0;
    using _ = setInterval(() => {
      peakMib = Math.max(peakMib, mebibytesOf(pid));
    }, 10);

    const inFragments = async () => {
      let count = 0;
      for await (const _ of store.watch({ prefix: 'p/' }, { revision, previous: true }))
        if (++count === batches * keys) return;
    };
    const whole = async () => {
      using client = new TestClient(address, { 'grpc.max_receive_message_length': -1 });
      const { path, request, response } = watchService.watch;
      const stream = client.grpc.makeBidiStreamRequest(path, Buffer.from, response.decode);
      const range = { key: Buffer.from('p/'), end: Buffer.from('p0') };
      stream.write(request.encode(WatchCreate.of({ ...range, startRevision: revision, previous: true })));
      for await (const { created, events } of stream) if (!created) return assert.equal(events.length, batches * keys);
    };
    await Promise.all([inFragments(), whole(), whole(), store.delete({ prefix: 'p/' })]);
    t.diagnostic(`peak: ${Math.round(peakMib)} MiB`);
    assert(peakMib < (256 * 4) / 3);
  });

test('sharded: a server in a container refuses reads that would exhaust its memory, and serves those that fit', {
  skip,
}, async (t) => {
  const containerMib = 768;
  const inContainer = `data:text/javascript,process.constrainedMemory=()=>${containerMib * MIB}`;
  const { address, pid } = await serve(t, ['--memory', '256MiB'], ['--import', inContainer]);
  await using store = await connect(address, { timeoutMs: 120_000 });
  await store.put('first', '');
  execFileSync(process.execPath, [MAIN, 'shards', 'grow', '--at', 'p/3,p/6', '--endpoints', address]);
  for (let key = 0; key < 20; key += 1) await store.put(`p/${key}`, Buffer.alloc(MIB, key));
  for (let batch = 0; batch < 200; batch += 1)
    await store.commit({ success: Array.from({ length: 100 }, (_, key) => op.put(`t/${batch}/${key}`, '')) });
  let peakMib = 0;
  using _ = setInterval(() => {
    peakMib = Math.max(peakMib, mebibytesOf(pid));
    if (peakMib > containerMib) process.kill(pid, 'SIGKILL');
  }, 10);
  using client = new TestClient(address, { 'grpc.max_receive_message_length': -1 });
  const read = (count: number, key: string, end = '') => {
    const inner = txn([], Array(count / 2).fill(range(Buffer.from(key), { end: Buffer.from(end) })));
    // Without a deadline the server allows 5 s, which these reads exceed on a busy machine.
    return client.call(kvService.txn, txn([], [inner, inner]), { timeoutMs: PATIENCE_MS });
  };
  assert.equal((await read(180, 'p/1')).responses.length, 2);
  await assert.rejects(read(200, 'p/', 'p0'), { details: /larger than 256 MiB/ });
  await assert.rejects(read(200, 't/', 't0'), { details: /too many keys/ });
  assert.equal((await store.get('first'))?.version, 1);
  t.diagnostic(`peak: ${Math.round(peakMib)} MiB`);
});
