/**
 * Watches on one member's copy of the store. A watch delivers every matching event exactly once, in revision order.
 * Each read returns a bounded part: whole revisions, or a piece of one that is too large.
 * As in etcd, a watch is in one of two states:
 * - Synced: it has caught up with the store. Each finished revision appends its matching changes to the watch's buffer.
 * - Unsynced: it reads history from the storage, where rows are sorted by revision. `Versions.rowsIn` skips those of
 *   other keys. It becomes synced at the end of the history.
 * A watch becomes unsynced if it starts in the past, overflows its buffer, or the store loads a snapshot. So a slow
 * client takes a bounded amount of memory and does not delay writes or other watches.
 *
 * A watch's only essential state is `nextRevision`, so it can resume on any member. If an unsynced watch has
 * `nextRevision < compaction.revision`, it ends with `compacted`. A client also resumes from a progress notification,
 * so that travels in the same stream as the events, and only for a watch that has read everything up to its revision.
 */

import { unpooled } from '../../../kernel/data/unpooled.ts';
import { hasWaitedForDisk } from '../../../kernel/disk-waits.ts';
import { toByteString } from '../../api/byte-string.ts';
import type { KeyValue } from '../../api/kv_pb.ts';
import { type Span, spanOf } from '../../api/span.ts';
import { type Event, type WatchCreate, WatchResponse } from '../../api/watch_pb.ts';
import type { StoreLimits } from '../limits.ts';
import type { Compaction } from '../mvcc/compaction.ts';
import type { Slices } from '../mvcc/history-reader.ts';
import { rowAfter, rowKey, rowPosition } from '../mvcc/row.ts';
import type { Versions } from '../mvcc/versions.ts';
import type { Change } from '../txn/transaction.ts';
import { Intervals } from './intervals.ts';

/** The result of one read of a watch. */
export type WatchPart =
  /**
   * The remaining matching events up to and including revision `through`. The list may be empty. With `isPartial`, they
   * are instead some events of revision `through + 1`, which the following parts complete. Those hold no other revision.
   */
  | {
      readonly type: 'events';
      readonly events: readonly Event[];
      readonly through: number;
      readonly isPartial: boolean;
    }
  /** History that the watch needs is compacted. `compactRevision` is the oldest revision that can be watched. */
  | { readonly type: 'compacted'; readonly compactRevision: number };

export function toWatchResponse(part: WatchPart): WatchResponse {
  if (part.type === 'compacted') return WatchResponse.of({ canceled: true, compactRevision: part.compactRevision });
  const { through, events, isPartial } = part;
  return WatchResponse.of({ revision: isPartial ? through + 1 : through, events, fragment: isPartial });
}

export class Watch {
  readonly span: Span;
  readonly request: WatchCreate;
  /** Called when the watch has something to read. */
  readonly wake: () => void;
  /** First revision not yet delivered. Invariant: it never decreases. */
  nextRevision: number;
  /** First sub-revision of `nextRevision` not yet read. Invariant: it is 0 while the watch is synced. */
  nextSub = 0;
  /**
   * Undelivered changes, all with `nextRevision <= modRevision <= store revision`. Null while the watch is unsynced.
   */
  buffer: Change[] | null = null;
  bufferBytes = 0;
  /**
   * Matching changes of the revision that is being executed, held until it is complete. Null if they overflowed the
   * buffer, or if the watch became synced partway through the revision and may have missed some.
   */
  pending: Change[] | null = [];
  /**
   * Callback, set by the reader, that requests memory to return a large revision in one part. `bytes` is its size so
   * far.
   */
  mayHold: ((bytes: number) => boolean) | null = null;

  constructor(request: WatchCreate, nextRevision: number, wake: () => void) {
    this.request = request;
    this.span = spanOf(request);
    this.nextRevision = nextRevision;
    this.wake = wake;
  }

  /** Whether the watch is synced and has no undelivered changes. */
  get isCaughtUp(): boolean {
    return this.buffer?.length === 0;
  }
}

