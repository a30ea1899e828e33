/**
 * Counts how often the event loop waits for the disk, which does not depend on the machine's speed and needs no root.
 */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { statOf } from './process-usage.ts';
import { skipUnless } from './tools.ts';

const TMPFS_MAGIC = 0x01021994;

export interface DiskReads {
  /** Major page faults. Each is a wait for the disk. */
  readonly faults: number;
  readonly bytes: number;
}

/** Returns the `skip` option of a test that uses this file. */
export function skipWithoutColdReads(): string | false {
  const isAvailable = process.platform === 'linux' && statfsSync(tmpdir()).type !== TMPFS_MAGIC;
  return skipUnless(isAvailable, 'needs Linux, and a TMPDIR that is on a disk');
}

/** Evicts a directory's files from the page cache. Close the store first, because the kernel keeps mapped pages. */
export function dropFromPageCache(directory: string): void {
  for (const entry of readdirSync(directory, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const file = join(entry.parentPath, entry.name);
    execFileSync('sync', [file]);
    execFileSync('dd', [`if=${file}`, 'iflag=nocache', 'count=0', 'status=none']);
  }
}

/** Returns what this thread reads from the disk while `work` runs: in total, and at most in one turn of its event loop. */
export async function measureDiskReads(
  work: () => Promise<unknown>,
): Promise<{ readonly total: DiskReads; readonly worstTurn: DiskReads }> {
  const first = readsSoFar();
  const worstTurn = { faults: 0, bytes: 0 };
  let last = first;
  let next: NodeJS.Immediate | undefined;
  const endTurn = (): void => {
    const now = readsSoFar();
    worstTurn.faults = Math.max(worstTurn.faults, now.faults - last.faults);
    worstTurn.bytes = Math.max(worstTurn.bytes, now.bytes - last.bytes);
    last = now;
    next = setImmediate(endTurn);
  };
  endTurn();
  try {
    await work();
  } finally {
    clearImmediate(next);
    endTurn();
    clearImmediate(next);
  }
  return { total: { faults: last.faults - first.faults, bytes: last.bytes - first.bytes }, worstTurn };
}

function readsSoFar(): DiskReads {
  const bytes = /^read_bytes: (\d+)/m.exec(readFileSync('/proc/thread-self/io', 'latin1'))?.[1];
  return { faults: Number(statOf('thread-self')[9]), bytes: Number(bytes) };
}
