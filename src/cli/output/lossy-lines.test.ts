import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { lossyLines } from './lossy-lines.ts';

test('lines that nobody reads take bounded memory, and the reader learns how many it has missed', async () => {
  const written: string[] = [];
  const reader = Promise.withResolvers<void>();
  const writeLine = lossyLines((text) => {
    written.push(text);
    return reader.promise;
  });
  for (let count = 0; count < 1_000; count += 1) writeLine('x'.repeat(100_000));
  const kept = written.length;
  assert(kept < 50);
  reader.resolve();
  await setImmediate();
  writeLine('later');
  assert.deepEqual(written.slice(kept), [
    `coterie: dropped ${1_000 - kept} lines, because this output was not being read\n`,
    'later\n',
  ]);
});
