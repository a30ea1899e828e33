/**
 * Controls the kernel's readahead for a database file that is larger than the memory.
 *
 * At each page fault, Linux reads hundreds of kilobytes around the page. That warms the cache of a file that fits in
 * memory. In a larger file it wastes the disk's bandwidth, and evicts pages that are in use. So such a file is mapped for
 * random access, and only sequential reads turn readahead on, until their synchronous work ends.
 *
 * LMDB's own `noReadAhead` cannot be undone. On other systems, or without koffi, readahead stays on.
 */

import { realpathSync } from 'node:fs';
import { dataFileMappings, loadGlibc, MADV_NORMAL, MADV_RANDOM, type Mapping } from '../glibc.ts';
import { pageCacheBytesMax } from '../machine-memory.ts';
import { processMajorFaults } from '../page-faults.ts';
import { realNow } from '../time.ts';

/** We test koffi only on Node. */
const IS_SUPPORTED = process.platform === 'linux' && !('bun' in process.versions || 'deno' in process.versions);
const SETTLED = Promise.resolve();

/** Returns the mapping in which readahead should be off, or null if the file fits in memory. */
export function findOversizedMapping(file: string, fileBytes: number): Mapping | null {
  if (!IS_SUPPORTED || fileBytes <= pageCacheBytesMax() || loadGlibc() === null) return null;
  let path: string;
  try {
    path = realpathSync.native(file);
  } catch {
    return null; // the directory's guard reports a file that is gone
  }
  // LMDB keeps the mappings that the file has outgrown, and reads through the largest.
  const mappings = dataFileMappings().filter((mapping) => mapping.path === path);
  return mappings.sort((a, b) => Number(b.end - b.start - (a.end - a.start)))[0] ?? null;
}

/** One thread's switch for the readahead of a mapping. The setting itself is shared by all threads. */
export class Readahead {
  /** Null while readahead is left to the kernel. */
  mapping: Mapping | null = null;
  /** Identifies the current synchronous work, if that has turned readahead on. */
  slice = 0;
  #isOn = false;
  #isEndScheduled = false;

  /** Turns readahead off in this mapping, or leaves it to the kernel again. A new mapping starts with it on. */
  control(mapping: Mapping | null): void {
    if (mapping === null) this.#advise(MADV_NORMAL);
    this.mapping = mapping;
    this.#isOn = false;
    this.#advise(MADV_RANDOM);
  }

  set(isOn: boolean): void {
    if (isOn === this.#isOn) return;
    this.#isOn = isOn;
    this.#advise(isOn ? MADV_NORMAL : MADV_RANDOM);
    if (this.#isEndScheduled) return;
    this.#isEndScheduled = true;
    void SETTLED.then(() => {
      this.set(false);
      this.#isEndScheduled = false;
      this.slice += 1;
    });
  }

  /** Both kinds of advice are harmless, even if LMDB has unmapped the file meanwhile. */
  #advise(advice: number): void {
    const { mapping } = this;
    if (mapping !== null) loadGlibc()?.madvise(mapping.start, mapping.end - mapping.start, advice);
  }
}

/** Reads are sequential from this score on. A key that keeps the direction adds 1, and a turn subtracts 2. */
const SEQUENTIAL_SCORE = 8;
const SCORE_MAX = 16;
/** Without readahead, each page of a value is a wait. A value of this size counts as a sequential read by itself. */
const LARGE_VALUE_BYTES = 128 * 1024;
/** A shorter read has not waited for the disk, which saves asking the kernel. */
const WAIT_MS_MIN = 0.05;
/** Readahead is useful if it delivers this much for each wait. A disk reads about as much at random in the same time. */
const BYTES_PER_WAIT = 32 * 1024;
const CREDIT_BYTES_MAX = 4 * BYTES_PER_WAIT;
/** What is read without readahead after it has failed, before it is tried again. */
const BACKOFF_BYTES = 2 * 2 ** 20;

/**
 * Turns readahead on for a series of reads while two things hold:
 *   1. Its keys keep one direction, or its values are large.
 *   2. It rarely waits for the disk. LMDB reuses free pages, so rows that follow each other may lie anywhere in the file.
 */
export class ReadPattern {
  readonly #readahead: Readahead;
  readonly #resumedScoreMax: number;
  #lastKey = '';
  #isAscending = true;
  #score = 0;
  #wasLarge = false;
  #slice = 0;
  /** Bytes delivered beyond `BYTES_PER_WAIT` for each wait. While it is negative, readahead stays off. */
  #creditBytes = CREDIT_BYTES_MAX;
  /** When the running read began, if it has readahead. */
  #startMs: number | null = null;
  #faults = 0;

  /** @param kind  lookups of different callers interleave, so they must show their direction again in each slice */
  constructor(readahead: Readahead, kind: 'lookups' | 'scans') {
    this.#readahead = readahead;
    this.#resumedScoreMax = kind === 'lookups' ? SEQUENTIAL_SCORE - 3 : SCORE_MAX;
  }

  /** Call before a read at this key. */
  beforeRead(key: string): void {
    const readahead = this.#readahead;
    if (readahead.mapping === null) return;
    if (readahead.slice !== this.#slice && !this.#wasLarge) this.#score = Math.min(this.#score, this.#resumedScoreMax);
    this.#slice = readahead.slice;
    const isAscending = key > this.#lastKey;
    const isSequential = isAscending === this.#isAscending && key !== this.#lastKey;
    this.#score = isSequential ? Math.min(SCORE_MAX, this.#score + 1) : Math.max(0, this.#score - 2);
    [this.#lastKey, this.#isAscending] = [key, isAscending];
    const isOn = this.#score >= SEQUENTIAL_SCORE && this.#creditBytes >= 0;
    readahead.set(isOn);
    this.#startMs = isOn ? realNow() : null;
  }

  afterRead(bytes: number): void {
    if (this.#readahead.mapping === null) return;
    this.#wasLarge = bytes >= LARGE_VALUE_BYTES;
    if (this.#wasLarge) this.#score = SCORE_MAX;
    const hasWaited = this.#hasWaited();
    const creditBytes = Math.min(CREDIT_BYTES_MAX, this.#creditBytes + bytes) - (hasWaited ? BYTES_PER_WAIT : 0);
    this.#creditBytes = hasWaited && creditBytes < 0 ? -BACKOFF_BYTES : creditBytes;
  }

  #hasWaited(): boolean {
    const [startMs, faultsBefore] = [this.#startMs, this.#faults];
    this.#startMs = null;
    if (startMs === null || realNow() - startMs < WAIT_MS_MIN) return false;
    this.#faults = processMajorFaults();
    return this.#faults > faultsBefore;
  }
}
