import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { until } from '../../../test/support/until.ts';
import { droppedLogLines } from '../../runtimes/host/log.ts';
import { backgroundLines, lossyLines } from './lossy-lines.ts';

test('unread log lines use bounded memory, and the number of dropped lines is reported', async () => {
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

test('lines that fail to be written to a file are counted, and later lines stay in order', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'coterie-lines-'));
  const file = join(directory.path, 'logs/log');
  const writeLine = backgroundLines(file);
  const before = droppedLogLines.output;
  for (const line of 'ab') writeLine(line);
  await until(
    () => droppedLogLines.output === before + 2 || undefined,
    () => 'two dropped lines',
  );
  mkdirSync(join(directory.path, 'logs'));
  for (const line of 'cd') writeLine(line);
  assert(!existsSync(file), 'the caller must not wait for the disk');
  await until(
    () => (existsSync(file) && readFileSync(file, 'utf8') === 'c\nd\n') || undefined,
    () => 'two lines',
  );
});
