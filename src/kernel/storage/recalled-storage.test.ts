import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RecalledStorage } from './recalled-storage.ts';

test('a pinned state has the rows that the node read from it, and none that were flushed later', () => {
  const storage = new RecalledStorage({ pinCalls: 0, pinned: [] });
  const value = Uint8Array.of(1);
  const keys = () => Array.from(storage.pinned('state')?.entries('', 'z') ?? assert.fail(), ([key]) => key);
  storage.set('new', value);
  storage.beginFlush();
  storage.completeFlush(); // on the node this ended a flush from before the recording
  storage.pin('state');
  assert.deepEqual(keys(), []);
  storage.find({ storage: '', key: 'old', value, pin: { name: 'state', call: 1 } });
  assert.deepEqual(keys(), ['old']);
});
