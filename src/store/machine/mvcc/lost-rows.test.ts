import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage } from '../../../kernel/storage/memory-storage.ts';
import { afterPrefix } from '../../../kernel/storage/storage.ts';
import { execute, read } from '../execute.fixture.ts';
import { StoreMachine } from '../machine.ts';
import { put, range } from '../requests.ts';
import { INDEX } from './index-nodes.ts';
import { KeyIndex } from './key-index.ts';
import { rowKey } from './row.ts';

const FILE_AND_REMEDY = /data\.mdb.*coterie restore.*--replace NAME/;

test('a key whose row is lost is not reported as absent: the error names the file and the remedy', () => {
  const storage = new MemoryStorage();
  const machine = new StoreMachine(storage);
  const key = Uint8Array.of(1);
  execute(machine, put(key, key));
  storage.delete(rowKey(2, 0));
  assert.throws(() => read(machine, range(key)), /lost the row of revision 2\.0/);
  assert.throws(() => read(machine, range(key)), FILE_AND_REMEDY);
});

test('a lost node of the key index is an error that names the file and the remedy', () => {
  const storage = new MemoryStorage();
  const index = new KeyIndex(storage, null);
  index.append({ key: 'a', modRevision: 2, sub: 0, createRevision: 2, version: 1, lease: 0n, replacedAt: 0 });
  let saved = index.save();
  while (saved === null) saved = index.save();
  for (const [key] of [...storage.entries(INDEX, afterPrefix(INDEX))]) storage.delete(key);
  const lookUp = () => new KeyIndex(storage, saved).oldest('a');
  assert.throws(lookUp, /lost node \d+ of the key index/);
  assert.throws(lookUp, FILE_AND_REMEDY);
});
