import assert from 'node:assert/strict';
import { open, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { Bbolt } from './bbolt.ts';
import { writeBbolt } from './bbolt-writer.ts';

const entriesOf = (count: number, keyBytes: number, valueBytes: number) =>
  Array.from({ length: count }, (_, index) => [
    Buffer.from(`${index}`.padStart(keyBytes, '0')),
    Buffer.alloc(valueBytes, index),
  ]);

const write = async (read) => Buffer.concat(await Array.fromAsync(writeBbolt(read)));

test('trees of every shape round-trip, with no unused page and no single-child branch', async (t) => {
  const directory = temporaryDirectory(t);
  const buckets = new Map([
    ...Array.from({ length: 40 }, (_, count) => [`deep${count}`, entriesOf(count, 1_500, 0)]),
    ['overflow', entriesOf(5, 4, 70_000)],
    ['small', entriesOf(3_000, 4, 1)],
  ]);
  const bytes = await write(async function* () {
    for (const [bucket, entries] of buckets) yield { bucket, entries };
  });
  await writeFile(join(directory, 'db'), bytes);
  await using handle = await open(join(directory, 'db'));
  const database = await Bbolt.open(handle, bytes.length);
  for (const [bucket, entries] of buckets) {
    const found = (await Array.fromAsync(database.leaves(bucket))).flat().map(({ key, value }) => [key, value]);
    assert.deepEqual(found, entries);
  }
  for (let at = 0; at < bytes.length; at += 4096 * (1 + bytes.readUInt32LE(at + 12))) {
    assert.equal(bytes.readBigUInt64LE(at), BigInt(at / 4096));
    if (bytes.readUInt16LE(at + 8) === 1) assert(bytes.readUInt16LE(at + 10) >= 2);
  }
});

test('the writer applies backpressure: it reads input only as its output is consumed', async () => {
  let read = 0;
  const chunks = writeBbolt(async function* () {
    for (const [index, entry] of entriesOf(100, 4, 4_000).entries()) {
      read = index;
      yield { bucket: 'key', entries: [entry] };
    }
  });
  for (let count = 0; count < 3; count += 1) await chunks.next();
  assert(read < 10);
});

test('keys out of order, and data that changes between the passes, are errors', async () => {
  const unsorted = async function* () {
    yield { bucket: 'key', entries: entriesOf(2, 4, 1).reverse() };
  };
  await assert.rejects(write(unsorted), /must ascend/);
  let count = 0;
  const growing = async function* () {
    count += 10;
    yield { bucket: 'key', entries: entriesOf(count, 4, 4_000) };
  };
  await assert.rejects(write(growing), /data changed/);
});