export class Watches {
  /**
   * Excludes this object from the state snapshots that the recorder saves for replay debugging. Watches belong to
   * client connections, not to the replicated state.
   */
  static readonly isUnsaved = true;
  private readonly all: Set<Watch> = new Set();
  /** All watches, indexed by their key range. */
  private readonly bySpan: Intervals<Watch> = new Intervals();
  /** Watches that the revision being executed affects. */
  private readonly touched: Set<Watch> = new Set();
  /** Whether a command is partly executed. */
  private isMidRevision = false;

  get size(): number {
    return this.all.size;
  }

  /** Opens a watch at its start revision, or at the next revision if it has none. */
  open(request: WatchCreate, { revision }: Versions, wake: () => void): Watch {
    const { startRevision } = request;
    const watch = new Watch(request, startRevision > 0 ? startRevision : revision + 1, wake);
    if (watch.nextRevision > revision) this.markSynced(watch);
    this.all.add(watch);
    this.bySpan.add(watch.span, watch);
    return watch;
  }

  close(watch: Watch): void {
    this.all.delete(watch);
    this.touched.delete(watch);
    this.bySpan.remove(watch.span, watch);
  }

  /**
   * Collects the changes of one step of a command, and moves them to the watches' buffers when the revision is
   * complete.
   */
  onChanges(changes: readonly Change[], isRevisionComplete: boolean, limits: StoreLimits): void {
    this.isMidRevision = !isRevisionComplete;
    if (this.all.size === 0) return;
    for (const change of changes) {
      const key = toByteString(change.kv.key);
      let kept: Change | undefined;
      const note = (watch: Watch): void => {
        if (watch.buffer === null || !isWanted(watch, change)) return;
        this.touched.add(watch);
        // Skip past the revisions without events, so that after an overflow the watch does not need history that may be
        // compacted.
        if (watch.isCaughtUp) watch.nextRevision = change.kv.modRevision;
        if (watch.pending === null) return;
        kept ??= { type: change.type, kv: unpooledKeyValue(change.kv) };
        if (watch.pending.push(kept) >= bufferEventsMax(watch, limits)) watch.pending = null;
      };
      this.bySpan.visit(key, note);
    }
    if (!isRevisionComplete) return;
    for (const watch of this.touched) deliverPending(watch, limits);
    this.touched.clear();
  }

  private markSynced(watch: Watch): void {
    watch.buffer = [];
    if (!this.isMidRevision) return;
    watch.pending = null;
    this.touched.add(watch);
  }

  /**
   * The store has loaded a snapshot, so every watch must read the skipped revisions from history. An idle watch must not
   * need the earlier ones, which may be compacted.
   * @param through  the last revision whose changes have reached the buffers
   */
  onReload(through: number): void {
    for (const watch of this.all) {
      if (watch.isCaughtUp) advance(watch, through, []);
      watch.buffer = null;
    }
    this.wakeAll();
  }

  wakeAll(): void {
    for (const watch of this.all) watch.wake();
  }

  /** Returns the next events, from the buffer or from history. Other commands may be executed between the steps. */
  *read(watch: Watch, versions: Versions, compaction: Compaction): Slices<WatchPart> {
    if (watch.buffer !== null) return readBuffer(watch, watch.buffer, versions, compaction);
    const scan = new HistoryScan(watch, versions, compaction);
    for (;;) {
      if (watch.nextRevision < compaction.revision) return { type: 'compacted', compactRevision: compaction.revision };
      const bytesBefore = scan.bytes;
      const result = scan.step();
      if (result === 'endOfHistory') break;
      if (result !== 'paused') return result;
      yield scan.bytes - bytesBefore;
    }
    this.markSynced(watch);
    return advance(watch, versions.revision, scan.found);
  }
}

/**
 * Collects one part for an unsynced watch from history, in bounded steps. A full part ends between two revisions,
 * unless its only revision is too large.
 */
