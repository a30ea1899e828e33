/** Bounded reads of the keys that a viewer may see. Keys are byte strings here, as in `Span`. */

import { MAX_KEY } from '../../kernel/storage/storage.ts';
import { fromByteString, toByteString } from '../api/byte-string.ts';
import { justAfter, type Span, spanOf } from '../api/span.ts';
import type { KeyValue } from '../client/kv/key-value.ts';
import { scan } from '../client/kv/scan.ts';
import { type Selection, toKeyRange } from '../client/kv/selection.ts';
import type { Viewer } from './context.ts';
import { readingsOf } from './text.ts';
import { yieldIfDue } from './time-slice.ts';

/** A scan ends after this many bytes of keys, because a key can be as large as a value. */
const SCAN_BYTES_MAX = 4 << 20;
const KEYS_PER_TIME_CHECK = 64;
const VALUE_BYTES_MAX = 4 << 20;
const VALUES_PER_BATCH = 5;

export function prefixSpan(prefix: string): Span {
  return spanOf(toKeyRange({ prefix: fromByteString(prefix) }));
}

export function keySpan(key: Uint8Array): Span {
  return spanOf(toKeyRange(key));
}

/** Returns the parts of a prefix that the viewer may read, from the key `start` on. */
export function readableParts({ readable }: Viewer, prefix: string, start = ''): Selection[] {
  const whole = prefixSpan(prefix);
  return (readable ?? [whole]).flatMap((span) => {
    const [, , from = ''] = [whole.from, span.from, start].sort();
    const [to = ''] = [whole.to, span.to].sort();
    if (from >= to) return [];
    return [{ from: fromByteString(from), ...(to !== MAX_KEY && { to: fromByteString(to) }) }];
  });
}

export async function countKeys(viewer: Viewer, prefix: string): Promise<number> {
  let count = 0;
  for (const part of readableParts(viewer, prefix)) count += await viewer.store.count(part);
  return count;
}

/**
 * Resolves typed text that may or may not contain escapes. Returns the first interpretation under which the viewer
 * finds keys, or else the first of all.
 * @param toPrefix  returns the key prefix for an interpretation
 */
export async function resolveTyped(
  viewer: Viewer,
  typed: string,
  toPrefix: (reading: Uint8Array) => string = toByteString,
): Promise<Uint8Array> {
  const readings = readingsOf(typed);
  if (readings.length > 1) for (const reading of readings) if (await hasKeys(viewer, toPrefix(reading))) return reading;
  return readings[0];
}

export async function hasKeys(viewer: Viewer, prefix: string): Promise<boolean> {
  return (await scanKeys(viewer, { prefix, foundMax: 1 })).found.length > 0;
}

export interface Scan {
  /** The matching keys, without values. */
  readonly found: readonly KeyValue[];
  /** The last key examined, if more keys follow it. */
  readonly last: KeyValue | null;
  readonly examined: number;
}

export interface ScanOptions {
  readonly prefix: string;
  /** The smallest key to examine. Default: the first one. */
  readonly start?: string;
  readonly foundMax: number;
  /** Maximum number of keys to examine. Default: `foundMax`. */
  readonly examinedMax?: number;
  /** Filters the keys. Default: every key matches. */
  readonly matches?: (kv: KeyValue) => boolean;
}

export async function scanKeys(viewer: Viewer, options: ScanOptions): Promise<Scan> {
  const { prefix, start, foundMax, examinedMax = foundMax, matches = () => true } = options;
  const found: KeyValue[] = [];
  let last: KeyValue | null = null;
  let [examined, bytes] = [0, 0];
  for (const part of readableParts(viewer, prefix, start)) {
    for await (const kv of scan(viewer.store, part, { keysOnly: true, limit: examinedMax - examined + 1 })) {
      if (found.length >= foundMax || examined >= examinedMax || bytes > SCAN_BYTES_MAX)
        return { found, last, examined };
      if (examined % KEYS_PER_TIME_CHECK === 0) await yieldIfDue(viewer.store);
      if (matches(kv)) found.push(kv);
      last = kv;
      examined += 1;
      bytes += kv.key.length;
    }
  }
  return { found, last: null, examined };
}

/** Reads the values of `keys` in order, and stops early after `VALUE_BYTES_MAX`, like `readSome`. */
export function readValues(viewer: Viewer, keys: readonly Uint8Array[]): Promise<(KeyValue | null)[]> {
  const read = (batch: readonly Uint8Array[]) => Promise.all(batch.map((key) => viewer.store.get(key)));
  return readSome(viewer, keys, read, (kv) => kv);
}

/** Reads a value for each item, a few at a time, until it has read `VALUE_BYTES_MAX`. So the result can be shorter. */
export async function readSome<Item, Result>(
  { store }: Viewer,
  items: readonly Item[],
  read: (batch: readonly Item[]) => Promise<Result[]>,
  keyValueOf: (result: Result) => Pick<KeyValue, 'key' | 'value'> | null,
): Promise<Result[]> {
  const results: Result[] = [];
  for (let bytes = 0; results.length < items.length && bytes < VALUE_BYTES_MAX;) {
    await yieldIfDue(store);
    for (const result of await read(items.slice(results.length, results.length + VALUES_PER_BATCH))) {
      const kv = keyValueOf(result);
      results.push(result);
      bytes += kv === null ? 0 : kv.key.length + kv.value.length;
    }
  }
  return results;
}

export interface Subprefixes {
  /** The prefixes found, each ending with a slash. */
  readonly prefixes: readonly string[];
  /** The key at which to continue, or null if there are no more. */
  readonly next: string | null;
}

const KEYS_PER_SEEK = 15;

/** Finds the next level of slash-separated prefixes, by seeking past each one. Makes at most `seeksMax` scans. */
export async function findSubprefixes(
  viewer: Viewer,
  prefix: string,
  seeksMax: number,
  from = '',
): Promise<Subprefixes> {
  const prefixes = new Set<string>();
  let [start, bytes] = [from, 0];
  for (let seeks = 0; seeks < seeksMax && prefixes.size < seeksMax && bytes < SCAN_BYTES_MAX; seeks += 1) {
    const { found, last } = await scanKeys(viewer, { prefix, start, foundMax: KEYS_PER_SEEK });
    for (const kv of found) {
      const key = toByteString(kv.key);
      const subprefix = key.slice(0, key.indexOf('/', prefix.length) + 1);
      if (subprefix !== '') prefixes.add(subprefix);
      start = subprefix === '' ? justAfter(key) : prefixSpan(subprefix).to;
      bytes += key.length;
    }
    if (last === null) return { prefixes: [...prefixes], next: null };
  }
  return { prefixes: [...prefixes], next: start };
}
