/** glibc's memory-management functions for which Node has no binding. They need the optional package koffi. */
import { readFileSync } from 'node:fs';
import { requireInstallation } from './installation.ts';

/** The part of koffi's libraries that calls a C function. */
interface Library {
  func(prototype: string): (...parameters: (number | bigint | string)[]) => number;
}

interface Glibc {
  mallocTrim(padBytes: number): number;
  madvise(address: bigint, bytes: bigint, advice: number): number;
}

export interface Mapping {
  readonly start: bigint;
  readonly end: bigint;
  readonly path: string;
}

export const MADV_NORMAL = 0;
export const MADV_RANDOM = 1;
export const MADV_DONTNEED = 4;

/** Loads a shared library. Throws if the library or koffi is missing. */
export function loadLibrary(name: string): Library {
  return requireInstallation()('koffi').load(name);
}

/** The loaded functions: undefined until first use, and null if they are unavailable. */
let loaded: Glibc | null | undefined;

export function loadGlibc(): Glibc | null {
  if (loaded !== undefined) return loaded;
  try {
    const library = loadLibrary('libc.so.6');
    loaded = {
      mallocTrim: library.func('int malloc_trim(size_t pad)'),
      madvise: library.func('int madvise(uintptr_t address, size_t length, int advice)'),
    };
  } catch {
    loaded = null;
  }
  return loaded;
}

/** Finds the shared, read-only mappings of LMDB's data files in the text of /proc/PID/maps, in address order. */
export function dataFileMappings(maps: string = readMaps()): Mapping[] {
  const lines = maps.matchAll(/^([\da-f]+)-([\da-f]+) r--s [^/\n]*([^\n]*\/data\.mdb)$/gm);
  return Array.from(lines, ([, start, end, path = '']) => ({
    start: BigInt(`0x${start}`),
    end: BigInt(`0x${end}`),
    path,
  }));
}

/**
 * Reads /proc/self/maps. Returns the empty string if /proc is not mounted, or the process is out of file descriptors.
 */
function readMaps(): string {
  try {
    return readFileSync('/proc/self/maps', 'utf8');
  } catch {
    return '';
  }
}
