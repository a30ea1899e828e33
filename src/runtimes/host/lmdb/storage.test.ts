// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { cp, mkdtemp, readdir, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { seedCount } from '../../../../test/support/seeds.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import type { KeyOrder } from '../../../kernel/data/sorted-map.ts';
import { storageSuite } from '../../../kernel/storage/storage.suite.ts';
import { MAX_KEY } from '../../../kernel/storage/storage.ts';
import { currentEnvironment } from './compaction.ts';
import { LmdbEngine } from './engine.ts';
import { type LmdbStorage, STORAGE_KEY_BYTES_MAX } from './storage.ts';

/** Each run starts a writer thread, and another after each crash. */
const MODEL_RUNS = seedCount(5, 60);

for (const name of ['kv', '#255'])
  storageSuite(
    `'${name}' in LMDB`,
    async () => {
      const directory = await mkdtemp(join(tmpdir(), 'coterie-lmdb-'));
      let engine = LmdbEngine.open(directory);
      let storage = engine.storage(name);
      return {
        storage,
        flush: () => storage.flush(),
        crash: async () => {
          await engine.close();
          engine = LmdbEngine.open(directory);
          storage = engine.storage(name);
          return storage;
        },
        close: async () => {
          await engine.close();
          await rm(directory, { recursive: true });
        },
      };
    },
    MODEL_RUNS,
  );

const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values);
const content = (storage: LmdbStorage): [string, number[]][] =>
  [...storage.entries('', MAX_KEY)].map(([key, value]) => [key, [...value]]);

test('thousands of numbered storages stay isolated, also when pinned, erased and copied', async (t) => {
  const directory = temporaryDirectory(t);
  const first = LmdbEngine.open(directory);
  const names = Array.from({ length: 2_000 }, (_, index) => `#${index + 1}`);
  const keysOf = (name: string): string[] => ['\x00', name, '\xff'];
  for (const name of names) for (const key of keysOf(name)) first.storage(name).set(key, bytes(1));
  await Promise.all(names.map((name) => first.storage(name).flush()));
  for (const name of names) first.storage(name).pin('all');
  for (const name of names) assert.deepEqual(first.storage(name).pinned('all')?.get(name), bytes(1));
  for (const name of names) first.storage(name).unpin('all');
  for (let row = 0; row < 5_000; row += 1) first.storage('#255').set(`${row}`, bytes());
  await Promise.all([first.storage('#255').flush(), first.erase('#255'), first.reclaim()]);
  await first.close();

  const second = LmdbEngine.open(directory);
  const left = names.filter((name) => name !== '#255');
  assert.deepEqual([...second.storages()], left);
  for (const name of left) {
    const keys = (order: KeyOrder) => Array.from(second.storage(name).entries('', MAX_KEY, order), ([key]) => key);
    assert.deepEqual([keys('ascending'), keys('descending').reverse()], [keysOf(name), keysOf(name)]);
  }
  await second.close();
});

test('a returned value stays valid after later reads, and retains little extra memory', async (t) => {
  const engine = LmdbEngine.open(temporaryDirectory(t));
  const storage = engine.storage('kv');
  const lengths = [0, 1, 2_048, 2_049, 100_000, 2 ** 24 + 1, 300];
  const written = lengths.map((length, at) => new Uint8Array(length).fill(at));
  for (const [at, value] of written.entries()) storage.set(`\xff${at}`, value);
  await storage.flush();
  const read = written.map((_, at) => storage.get(`\xff${at}`));
  await engine.close();
  assert.deepEqual(read, written);
  for (const { buffer, length } of read) assert.ok(buffer.byteLength <= Math.max(length, 8 * 1024));
});

