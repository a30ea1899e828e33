/** Returns memory to Linux. Does nothing without glibc or the optional package koffi. */
import { dataFileMappings, loadGlibc, MADV_DONTNEED } from '../../../runtimes/host/glibc.ts';
import { nextTurn } from '../../../runtimes/host/time.ts';

/** Bytes of a mapping that are released in one turn of the event loop. */
const STEP_BYTES = 256n * 2n ** 20n;

/**
 * Buffers come from malloc. glibc returns freed memory only from the end of its heap, so one live allocation there keeps
 * the peak resident. `malloc_trim` returns all free pages.
 */
export function trimMalloc(): void {
  loadGlibc()?.mallocTrim(0);
}

/**
 * Takes the pages of LMDB's data file out of this process's resident set. They stay in the page cache, and the next read
 * maps them again.
 *
 * `MADV_DONTNEED` loses nothing in a read-only mapping of a file, but would clear other memory. So each call follows a
 * lookup of the mapping in the same turn. No thread can unmap it in between: LMDB keeps all its mappings, even outgrown
 * ones, until this thread closes the environment.
 */
export async function releaseDataFilePages(): Promise<void> {
  const glibc = loadGlibc();
  for (let from = 0n; glibc !== null; await nextTurn()) {
    const mapping = dataFileMappings().find(({ end }) => end > from);
    if (mapping === undefined) return;
    const start = mapping.start > from ? mapping.start : from;
    from = start + STEP_BYTES < mapping.end ? start + STEP_BYTES : mapping.end;
    glibc.madvise(start, from - start, MADV_DONTNEED);
  }
}
