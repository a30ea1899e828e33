import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeenKeys } from './seen-keys.ts';

test('adding a duplicate key returns the line of its first occurrence, unless that came after the table was full', () => {
  const seen = new SeenKeys(100);
  const lines = Array.from({ length: 200 }, (_, at) => at + 1);
  for (const line of lines) assert.equal(seen.add(`é${line}`, line), null);
  for (const line of lines) assert.equal(seen.add(Buffer.from(`é${line}`), 200 + line), line <= 100 ? line : null);
});