test('ascending inserts in the middle of the key space fill their pages densely', async (t) => {
  const directory = temporaryDirectory(t);
  const engine = LmdbEngine.open(directory);
  const storage = engine.storage('kv');
  const rows = (prefix: string, count: number, length: number): [string, number[]][] =>
    Array.from({ length: count }, (_, row) => [`${prefix}${100_000 + row}`, Array(length).fill(row % 256)]);
  const [growing, behind] = [rows('k', 20_000, 80), rows('n', 20, 300)];
  for (const part of [behind, growing.slice(0, 10_000), growing.slice(10_000)]) {
    for (const [key, value] of part) storage.set(key, bytes(...value));
    await storage.flush();
  }
  assert.deepEqual(content(storage), [...growing, ...behind]);
  await engine.close();
  const { size } = await stat(join(currentEnvironment(directory), 'data.mdb'));
  // Other systems may have larger pages.
  if (process.arch === 'x64') assert.ok(size < 170 * growing.length, `a row takes ${size / growing.length} bytes`);
});

test('flushed writes survive a reopen, and unflushed writes are lost', async (t) => {
  const directory = temporaryDirectory(t);
  const first = LmdbEngine.open(directory);
  const storage = first.storage('kv');
  storage.set('a', bytes(1));
  storage.set('b\x00\xff', bytes(2));
  storage.set('c', bytes());
  const flushed = storage.flush();
  storage.set('a', bytes(9));
  storage.delete('c');
  assert.deepEqual(storage.get('a'), bytes(9));
  await flushed;
  assert.deepEqual(content(storage), [
    ['a', [9]],
    ['b\x00\xff', [2]],
  ]);
  await first.close();

  const second = LmdbEngine.open(directory);
  assert.deepEqual(content(second.storage('kv')), [
    ['a', [1]],
    ['b\x00\xff', [2]],
    ['c', []],
  ]);
  await second.close();
});

test('reads see a flush in progress, and then its result in LMDB', async (t) => {
  const engine = LmdbEngine.open(temporaryDirectory(t));
  const storage = engine.storage('kv');
  for (let round = 0; round < 50; round += 1) {
    storage.set('k', bytes(round));
    storage.set(`k${round}`, bytes(round));
    storage.get('k'); // opens this event-loop turn's read transaction before the flush
    const flushed = storage.flush();
    assert.deepEqual(storage.get('k'), bytes(round));
    await flushed;
    assert.deepEqual(storage.get('k'), bytes(round));
    assert.equal(content(storage).length, round + 2);
  }
  await engine.close();
});

test('ranges are in byte order, from the lowest byte to the highest', async (t) => {
  const engine = LmdbEngine.open(temporaryDirectory(t));
  const storage = engine.storage('kv');
  const keys = ['\x00', '\x00\x00', '\x01', '\x04a', '\x05', '\x7f', '\x80', '\xfe\xff', '\xff', '\xff\xff'];
  for (const key of keys.toReversed()) storage.set(key, bytes(1));
  await storage.flush();
  assert.deepEqual(
    content(storage).map(([key]) => key),
    keys,
  );
  const within = [...storage.entries('\x01', '\x80')].map(([key]) => key);
  assert.deepEqual(within, ['\x01', '\x04a', '\x05', '\x7f']);
  await engine.close();
});

test('a pinned snapshot is unaffected by later writes', async (t) => {
  const engine = LmdbEngine.open(temporaryDirectory(t));
  const storage = engine.storage('kv');
  storage.set('a', bytes(1));
  await storage.flush();
  storage.pin('p');
  storage.set('a', bytes(2));
  storage.set('b', bytes(3));
  await storage.flush();
  const pinned = storage.pinned('p');
  assert.deepEqual(pinned?.get('a'), bytes(1));
  assert.deepEqual([...(pinned?.entries('', MAX_KEY) ?? [])], [['a', bytes(1)]]);
  storage.unpin('p');
  assert.equal(storage.pinned('p'), undefined);
  await engine.close();
});

