import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createWriteStream, existsSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough, Readable, Writable } from 'node:stream';
import { buffer, text } from 'node:stream/consumers';
import { test } from 'node:test';
import { createGzip, gunzipSync } from 'node:zlib';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect, open } from '../../../src/exports/coterie.ts';
import { verifyStream } from '../../../src/store/backup/file/backup-stream.ts';
import { localClock } from '../../../src/store/client/kv/clock.ts';
import { enableSharding, serveMember } from '../../../src/store/server/served.fixture.ts';
import { MAIN } from '../../support/paths.ts';
import { freePorts } from '../../support/ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const root = temporaryDirectory();
const path = (name: string) => join(root, name);

const runWithInput = (bytes, ...typed) => runRecorded(typed, { inputChunks: () => Readable.from([bytes]) });

async function streamed(store) {
  const stream = new PassThrough();
  const [bytes] = await Promise.all([buffer(stream), store.backup(stream)]);
  return bytes;
}

/** Starts a backup to a stream that never finishes a write, and waits for its first write. */
async function stall(store, options = {}) {
  const written = Promise.withResolvers<void>();
  const stream = new Writable({ highWaterMark: 1, write: () => written.resolve() });
  const failure = store.backup(stream, options).catch((error) => error);
  await Promise.race([written.promise, failure]);
  return { stream, failure };
}

const STORES = {
  single: () => open(path('single')),
  clustered: async () => open(path('clustered'), { name: 'a', cluster: { a: `127.0.0.1:${await freePorts(1)}` } }),
};

for (const [kind, openStore] of Object.entries(STORES)) {
  test(`streaming backups of a ${kind} store`, async (t) => {
    await using store = await openStore();
    const { revision } = await store.put('key', 'x'.repeat(200_000));

    await t.test('a backup can be written to a Node stream and to a web stream', async () => {
      const [gzip, web] = [createGzip(), new CompressionStream('gzip')];
      for (const { readable, writable } of [{ readable: gzip, writable: gzip }, web]) {
        const [packed, result] = await Promise.all([buffer(readable), store.backup(writable)]);
        const bytes = gunzipSync(packed);
        assert.deepEqual(result, { revision, bytes: bytes.length });
        assert.match((await runWithInput(bytes, 'restore', '-', '--check')).stdout, /^standard input is intact/);
      }
    });

    await t.test('a stream error rejects the backup, and releases its snapshot', async () => {
      const error = new Error('the upload failed');
      for (let round = 0; round < 5; round++) {
        await assert.rejects(store.backup(new Writable({ write: (_chunk, _encoding, done) => done(error) })), error);
        await assert.rejects(store.backup(new WritableStream({ write: () => Promise.reject(error) })), error);
      }
      await assert.rejects(store.backup(new WritableStream({ close: () => Promise.reject(error) })), error);
      await assert.rejects(store.backup(createWriteStream(path('no/file'))), { code: 'ENOENT' });
      const { stream, failure } = await stall(store);
      stream.destroy(error);
      assert.equal((await failure).message, error.message);
    });

    await t.test("other backups, abort and close() work while a backup's reader stalls", async () => {
      const controller = new AbortController();
      const [aborted, closed] = [await stall(store, { signal: controller.signal }), await stall(store)];
      await store.backup(path(`${kind}.backup`));
      controller.abort();
      assert.equal((await aborted.failure).name, 'AbortError');
      await store.close();
      assert.equal((await closed.failure).code, 'closed');
      assert(aborted.stream.errored && closed.stream.errored);
    });
  });
}

test('a backup fails when its stream has accepted nothing for a minute', async (t) => {
  await using store = await open(':memory:');
  const timers = t.mock.method(localClock, 'after');
  const { stream, failure } = await stall(store);
  const [, expire] = timers.mock.calls.map((call) => call.arguments).findLast(([ms]) => ms === 60_000);
  expire();
  assert.match((await failure).message, /accepted no data for a minute/);
  assert.equal(stream.errored, await failure);
});

