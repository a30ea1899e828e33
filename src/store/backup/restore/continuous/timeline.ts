/**
 * Tracks a replay of a chain's segments from a full backup on. Checks their continuity, and knows the restore point
 * reached.
 */
import { type Commit, damagedObject, type Manifest, type Segment } from '../../continuous/format.ts';
import type { BackupError } from '../../file/backup-file.ts';
import type { ChainEntry } from './catalog.ts';
import { LAG_MS_MAX, type Moment } from './moment.ts';
import { sizeOfRows } from './read-ahead.ts';

export class Timeline {
  /** Revision up to which every change has been replayed. */
  revision: number;
  /** Time before which every committed change has been replayed. */
  completeAtMs: number;
  /** The latest restore point so far that has a time. */
  lastTimed: Moment & { readonly timeMs: number };
  readonly #entry: ChainEntry;
  readonly #base: Manifest;
  /** The last complete revision with changes, or that of the full backup. */
  #changedRevision: number;
  /** Latest time at which the uploader received any of the replayed revisions. */
  #seenAtMs: number;
  /** Revision of the previous segment's position, or null before the first segment and after `skipTo`. */
  #previousRevision: number | null = null;
  /** The partly replayed revision, with its number of changes so far, or null. */
  #incomplete: { readonly revision: number; readonly changes: number } | null = null;

  constructor(entry: ChainEntry, base: Manifest) {
    this.#entry = entry;
    this.#base = base;
    this.revision = base.revision;
    this.completeAtMs = base.takenAtMs;
    this.#changedRevision = base.revision;
    this.#seenAtMs = base.takenAtMs;
    this.lastTimed = { chain: entry.number, revision: base.revision, timeMs: base.takenAtMs };
  }

  /** The last replayed change, with the time at which the uploader received it. */
  get lastChange(): Moment {
    const timeMs = this.isInGap(this.#seenAtMs) ? null : this.#seenAtMs;
    return { chain: this.#entry.number, revision: this.#changedRevision, timeMs };
  }

  /** The last replayed change, with the latest time at which the store is known to have been in that state. */
  get moment(): Moment {
    return this.isInGap(this.#seenAtMs) ? this.lastChange : this.lastTimed;
  }

  /**
   * Returns whether this time is in a gap: the store may have changes from well before it that are not replayed yet.
   */
  isInGap(timeMs: number): boolean {
    return timeMs - this.completeAtMs > LAG_MS_MAX;
  }

  /** Continues at this segment, although earlier segments were skipped. */
  skipTo({ previousRevision, commits: [first] }: Segment): void {
    this.#previousRevision = null;
    this.#incomplete = first === undefined ? null : { revision: first.revision, changes: first.offset };
    this.revision = Math.max(this.revision, previousRevision);
    this.#changedRevision = this.revision;
  }

  /**
   * Returns the commits that the full backup does not contain. Call `reach` and `pass` for each, and then `leave`.
   * @throws BackupError  if the segment does not continue the previous one
   */
  enter(segment: Segment): Commit[] {
    const { previousRevision } = segment;
    const expected = this.#previousRevision;
    if (expected === null ? previousRevision > this.revision : previousRevision !== expected) {
      const found = `it continues from revision ${previousRevision}, but the chain is at ${expected ?? this.revision}`;
      throw this.#broken(segment, found);
    }
    const commits = segment.commits.filter(({ revision }) => revision > this.#base.revision);
    let passed = this.revision;
    for (const { revision, offset, isComplete, changes } of commits) {
      if (revision <= passed) throw this.#broken(segment, `it has revision ${revision} after revision ${passed}`);
      const collected = this.#incomplete?.revision === revision ? this.#incomplete.changes : 0;
      if (offset !== 0 && offset !== collected)
        throw this.#broken(segment, `it needs ${offset} earlier changes of revision ${revision}, but has ${collected}`);
      this.#incomplete = isComplete ? null : { revision, changes: offset + changes.length };
      if (isComplete) passed = revision;
    }
    return commits;
  }

  /** Moves to just before a commit. */
  reach({ revision, afterMs }: Commit): void {
    this.#advance(revision - 1, afterMs);
  }

  pass({ revision, seenAtMs, isComplete }: Commit): void {
    if (!isComplete) return;
    this.#changedRevision = revision;
    this.#seenAtMs = Math.max(this.#seenAtMs, seenAtMs);
    this.#advance(revision, this.completeAtMs);
  }

  leave({ position }: Segment): void {
    this.#previousRevision = position.revision;
    this.#advance(position.revision, position.completeAtMs);
  }

  /**
   * Checks, after the last segment, that no trailing segments are missing. A full backup is completed only after the
   * chain has reached its revision.
   * @throws BackupError  if a full backup is ahead of the last segment
   */
  requireEnd(): void {
    const { chain, backups, lastSegment } = this.#entry;
    if (backups.some(({ revision }) => revision > (this.#previousRevision ?? 0)))
      throw chain.folder.missing(chain.folder.segmentPath(lastSegment + 1));
  }

  #advance(revision: number, completeAtMs: number): void {
    this.revision = Math.max(this.revision, revision);
    this.completeAtMs = Math.max(this.completeAtMs, completeAtMs);
    if (this.isInGap(this.#seenAtMs)) return;
    const timeMs = Math.max(this.#seenAtMs, this.completeAtMs);
    this.lastTimed = { chain: this.#entry.number, revision: this.#changedRevision, timeMs };
  }

  #broken({ number }: Segment, why: string): BackupError {
    const { folder } = this.#entry.chain;
    return damagedObject(folder.describe(folder.segmentPath(number)), why);
  }
}

export function sizeOfSegment({ commits }: Segment): number {
  return commits.reduce((bytes, { changes }) => bytes + sizeOfRows(changes), 0);
}
