/** Returns memory to Linux through calls for which Node has no binding. Does nothing without glibc or the optional package koffi. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { nextTurn } from '../../../runtimes/host/time.ts';

/** The part of koffi that calls a C function. */
interface Koffi {
  load(library: string): { func(prototype: string): (...parameters: (number | bigint)[]) => number };
}

interface Glibc {
  mallocTrim(padBytes: number): number;
  madvise(address: bigint, bytes: bigint, advice: number): number;
}

export interface Mapping {
  readonly start: bigint;
  readonly end: bigint;
}

const MADV_DONTNEED = 4;
/** Bytes of a mapping that are released in one turn of the event loop. */
const STEP_BYTES = 256n * 2n ** 20n;

/** Undefined until the first use. */
let loaded: Glibc | null | undefined;

export function loadGlibc(): Glibc | null {
  if (loaded !== undefined) return loaded;
  try {
    const koffi: Koffi = createRequire(import.meta.url)('koffi');
    const library = koffi.load('libc.so.6');
    loaded = {
      mallocTrim: library.func('int malloc_trim(size_t pad)'),
      madvise: library.func('int madvise(uintptr_t address, size_t length, int advice)'),
    };
  } catch {
    loaded = null;
  }
  return loaded;
}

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
    const mapping = dataFileMappings(readMaps()).find(({ end }) => end > from);
    if (mapping === undefined) return;
    const start = mapping.start > from ? mapping.start : from;
    from = start + STEP_BYTES < mapping.end ? start + STEP_BYTES : mapping.end;
    glibc.madvise(start, from - start, MADV_DONTNEED);
  }
}

/** Finds the shared, read-only mappings of LMDB's data files in the text of /proc/PID/maps, in address order. */
export function dataFileMappings(maps: string): Mapping[] {
  return Array.from(maps.matchAll(/^([\da-f]+)-([\da-f]+) r--s [^\n]*\/data\.mdb$/gm), ([, start, end]) => ({
    start: BigInt(`0x${start}`),
    end: BigInt(`0x${end}`),
  }));
}

/** Returns no mappings if /proc is not mounted, or the process is out of file descriptors. */
function readMaps(): string {
  try {
    return readFileSync('/proc/self/maps', 'latin1');
  } catch {
    return '';
  }
}