test('a rejected backup call also errors its destination stream', async () => {
  await using store = await open(':memory:');
  await using client = connect(`127.0.0.1:${await freePorts(1)}`);
  for (const [backUp, expected] of [
    [(stream) => store.backup(stream, { keep: 1 }), { code: 'invalidArgument' }],
    [(stream) => store.backup(stream, { signal: AbortSignal.abort() }), { name: 'AbortError' }],
    [(stream) => client.backup(stream), { code: 'invalidArgument' }],
  ]) {
    const node = new PassThrough();
    for (const { readable, writable } of [{ readable: node, writable: node }, new TransformStream()]) {
      await assert.rejects(backUp(writable), expected);
      await assert.rejects(buffer(readable), expected);
    }
  }
});

test('a truncated backup is neither streamed as complete nor restored', async () => {
  await using store = await open(':memory:');
  const bytes = await streamed(store);
  const verify = (given) => Array.fromAsync(verifyStream(Readable.from(Array.from(given, (byte) => Buffer.of(byte)))));
  assert.deepEqual(Buffer.concat((await verify(bytes)).map(({ chunk }) => chunk)), bytes);
  for (const length of [0, 5, 40, bytes.length - 32, bytes.length - 1]) {
    const start = bytes.subarray(0, length);
    await assert.rejects(verify(start), { name: 'BackupError' });
    const { code, stderr } = await runWithInput(start, 'restore', '-', '--data', path('truncated'));
    assert.match(stderr, /^coterie: standard input is /);
    assert.deepEqual([code, existsSync(path('truncated'))], [1, false]);
  }
});

test('the snapshot commands read standard input', async () => {
  await using store = await open(':memory:');
  const bytes = await streamed(store);
  for (const [command, ...rest] of [
    ['status'],
    ['convert', path('etcd.db')],
    ['restore', '--data-dir', path('etcd')],
  ]) {
    const { code, stderr } = await runWithInput(bytes, 'snapshot', command, '-', ...rest);
    assert.equal(code, 0, stderr);
  }
});

test('a sharded store is backed up and restored through a pipe, and a closed pipe fails the command', async () => {
  await using served = await serveMember();
  await enableSharding([served], ['m']);
  await using client = connect(served.address);
  for (const key of 'az') await client.put(key, 'x'.repeat(200_000));
  const start = (...typed) => {
    const child = spawn(process.execPath, [MAIN, ...typed], { cwd: root });
    return { child, ended: Promise.all([once(child, 'exit').then(([code]) => code), text(child.stderr)]) };
  };
  const backup = start('backup', '-', '--endpoints', served.address);
  const restore = start('restore', '-', '--data', path('piped'));
  backup.child.stdout.pipe(restore.child.stdin);
  assert.match((await backup.ended).join(), /^0,.*wrote revision \d+ to standard output/s);
  assert.match((await restore.ended).join(), /^0,/);
  await using restored = await open(path('piped'));
  assert.equal(await restored.count({ prefix: '' }), 2);

  const unread = start('backup', '-', '--endpoints', served.address);
  unread.child.stdout.destroy();
  assert.match((await unread.ended).join(), /^1,.*is incomplete/s);
});

test('a URL, a terminal, and --keep or --every with "-" are refused', async () => {
  await using store = await open(':memory:');
  for (const url of ['s3://bucket/name', join('gs://bucket', 'name'), new URL('s3://bucket/name')])
    await assert.rejects(store.backup(url, { keep: 1 }), { code: 'invalidArgument', message: /coterie backup - \| / });
  await assert.rejects(store.backup('-'), { code: 'invalidArgument', message: /process\.stdout/ });
  const from = ['--from', path('missing')];
  for (const [typed, message] of [
    [['backup', 's3://user:secret@bucket/', ...from], /backup - \| aws s3 cp - /],
    [['restore', 'gs://bucket/name?secret'], /\| coterie restore -/],
    [['restore', 's3://bucket/name?secret'], /must not contain credentials/],
    [['backup', '-', '--keep', '1', ...from], /--keep needs a directory/],
    [['backup', '-', '--every', '1h', ...from], /--every needs a directory/],
    [['backup', '-', ...from], /is a terminal/],
    [['snapshot', 'convert', path('missing'), '-'], /must be a local file/],
  ]) {
    const { code, stdout, stderr } = await runRecorded(typed, { isTty: true });
    assert.match(stderr, message);
    assert.doesNotMatch(stderr, /secret/);
    assert.deepEqual([code, stdout], [2, '']);
  }
});
