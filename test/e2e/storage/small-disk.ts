import { execFileSync } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Mounts an in-memory file system, and returns its path. Returns null if this user may not mount one. */
export async function smallDisk(megabytes: number): Promise<string | null> {
  const directory = await mkdtemp(join(tmpdir(), 'coterie-small-disk-'));
  try {
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${megabytes}m`, 'tmpfs', directory], { stdio: 'ignore' });
  } catch {
    await rm(directory, { recursive: true });
    return null;
  }
  return directory;
}