class HistoryScan {
  readonly found: (Event & Change)[] = [];
  /** Size of `found`. */
  bytes = 0;
  private steps = 0;
  /** The row key at which the next step starts. */
  private from: string;
  /** Revision of the last row that was read, or 0. */
  private lastRevision = 0;
  private readonly watch: Watch;
  private readonly versions: Versions;
  private readonly compaction: Compaction;

  constructor(watch: Watch, versions: Versions, compaction: Compaction) {
    this.from = rowKey(watch.nextRevision, watch.nextSub);
    this.watch = watch;
    this.versions = versions;
    this.compaction = compaction;
  }

  /** Reads the next rows. If the part ends among them, advances the watch and returns the part. */
  step(): WatchPart | 'paused' | 'endOfHistory' {
    const { watch, versions, compaction, found } = this;
    const { readRowsPerStep, readBytesPerStep } = versions.limits;
    let rowsRead = 0;
    let bytesRead = 0;
    this.steps += 1;
    // The remainder of a partly delivered revision is returned alone, without any later revision.
    const through = watch.nextSub > 0 ? watch.nextRevision : versions.revision;
    for (const [at, row, kv] of versions.rowsIn(watch.span, this.from, rowKey(through + 1, 0))) {
      const { revision, sub } = rowPosition(at);
      if (this.endsBefore(revision)) return advance(watch, revision - 1, found);
      if (rowsRead === readRowsPerStep || bytesRead > readBytesPerStep) return 'paused';
      if (rowsRead > 0 && hasWaitedForDisk()) return 'paused';
      this.from = rowAfter(at);
      this.lastRevision = revision;
      rowsRead += 1;
      bytesRead += row.length;
      if (kv === null) continue;
      const change: Change = { type: kv.version === 0 ? 'delete' : 'put', kv };
      if (!isWanted(watch, change)) continue;
      const part = this.endIfTooLarge(revision, sub);
      if (part !== null) return part;
      const event = toEvent(change, watch, versions, compaction);
      found.push(event);
      this.bytes += eventBytes(event);
      bytesRead += event.previous?.value.length ?? 0;
    }
    return through < versions.revision ? advance(watch, through, found) : 'endOfHistory';
  }

  /** Whether the next row, which has this revision, belongs in the next part. */
  private endsBefore(revision: number): boolean {
    const { bytes, found, steps } = this;
    const { watchBytesMax, watchEventsMax } = this.versions.limits;
    return (
      revision > this.lastRevision &&
      (bytes > watchBytesMax || found.length > watchEventsMax || steps > STEPS_PER_RESPONSE_MAX)
    );
  }

  /**
   * Ends a part that has become too large within a revision, or returns null if it can take another event. The part's
   * first revision is split, unless the reader has memory for it. A later revision is left for the next part.
   */
  private endIfTooLarge(revision: number, sub: number): WatchPart | null {
    const { watch, bytes, found } = this;
    if (bytes <= this.versions.limits.watchBytesMax) return null;
    if (revision !== watch.nextRevision) return advance(watch, revision - 1, eventsBefore(revision, found));
    return watch.mayHold?.(bytes) ? null : advance(watch, revision - 1, found, sub);
  }
}

/**
 * Reads a synced watch's buffer. The buffer's size limit excludes previous values: if they make a revision too large,
 * the watch becomes unsynced.
 */
function readBuffer(watch: Watch, buffer: readonly Change[], versions: Versions, compaction: Compaction): WatchPart {
  const found: (Event & Change)[] = [];
  let bytes = 0;
  for (const change of buffer) {
    const isFirstRevision = change.kv.modRevision === buffer[0]?.kv.modRevision;
    if (bytes > versions.limits.watchBytesMax && !(isFirstRevision && watch.mayHold?.(bytes))) break;
    const event = toEvent(change, watch, versions, compaction);
    found.push(event);
    bytes += event.previous?.value.length ?? 0;
  }
  const unread = buffer[found.length]?.kv.modRevision;
  const events = unread === undefined ? found : eventsBefore(unread, found);
  watch.buffer = unread !== undefined && events.length === 0 ? null : buffer.slice(events.length);
  watch.bufferBytes = watch.buffer?.reduce((sum, { kv }) => sum + kv.key.length + kv.value.length, 0) ?? 0;
  return advance(watch, unread === undefined ? versions.revision : unread - 1, events);
}

