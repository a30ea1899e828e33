import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage, Random } from '../../../exports/kernel.ts';
import { fromByteString, toByteString } from '../../api/byte-string.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import { includes, type Span } from '../../api/span.ts';
import { DEFAULT_STORE_LIMITS } from '../limits.ts';
import { rowKey } from './row.ts';
import { firstOf, Versions } from './versions.ts';

const prefix = (from: string): Span => ({ single: false, from, to: `${from}\xff` });

function write(versions: Versions, key: string, modRevision: number): void {
  const kv = KeyValue.of({ key: fromByteString(key), modRevision, createRevision: modRevision, version: 1 });
  versions.append(key, kv, 0, undefined);
}

/** Reads in steps of `rowsPerStep`, as a watch does. Returns the wanted rows, and the number of all rows read. */
function read(versions: Versions, span: Span, from: string, to: string, rowsPerStep: number) {
  const found = { wanted: [], rowsRead: 0 };
  for (let next = from; next !== undefined;) {
    const rows = firstOf(versions.rowsIn(span, next, to), rowsPerStep + 1);
    for (const [at, , kv] of rows.slice(0, rowsPerStep)) if (kv !== null) found.wanted.push(at);
    found.rowsRead += rows.length;
    next = rows[rowsPerStep]?.[0];
  }
  return found;
}

function scan({ storage }: Versions, span: Span, from: string, to: string): string[] {
  const rows = [...storage.entries(from, to)];
  return rows.filter(([, row]) => includes(span, toByteString(KeyValue.decode(row).key))).map(([at]) => at);
}

for (const indexCacheNodes of [1, 8, 8_192]) {
  test(`with a cache of ${indexCacheNodes} nodes, a range's history matches a full scan, also after late commits and purges`, () => {
    const random = new Random(indexCacheNodes);
    const versions = new Versions(new MemoryStorage(), {
      ...DEFAULT_STORE_LIMITS,
      indexCacheNodes,
      readRowsPerStep: 4,
    });
    for (let first = 100; first < 700; first += 60) {
      for (const revision of random.shuffle(Array.from({ length: 60 }, (_, index) => first + index))) {
        const key = `${random.integer(1_000)}/${revision}`;
        write(versions, key, revision);
        if (random.chance(0.1)) versions.purgeOldest(key);
        const span = prefix(String(random.integer(random.pick([10, 100]))));
        const [from, to] = [rowKey(random.integer(first + 60), 0), rowKey(first + random.integer(70), 0)];
        assert.deepEqual(read(versions, span, from, to, 1 + random.integer(50)).wanted, scan(versions, span, from, to));
      }
    }
  });
}

test('rows added by a snapshot are found in the history', () => {
  const storage = new MemoryStorage();
  const versions = new Versions(storage, { ...DEFAULT_STORE_LIMITS, readRowsPerStep: 0 });
  for (let revision = 2; revision < 100; revision += 2)
    write(versions, revision === 2 ? 'a' : `b${revision}`, revision);
  const count = () => read(versions, prefix('a'), rowKey(0, 0), rowKey(100, 0), 100).wanted.length;
  assert.deepEqual([count(), count()], [1, 1]);
  write(new Versions(storage), 'a2', 51);
  while (!versions.reload());
  assert.equal(count(), 2);
});

test('readers that start at decreasing revisions still share their scans', () => {
  const versions = new Versions(new MemoryStorage(), { ...DEFAULT_STORE_LIMITS, readRowsPerStep: 0 });
  for (let revision = 2; revision < 5_000; revision += 1)
    write(versions, revision === 2 ? 'a' : `b${revision}`, revision);
  let rowsRead = 0;
  for (let revision = 4_990; revision > 2; revision -= 5)
    rowsRead += read(versions, prefix('a'), rowKey(revision, 0), rowKey(5_000, 0), 250).rowsRead;
  assert.ok(rowsRead < 5_500, `${rowsRead} rows were read`);
});

test('the history index stays within its memory budget by evicting the least recently read rows', () => {
  const versions = new Versions(new MemoryStorage(), {
    ...DEFAULT_STORE_LIMITS,
    indexCacheNodes: 64,
    readRowsPerStep: 0,
  });
  for (let revision = 2; revision < 1_000; revision += 1) write(versions, `${revision}`.padEnd(1_000), revision);
  const rowsRead = (from: number, to: number) =>
    read(versions, prefix('2 '), rowKey(from, 0), rowKey(to, 0), 10).rowsRead;
  rowsRead(3, 1_000);
  assert.ok(rowsRead(3, 1_000) >= 997, 'a lone reader must leave no blocks behind');
  assert.equal(rowsRead(800, 990), 0);
  assert.ok(rowsRead(3, 700) >= 697);
});

test('a compaction evicts the cached blocks of compacted rows, and no later blocks', () => {
  const versions = new Versions(new MemoryStorage(), { ...DEFAULT_STORE_LIMITS, readRowsPerStep: 0 });
  for (let revision = 2; revision < 1_000; revision += 1)
    write(versions, revision === 2 ? 'a' : `b${revision}`, revision);
  const rowsRead = (from: number, to: number) =>
    read(versions, prefix('a'), rowKey(from, 0), rowKey(to, 0), 1_000).rowsRead;
  const readBoth = () => [rowsRead(100, 200), rowsRead(800, 900)];
  readBoth();
  readBoth();
  assert.deepEqual(readBoth(), [0, 0]);
  for (const [at, row] of versions.storage.entries(rowKey(0, 0), rowKey(500, 0))) versions.compactAt([at, row], false);
  assert.deepEqual(readBoth(), [100, 0]);
});
