import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeenKeys } from './seen-keys.ts';

test('a repeated text or binary key returns its first line number, and a full table adds no keys', () => {
  const seen = new SeenKeys(100);
  const lines = Array.from({ length: 200 }, (_, at) => at + 1);
  for (const line of lines) assert.equal(seen.add(`é${line}`, line), null);
  for (const line of lines) assert.equal(seen.add(Buffer.from(`é${line}`), 200 + line), line <= 100 ? line : null);
});