test('a file that would crash LMDB is refused', async (t) => {
  const directory = temporaryDirectory(t);
  const engine = LmdbEngine.open(directory);
  for (let index = 0; index < 1000; index += 1) engine.storage('kv').set(`${index}`, new Uint8Array(1000));
  await engine.storage('kv').flush();
  await engine.close();
  const path = join(directory, 'data.mdb');
  const whole = await readFile(path);
  const damaged: [string, Buffer, RegExp][] = [
    ['another file', Buffer.alloc(whole.length, 'x'), /the file has only|expected beefc0de/],
    [
      'first page overwritten',
      Buffer.concat([Buffer.alloc(100, 'x'), whole.subarray(100)]),
      /the file has only|expected beefc0de/,
    ],
    [
      'second page overwritten',
      Buffer.concat([whole.subarray(0, 4096), Buffer.alloc(whole.length - 4096)]),
      /at byte 4120 is 0, expected beefc0de/,
    ],
    [
      'cut within its pages',
      whole.subarray(0, whole.length / 2),
      /the file has \d+ bytes, but its pages need at least \d+/,
    ],
    ['cut within its head', whole.subarray(0, 100), /the file has only 100 bytes/],
  ];
  for (const [what, bytes, message] of damaged) {
    await writeFile(path, bytes);
    assert.throws(() => LmdbEngine.open(directory), { code: 'storageOpen', message }, what);
  }
  await writeFile(path, whole);
  const again = LmdbEngine.open(directory);
  assert.equal(content(again.storage('kv')).length, 1000);
  await again.close();
});

test('range bounds may exceed the maximum key length', async (t) => {
  const engine = LmdbEngine.open(temporaryDirectory(t));
  const storage = engine.storage('kv');
  const longest = 'k'.repeat(STORAGE_KEY_BYTES_MAX);
  storage.set(longest, bytes(1));
  storage.set('l', bytes(2));
  await storage.flush();
  const keys = (from: string, to: string): string[] => {
    const ascending = [...storage.entries(from, to)].map(([key]) => key);
    assert.deepEqual([...storage.entries(from, to, 'descending')].map(([key]) => key).reverse(), ascending);
    return ascending;
  };
  assert.deepEqual(keys('', `${longest}k`), [longest]);
  assert.deepEqual(keys(`${longest}k`, MAX_KEY), ['l']);
  assert.deepEqual(keys(longest, 'l'), [longest]);
  assert.deepEqual(keys(longest, `${longest}k`), [longest]);
  assert.equal(storage.get(`${longest}k`), undefined);
  assert.throws(() => storage.set(`${longest}k`, bytes(1)), { code: 'storageKey' });
  await engine.close();
});

test('the memory map grows during writes while readers and snapshots are open', async (t) => {
  const engine = LmdbEngine.open(temporaryDirectory(t));
  const storage = engine.storage('kv');
  const value = new Uint8Array(4000).fill(7);
  for (let round = 0; round < 10; round += 1) {
    for (let index = 0; index < 500; index += 1) storage.set(`${round}/${index}`, value);
    const flushed = storage.flush();
    storage.pin(`p${round}`);
    await flushed;
    storage.delete(`${round}/0`);
    for (let index = 1; index < 500; index += 1) assert.equal(storage.get(`${round}/${index}`)?.length, 4000);
  }
  await storage.flush();
  assert.equal(content(storage).length, 4990);
  const before = [...(storage.pinned('p5')?.entries('', MAX_KEY) ?? [])].length;
  assert.ok(before === 2495 || before === 2496 || before === 2995, `${before} were flushed`);
  await engine.close();
});

test('a value corrupted on disk is reported with its key, and never returned', async (t) => {
  const directory = temporaryDirectory(t);
  const engine = LmdbEngine.open(directory);
  engine.storage('kv').set('good', Buffer.from('a value as it was'));
  engine.storage('kv').set('rotten', Buffer.from('another value as it was'));
  await engine.storage('kv').flush();
  await engine.close();
  const file = join(directory, 'data.mdb');
  const bytes = await readFile(file);
  for (let at = bytes.indexOf('another value'); at !== -1; at = bytes.indexOf('another value', at + 1))
    bytes[at] = 0x41;
  await writeFile(file, bytes);
  const storage = LmdbEngine.open(directory).storage('kv');
  assert.equal(Buffer.from(storage.get('good') ?? []).toString(), 'a value as it was');
  assert.throws(() => storage.get('rotten'), { code: 'damagedRow', message: /row "rotten"/ });
});