function eventsBefore(revision: number, events: readonly (Event & Change)[]): Event[] {
  return events.filter(({ kv }) => kv.modRevision < revision);
}

/** Returns an upper bound of an event's encoded size. */
export function eventBytes({ kv, previous }: Pick<Event, 'kv' | 'previous'>): number {
  return keyValueBytes(kv) + keyValueBytes(previous);
}

function keyValueBytes(kv: KeyValue | null): number {
  return kv === null ? 0 : kv.key.length + kv.value.length + KEY_VALUE_OVERHEAD_BYTES;
}

/** Copies a key and value, so that a buffered event does not keep the whole batch in which it arrived in memory. */
export function unpooledKeyValue(kv: KeyValue): KeyValue {
  const bytes = kv.key.length + kv.value.length;
  return { ...kv, key: unpooled(kv.key, bytes), value: unpooled(kv.value, bytes) };
}

/**
 * Returns a watch's buffer limit in events. A single revision may exceed the usual limit if the watch wants previous
 * values, because those are slow to read from history and are lost in a compaction.
 */
function bufferEventsMax(watch: Watch, { watchEventsMax }: StoreLimits): number {
  return watch.request.previous && watch.isCaughtUp ? SINGLE_REVISION_FACTOR * watchEventsMax : watchEventsMax;
}

function deliverPending(watch: Watch, limits: StoreLimits): void {
  const eventsMax = bufferEventsMax(watch, limits);
  const { buffer, pending } = watch;
  watch.pending = [];
  if (buffer === null) return;
  const wasCaughtUp = buffer.length === 0;
  for (const change of pending ?? []) {
    buffer.push(change);
    watch.bufferBytes += change.kv.key.length + change.kv.value.length;
  }
  // On overflow, drop the buffer. The watch will read the same changes from history.
  if (pending === null || buffer.length > eventsMax || watch.bufferBytes > limits.watchBytesMax) {
    watch.buffer = null;
    watch.bufferBytes = 0;
  }
  if (wasCaughtUp) watch.wake();
}

export function isWanted({ request: { filters }, nextRevision }: Watch, { type, kv }: Change): boolean {
  return kv.modRevision >= nextRevision && !filters.includes(type === 'put' ? 'noPut' : 'noDelete');
}

/**
 * Advances a watch to sub-revision `nextSub` of revision `through + 1`, and returns `events` as the part to deliver.
 */
export function advance(watch: Watch, through: number, events: Event[], nextSub = 0): WatchPart {
  // Never move the watch backwards: it may have resumed from a member that is ahead of this one.
  if (through >= watch.nextRevision || nextSub > 0) {
    watch.nextRevision = through + 1;
    watch.nextSub = nextSub;
  }
  return { type: 'events', events, through: watch.nextRevision - 1, isPartial: watch.nextSub > 0 };
}

function toEvent({ type, kv }: Change, { request }: Watch, versions: Versions, compaction: Compaction): Event & Change {
  return { type, kv, previous: request.previous ? readPrevious(kv, versions, compaction) : null };
}

/** Returns the version of a key that `kv` replaced, or null if there was none or it is compacted. */
export function readPrevious(
  { key, modRevision }: KeyValue,
  versions: Versions,
  compaction: Compaction,
): KeyValue | null {
  const before = modRevision - 1;
  const version = before >= compaction.revision ? versions.index.find(toByteString(key), before) : undefined;
  return version === undefined ? null : versions.read(version);
}

const SINGLE_REVISION_FACTOR = 10;
/** A response from history ends after this many steps, even if it has found few events. */
const STEPS_PER_RESPONSE_MAX = 100;
/** Upper bound of the tags, lengths and numbers of an encoded `KeyValue`. */
export const KEY_VALUE_OVERHEAD_BYTES = 56;
