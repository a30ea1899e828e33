// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import crypto from 'node:crypto';
import fs from 'node:fs';
import { text } from 'node:stream/consumers';
import { describe, it } from 'node:test';
import { promisify } from 'node:util';
import zlib from 'node:zlib';
import { simulated } from '../platform.fixture.ts';

const { filename, dirname } = import.meta;
const EMPTY_MODULE = Uint8Array.of(0, 0x61, 0x73, 0x6d, 1, 0, 0, 0);
const { readFile: capturedReadFile } = fs;

const OPERATIONS: Record<string, () => Promise<unknown>> = {
  readFile: () => promisify(capturedReadFile)(filename),
  promises: () => fs.promises.readFile(filename, 'utf8'),
  missing: () => fs.promises.readFile(`${filename}.missing`).catch((error) => error.code),
  stream: () => text(fs.createReadStream(filename, { highWaterMark: 500 })),
  stat: async () => (await promisify(fs.stat)(filename)).size,
  statDirectory: async () => (await promisify(fs.stat)(dirname)).isDirectory(),
  readdir: () => fs.promises.readdir(dirname, { recursive: true }),
  opendir: async () => (await Array.fromAsync(await fs.promises.opendir(dirname))).length,
  lines: async () => (await Array.fromAsync((await fs.promises.open(filename)).readLines())).length,
  blob: async () => (await fs.openAsBlob(filename)).text(),
  gzip: async () => promisify(zlib.gunzip)(await promisify(zlib.gzip)(Buffer.alloc(100_000, 'abc'))),
  brotli: () => promisify(zlib.brotliCompress)('abc'),
  corrupt: () => promisify(zlib.inflate)('abc').catch((error) => error.code),
  webStream: () => new Response(new Blob(['abc']).stream().pipeThrough(new CompressionStream('gzip'))).arrayBuffer(),
  pbkdf2: () => promisify(crypto.pbkdf2)('a', 'b', 10, 8, 'sha256'),
  scrypt: () => promisify(crypto.scrypt)('a', 'b', 8),
  digest: () => crypto.subtle.digest('SHA-256', EMPTY_MODULE),
  wasm: async () => Object.keys(await Reflect.get(globalThis, 'WebAssembly').instantiate(EMPTY_MODULE)).sort(),
  import: async () => typeof (await import('../../../kernel/logarithm.ts')).logarithm,
};

async function runAll(): Promise<{ results: unknown[]; order: string[]; elapsedMs: number }> {
  const startMs = performance.now();
  const order: string[] = [];
  const results = await Promise.all(
    Object.entries(OPERATIONS).map(([name, run]) => run().finally(() => order.push(name))),
  );
  return { results, order, elapsedMs: performance.now() - startMs };
}

describe('the thread pool in a simulated program', () => {
  it('returns the same results as Node, in zero virtual time and a deterministic order', async () => {
    const [first, second] = await Promise.all([simulated(runAll), simulated(runAll)]);
    assert.deepEqual(first.results, (await runAll()).results);
    assert.equal(first.elapsedMs, 0);
    assert.deepEqual(second.order, first.order);
  });

  it('completes work in the order of its start, however long it takes', async () => {
    const order: number[] = [];
    await simulated(() =>
      Promise.all(
        [50_000, 1].map((rounds) =>
          promisify(crypto.pbkdf2)('a', 'b', rounds, 8, 'sha256').then(() => order.push(rounds)),
        ),
      ),
    );
    assert.deepEqual(order, [50_000, 1, 50_000, 1]); // the seed runs twice
  });
});