test('a corrupted key never hides its row, and is repaired by a write, or by a restart if out of order', async (t) => {
  const directory = temporaryDirectory(t);
  const file = join(directory, 'data.mdb');
  let engine = LmdbEngine.open(directory);
  t.after(() => engine.close());
  const keys = ['row-15', 'row-25', 'row-35', 'row-45', 'row-55'];
  const value = Buffer.alloc(5_000, 7);
  for (const key of keys) engine.storage('kv').set(key, value);
  await engine.storage('kv').flush();
  for (const wrong of ['row-31', 'row-39', 'row-05', 'row-95', 'row-45', 'row-25']) {
    const storage = engine.storage('kv');
    await writeFile(file, (await readFile(file, 'latin1')).replaceAll('row-35', wrong), {
      encoding: 'latin1',
      flag: 'r+',
    });
    const isInOrder = wrong.startsWith('row-3');
    const expected = isInOrder ? { row: 'row-35' } : /out of order/;
    assert.throws(() => storage.get('row-35'), expected);
    for (const order of ['ascending', 'descending'] as const)
      for (const from of ['', 'row-34']) assert.throws(() => [...storage.entries(from, 'row-36', order)], expected);
    if (isInOrder) assert.equal([...storage.entries('row-36', MAX_KEY)].length, 2);
    storage.set('row-35', value);
    await (isInOrder ? storage.flush() : assert.rejects(storage.flush(), expected));
    await engine.close();
    engine = LmdbEngine.open(directory);
    assert.deepEqual(
      content(engine.storage('kv')).map(([key]) => key),
      keys,
    );
  }
});

test('a truncated file causes an error, not a crash', async (t) => {
  const directory = temporaryDirectory(t);
  const engine = LmdbEngine.open(directory);
  engine.storage('kv').set('key', Buffer.alloc(10_000, 1));
  await engine.storage('kv').flush();
  await engine.close();
  await truncate(join(directory, 'data.mdb'), 8192);
  assert.throws(() => LmdbEngine.open(directory).storage('kv').get('key'), /is damaged.*the file is truncated/);
});

test('a mostly free file is compacted during reads, and its data survives a crash', async (t) => {
  const directory = temporaryDirectory(t);
  const engine = LmdbEngine.open(directory);
  const storage = engine.storage('kv');
  const value = new Uint8Array(100_000).fill(1);
  for (let index = 0; index < 300; index += 1) storage.set(`${index}`, value);
  await storage.flush();
  const before = await bytesIn(directory);
  for (let index = 5; index < 300; index += 1) storage.delete(`${index}`);
  storage.pin('reader');
  await storage.flush();
  assert.ok((await bytesIn(directory)) >= before, 'a pinned state has to stay');
  assert.equal(storage.pinned('reader')?.get('299')?.length, value.length);
  storage.unpin('reader');
  for (let index = 0; index < 20; index += 1) {
    storage.set('later', bytes(index));
    const flushed = storage.flush();
    assert.deepEqual(storage.get('4'), value);
    await flushed;
    assert.deepEqual(storage.get('later'), bytes(index));
  }
  const copy = await mkdtemp(join(tmpdir(), 'coterie-copy-')); // as a crash would leave it
  t.after(() => rm(copy, { recursive: true }));
  await cp(directory, copy, { recursive: true });
  assert.ok((await bytesIn(directory)) < before / 10, `${await bytesIn(directory)} bytes are left of ${before}`);
  await engine.close();
  for (const path of [directory, copy]) {
    const again = LmdbEngine.open(path);
    assert.deepEqual([...again.storage('kv').entries('', MAX_KEY)].length, 6);
    assert.deepEqual(again.storage('kv').get('later'), bytes(19));
    await again.close();
  }
});

