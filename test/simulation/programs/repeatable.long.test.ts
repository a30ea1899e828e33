import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runScript } from './run-script.ts';

test('a seed gives the same trace after other seeds, and in a process that is busy with real I/O', async () => {
  const [quiet, disturbed] = await Promise.all([
    runScript('print-traces.js', '1', '2', '3'),
    runScript('print-traces.js', '--disturb', '3', '2', '1'),
  ]);
  assert.deepEqual(disturbed.reverse(), quiet);
  assert.equal(new Set(quiet.map((line) => line.split(' ')[1])).size, 3);
});
