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
import { realNow } from '../time.ts';

/** Readahead control needs Linux and koffi. We test it only on Node. */
const IS_SUPPORTED = process.platform === 'linux' && !('bun' in process.versions || 'deno' in process.versions);
const SETTLED = Promise.resolve();

/** Returns the mapping in which readahead should be off, or null if the file fits in memory. */
export function findOversizedMapping(file: string, fileBytes: number): Mapping | null {
  if (!IS_SUPPORTED || fileBytes <= pageCacheBytesMax() || loadGlibc() === null) return null;
  let path: string;
  try {
    path = realpathSync.native(file);
  } catch {
    return null; // a missing file is reported by the directory guard
  }
  // Use the largest mapping: LMDB keeps the old ones after the file grows, but reads through the largest.
  const mappings = dataFileMappings().filter((mapping) => mapping.path === path);
  return mappings.sort((a, b) => Number(b.end - b.start - (a.end - a.start)))[0] ?? null;
}

/** One thread's switch for the readahead of a mapping. The setting itself is shared by all threads. */
export class Readahead {
  /** The mapping whose readahead is controlled, or null while readahead is left to the kernel. */
  mapping: Mapping | null = null;
  /** Number of finished slices of synchronous work that turned readahead on. */
  slice = 0;
  #isOn = false;
  #isEndScheduled = false;

  get isOn(): boolean {
    return this.#isOn;
  }

  /**
   * Turns readahead off in `mapping`, or restores the kernel's default if it is null. A new mapping starts with
   * readahead on.
   */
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

  /** Calls madvise on the mapping. Both advice values are harmless, even if LMDB has unmapped the file meanwhile. */
  #advise(advice: number): void {
    const { mapping } = this;
    if (mapping !== null) loadGlibc()?.madvise(mapping.start, mapping.end - mapping.start, advice);
  }
}

/**
 * Score at which reads count as sequential. A key in the same direction as the last adds 1, and a reversal subtracts 2.
 */
const SEQUENTIAL_SCORE = 8;
const SCORE_MAX = 16;
/**
 * Value size at which a single read counts as sequential. Without readahead, each of its pages would wait for the disk.
 */
const LARGE_VALUE_BYTES = 128 * 1024;

/** Turns readahead on for a series of reads whose keys keep one direction, or whose values are large. */
export class ReadPattern {
  readonly #readahead: Readahead;
  readonly #resumedScoreMax: number;
  readonly #waste = new WasteMeter();
  #lastKey = '';
  #isAscending = true;
  #score = 0;
  #wasLarge = false;
  #slice = 0;

  /**
   * @param kind  `lookups` of different callers interleave, so they must re-establish a sequential pattern in each time
   * slice
   */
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
    this.#lastKey = key;
    this.#isAscending = isAscending;
    const isOn = this.#score >= SEQUENTIAL_SCORE && !this.#waste.isBackingOff;
    if (isOn) this.#waste.beforeRead(!readahead.isOn);
    readahead.set(isOn);
  }

  afterRead(bytes: number): void {
    if (this.#readahead.mapping === null) return;
    this.#wasLarge = bytes >= LARGE_VALUE_BYTES;
    if (this.#wasLarge) this.#score = SCORE_MAX;
    this.#waste.afterRead(bytes);
  }
}

/** A faster read is assumed to have hit the page cache, which saves querying the kernel's I/O counters. */
const DISK_READ_MS_MIN = 0.05;
/** Number of disk reads after which the benefit of readahead is evaluated. */
const JUDGED_READS = 8;
/**
 * Maximum bytes read from disk per byte used. On a cloud volume, sequential reads have about this many times the
 * throughput of random reads.
 */
const DISK_BYTES_PER_BYTE_MAX = 16;
/** Initial backoff: bytes to read without readahead after it proved wasteful. It doubles each consecutive time. */
const BACKOFF_BYTES_MIN = 128 * 1024;
const BACKOFF_BYTES_MAX = 4 * 2 ** 20;
const BLOCK_BYTES = 512;

/**
 * Detects that readahead mostly fetches unused pages. LMDB reuses free pages, so consecutive rows may lie anywhere in
 * the file.
 */
class WasteMeter {
  #backoffBytes = 0;
  #nextBackoffBytes = BACKOFF_BYTES_MIN;
  /** Start time of the current read, or null if it runs without readahead. */
  #startMs: number | null = null;
  #processBytes = 0;
  #window = { reads: 0, diskBytes: 0, usedBytes: 0 };

  get isBackingOff(): boolean {
    return this.#backoffBytes > 0;
  }

  /**
   * Starts measuring a read.
   *
   * @param isFirst  whether readahead was off before, so that the process's I/O counter may include unrelated reads
   */
  beforeRead(isFirst: boolean): void {
    if (isFirst) this.#processBytes = processReadBytes();
    this.#startMs = realNow();
  }

  afterRead(bytes: number): void {
    const [startMs, window] = [this.#startMs, this.#window];
    this.#startMs = null;
    if (this.isBackingOff) this.#backoffBytes -= bytes;
    if (startMs === null) return;
    window.usedBytes += bytes;
    const diskBytes = realNow() - startMs < DISK_READ_MS_MIN ? 0 : processReadBytes() - this.#processBytes;
    if (diskBytes === 0) return;
    this.#processBytes += diskBytes;
    window.diskBytes += diskBytes;
    window.reads += 1;
    if (window.reads < JUDGED_READS) return;
    const isWasted = window.diskBytes > DISK_BYTES_PER_BYTE_MAX * window.usedBytes;
    this.#backoffBytes = isWasted ? this.#nextBackoffBytes : 0;
    this.#nextBackoffBytes = isWasted ? Math.min(2 * this.#nextBackoffBytes, BACKOFF_BYTES_MAX) : BACKOFF_BYTES_MIN;
    this.#window = { reads: 0, diskBytes: 0, usedBytes: 0 };
  }
}

function processReadBytes(): number {
  return process.resourceUsage().fsRead * BLOCK_BYTES;
}