test('reclaim() frees even a little space, and concurrent flushes are preserved', async (t) => {
  const directory = temporaryDirectory(t);
  const engine = LmdbEngine.open(directory);
  const storage = engine.storage('kv');
  for (let index = 0; index < 40; index += 1) storage.set(`${index}`, new Uint8Array(100_000));
  await storage.flush();
  for (let index = 0; index < 10; index += 1) storage.delete(`${index}`);
  await storage.flush();
  const before = await bytesIn(directory);
  assert.ok(engine.reusableBytes > 900_000 && engine.reusableBytes < 2_000_000, `${engine.reusableBytes} are free`);
  const reclaimed = engine.reclaim();
  storage.set('later', bytes(1));
  await Promise.all([reclaimed, storage.flush()]);
  assert.ok((await bytesIn(directory)) < before - 900_000, `${await bytesIn(directory)} bytes are left of ${before}`);
  assert.ok(engine.reusableBytes < 500_000, `${engine.reusableBytes} are free`);
  await engine.close();
  const again = LmdbEngine.open(directory);
  assert.equal([...again.storage('kv').entries('', MAX_KEY)].length, 31);
  assert.deepEqual(again.storage('kv').get('later'), bytes(1));
  await again.close();
});

test('a snapshot pinned right after the compacted copy is renamed stays readable', async (t) => {
  const directory = temporaryDirectory(t);
  const engine = LmdbEngine.open(directory);
  const storage = engine.storage('kv');
  storage.set('key', bytes(1));
  await storage.flush();
  const reclaimed = engine.reclaim();
  while (!existsSync(join(directory, '1'))) await Promise.race([setImmediate(), reclaimed]);
  storage.pin('state');
  await reclaimed;
  try {
    assert.deepEqual(storage.pinned('state')?.get('key'), bytes(1));
  } finally {
    await engine.close();
  }
});

test('a compaction keeps the rows of all storages, whatever their size, and also of those that are not open', async (t) => {
  const directory = temporaryDirectory(t);
  const names = ['kv', 'other', '#1'];
  const sizes = [0, 50, 2_100, 4_096, 9_000];
  const rows = Array.from({ length: 600 }, (_, index): [string, Uint8Array] => [
    `${1000 + index}`.padEnd(300, 'k'),
    new Uint8Array(index === 300 ? 2_500_000 : (sizes[index % sizes.length] ?? 0)).map((_, at) => (at + index) % 251),
  ]);
  let engine = LmdbEngine.open(directory);
  await engine.reclaim(); // compacts a file that has no tree yet
  engine.storage('empty');
  for (const name of names) {
    for (const [key, value] of rows) engine.storage(name).set(key, value);
    await engine.storage(name).flush();
  }
  await engine.close();
  engine = LmdbEngine.open(directory);
  t.after(() => engine.close());
  await engine.reclaim();
  assert.equal(engine.file, join(directory, '2', 'data.mdb'));
  for (const name of names) assert.deepEqual([...engine.storage(name).entries('', MAX_KEY)], rows);
});

test('the first flush after a compaction may free many pages', async (t) => {
  const engine = LmdbEngine.open(temporaryDirectory(t));
  const storage = engine.storage('kv');
  for (let index = 0; index < 3_000; index += 1) storage.set(`${index}`, new Uint8Array(3_000));
  await storage.flush();
  await engine.reclaim();
  for (let index = 0; index < 3_000; index += 4) storage.delete(`${index}`);
  try {
    await storage.flush();
    assert.deepEqual([storage.get('0'), storage.get('1')?.length], [undefined, 3_000]);
  } finally {
    await engine.close();
  }
});

async function bytesIn(directory: string): Promise<number> {
  const files = await readdir(directory, { recursive: true });
  const sizes = await Promise.all(files.map(async (file) => (await stat(join(directory, file))).size));
  return sizes.reduce((sum, size) => sum + size, 0);
}
