/** Defines a shard and the keys that it owns. Clients use these to hold back requests for a shard that is down. */
import { MAX_KEY } from '../../kernel/storage/storage.ts';
import type { Span } from './span.ts';

export type GroupId = number;

/** The set of keys that a group owns. */
export interface Shard {
  readonly group: GroupId;
  /** Incremented when the group hands off keys in a split or merge. A group refuses requests that carry another epoch. */
  readonly epoch: number;
  /** Bounds as byte strings: `from <= key < to`. */
  readonly from: string;
  readonly to: string;
  /**
   * With hash partitioning, the shard owns only keys with `hash % count === index`. Null if it owns the whole range.
   */
  readonly partition: { readonly index: number; readonly count: number } | null;
}

/** The lease group, which holds all leases and no keys. */
export const LEASES: Shard = { group: 1, epoch: 1, from: '', to: '', partition: null };

export const ALL_KEYS: Span = { single: false, from: '', to: MAX_KEY };

export function owns({ from, to, partition }: Shard, key: string): boolean {
  return from <= key && key < to && (partition === null || partitionOf(key, partition.count) === partition.index);
}

/** Whether `key` belongs to a shard that comes before the given shard in the shard map. */
export function liesBefore({ from, partition }: Shard, key: string): boolean {
  return partition === null ? key < from : partitionOf(key, partition.count) < partition.index;
}

/** Returns the part of the span in which the shard may own keys, or null if there is no such part. */
export function clip(span: Span, shard: Shard): Span | null {
  if (span.single) return owns(shard, span.from) ? span : null;
  const [, from] = ascending(span.from, shard.from);
  const [to] = ascending(span.to, shard.to);
  return from < to ? { single: false, from, to } : null;
}

export function ascending(a: string, b: string): readonly [string, string] {
  return a < b ? [a, b] : [b, a];
}

/**
 * FNV-1a (Fowler, Noll, Vo), with the high bits folded in because the low bits are weak. Stored data depends on this
 * function, so it must never change.
 */
export function partitionOf(key: string, count: number): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < key.length; at += 1) hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193);
  return ((hash ^ (hash >>> 16)) >>> 0) % count;
}

/** A group that is down and blocks a request. Native clients receive it verbatim, so the field names are wire format. */
export interface Blocker {
  readonly group: GroupId;
  /** The group's keys. Null for the lease group, and if the caller may not read those keys. */
  readonly shard: Shard | null;
  /** True if the request does not need the group itself, but waits for a lock of a transaction that does. */
  readonly isBehindLock: boolean;
  /** Present if no group is down, but the core (`group`) records a restore that has not finished. */
  readonly isRestoring?: true;
}

/** With fewer voters than this, the core tolerates no failure. */
export const CORE_VOTERS_MIN = 3;
