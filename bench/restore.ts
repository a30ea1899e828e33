/**
 * Measures `coterie restore` from a continuous backup with a day's segments, in a bucket that delays each request.
 *
 * The backup has a million entries of 200 bytes, each with an index row, and each segment has ten changes. The command
 * runs from the sources, against a stand-in for S3 on the same machine, and its result is checked. It keeps up to 128
 * requests in flight, so the delays alone add up to about 20 seconds.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposable } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { open } from '../src/exports/coterie.ts';
import { MemoryDestination } from '../src/store/backup/destinations/memory.fixture.ts';
import { ChainWriter } from '../src/store/backup/restore/continuous/chain.fixture.ts';
import { MAIN } from '../test/support/paths.ts';
import { cpuSecondsOf, isAlive, mebibytesOf } from '../test/support/process-usage.ts';
import { parseFlags, positiveInteger } from './flags.ts';
import { figure, printTable } from './markdown.ts';

const flags = parseFlags({
  usage: 'restore [--entries 1000000] [--segments 86400] [--updates 5] [--request-ms 30]',
  quick: '--entries 2000 --segments 200',
  options: {
    entries: { type: 'string', default: '1000000' },
    segments: { type: 'string', default: '86400' },
    updates: { type: 'string', default: '5' },
    'request-ms': { type: 'string', default: '30' },
  },
});
const entries = positiveInteger('--entries', flags.entries);
const segments = positiveInteger('--segments', flags.segments);
const updatesPerSegment = positiveInteger('--updates', flags.updates);
const requestMs = positiveInteger('--request-ms', flags['request-ms']);

/** About as many as an uploader puts in a part. */
const KEYS_PER_PART = 16_000;
/** A prime, so that consecutive updates are far apart. */
const STRIDE = 7_919;
const SAMPLE_INTERVAL_MS = 50;
const BUCKET = 'shop';

const objects = new MemoryDestination();
/** The last version of each entry. */
const versions = new Uint32Array(entries);
await writeChain();
let requests = 0;
await using server = createServer(async (request, response) => {
  requests += 1;
  const [body] = await Promise.all([answer(new URL(request.url ?? '', 'http://bucket')), delay(requestMs)]);
  response.writeHead(body === undefined ? 404 : 200).end(body ?? '<Error><Code>NoSuchKey</Code></Error>');
}).listen(0, '127.0.0.1');
await once(server, 'listening');
await using directory = await mkdtempDisposable(join(tmpdir(), 'coterie-bench-'));
const data = join(directory.path, 'data');

const rows = [await measure('`restore`', '--data', data), await measure('`restore --list`', '--list')];
await verify();
printTable(['Command', 'Seconds', 'CPU seconds', 'Peak memory, MiB', 'Requests'], rows);

/** An entry of about 200 bytes, and its index row. */
function entryOf(number: number, version: number): Record<string, string> {
  versions[number] = version;
  const id = String(number).padStart(8, '0');
  const user = { email: `user${id}@example.com`, version, token: crypto.randomUUID(), notes: 'x'.repeat(100) };
  return { [`users/${id}`]: JSON.stringify(user), [`index/email/${user.email}`]: id };
}

async function writeChain(): Promise<void> {
  const chain = await ChainWriter.start(objects);
  for (let number = 0; number < entries; number += 1) {
    chain.commit(entryOf(number, 0));
    chain.commits = []; // they are older than the chain
  }
  await chain.backUp({ keysPerPart: KEYS_PER_PART });
  for (let update = 1; update <= segments * updatesPerSegment; update += 1) {
    chain.commit(entryOf((update * STRIDE) % entries, update));
    if (update % updatesPerSegment !== 0) continue;
    chain.keys.clear(); // with millions of keys in the heap, each upload would wait for the garbage collector
    await chain.upload();
    chain.nowMs += 1_000;
  }
}

/** Answers S3's GetObject and ListObjectsV2. */
async function answer({ pathname, searchParams }: URL): Promise<Uint8Array | string | undefined> {
  if (!searchParams.has('list-type')) return objects.objects.get(pathname.slice(`/${BUCKET}/`.length));
  const prefix = searchParams.get('prefix') ?? '';
  const names = await objects.list(prefix.replace(/\/$/, ''), new AbortController().signal);
  const listed = names.map((name) => `<CommonPrefixes><Prefix>${prefix}${name}/</Prefix></CommonPrefixes>`);
  return `<ListBucketResult><IsTruncated>false</IsTruncated>${listed.join('')}</ListBucketResult>`;
}

async function measure(label: string, ...words: readonly string[]): Promise<string[]> {
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const env = { TMPDIR: directory.path, AWS_ACCESS_KEY_ID: 'bench', AWS_SECRET_ACCESS_KEY: 'bench' };
  const command = [MAIN, 'restore', `s3://${BUCKET}`, '--s3-endpoint', endpoint, ...words];
  const [startMs, requestsBefore] = [performance.now(), requests];
  const running = promisify(execFile)(process.execPath, command, { env });
  const { pid = 0 } = running.child;
  let [cpuSeconds, mebibytes] = [0, 0];
  const sampler = setInterval(() => {
    if (!isAlive(pid)) return;
    cpuSeconds = cpuSecondsOf(pid);
    mebibytes = Math.max(mebibytes, mebibytesOf(pid) || 0);
  }, SAMPLE_INTERVAL_MS);
  await running.finally(() => clearInterval(sampler));
  const seconds = (performance.now() - startMs) / 1_000;
  return [label, ...[seconds, cpuSeconds, mebibytes, requests - requestsBefore].map(figure)];
}

async function verify(): Promise<void> {
  await using store = await open(data);
  let number = 0;
  for await (const { valueText } of store.range({ prefix: 'users/' })) {
    assert.equal(JSON.parse(valueText).version, versions[number]);
    number += 1;
  }
  assert.deepEqual([number, await store.count({ prefix: 'index/' })], [entries, entries]);
}
