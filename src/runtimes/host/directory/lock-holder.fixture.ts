/**
 * A program that takes the lock of a directory when a line arrives on its standard input, prints `held` or the error,
 * and runs until that input ends. With `old`, it follows the protocol of releases 0.1 and 0.2. With `storage`, it
 * then opens a storage, as a member does.
 */
import { randomUUID } from 'node:crypto';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { LmdbEngine } from '../lmdb/engine.ts';
import { DirectoryLock } from './lock.ts';
import { processStartId } from './lock-system.ts';

function takeAsOldRelease(directory: string): void {
  for (const name of readdirSync(directory)) {
    const [, pid, start] = /^(?:claim|lock)-(\d+)-([\w.]+)-[\w-]+$/.exec(name) ?? [];
    if (pid !== undefined && processStartId(Number(pid)) === start) throw new Error(`in use by process ${pid}`);
  }
  writeFileSync(
    join(directory, `lock-${process.pid}-${processStartId(process.pid)}-${randomUUID()}`),
    'an old release',
  );
}

export const LOCK_HOLDER: string = import.meta.filename;
const [, program, directory = '', version] = process.argv;
if (program === LOCK_HOLDER) {
  console.log('ready');
  for await (const _ of createInterface(process.stdin)) {
    try {
      if (version === 'old') takeAsOldRelease(directory);
      else await DirectoryLock.take(directory);
      if (version === 'storage') LmdbEngine.open(join(directory, 'storage')).storage('any').get('key');
      console.log('held');
    } catch (error) {
      console.log(String(error));
    }
  }
}
