import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage } from '../../../kernel/storage/memory-storage.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import { rowKey } from './row.ts';
import { Versions } from './versions.ts';

test('a step of an index rebuild reads only a few large rows', () => {
  const storage = new MemoryStorage();
  const value = new Uint8Array(2 ** 20);
  for (let revision = 2; revision < 12; revision += 1) {
    const kv = { key: Uint8Array.of(revision), createRevision: revision, modRevision: revision, version: 1, value };
    storage.set(rowKey(revision, 0), KeyValue.encode(KeyValue.of(kv)));
  }
  const versions = new Versions(storage);
  const indexed = new Set<number>();
  while (!versions.reload()) indexed.add(versions.rows);
  assert.deepEqual([...indexed, versions.index.size], [0, 4, 8, 10]);
});
