/** Follows the segments of a chain from a full backup on. Checks their continuity, and knows the moment reached. */
import { type Commit, damagedObject, type Manifest, type Segment } from '../../continuous/format.ts';
import type { BackupError } from '../../file/backup-file.ts';
import type { ChainEntry } from './catalog.ts';
import { LAG_MS_MAX, type Moment } from './moment.ts';
import { sizeOfRows } from './read-ahead.ts';

export class Timeline {
  /** Every change up to this revision has been passed. */
  revision: number;
  /** Every change that was committed before this time has been passed. */
  completeAtMs: number;
  /** The latest moment so far that has a time. */
  lastTimed: Moment & { readonly timeMs: number };
  readonly #entry: ChainEntry;
  readonly #base: Manifest;
  /** The last complete revision with changes, or that of the full backup. */
  #changedRevision: number;
  /** The latest time at which one of the revisions passed was seen. */
  #seenAtMs: number;
  /** The position of the previous segment, or null before the first and after `skipTo`. */
  #previousRevision: number | null = null;
  /** The revision of which more changes must follow, with the number of its changes so far. */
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

  /** The last change passed, with the time at which the uploader saw it. */
  get lastChange(): Moment {
    const timeMs = this.isInGap(this.#seenAtMs) ? null : this.#seenAtMs;
    return { chain: this.#entry.number, revision: this.#changedRevision, timeMs };
  }

  /** The last change passed, with the latest time at which the store is known to have been in that state. */
  get moment(): Moment {
    return this.isInGap(this.#seenAtMs) ? this.lastChange : this.lastTimed;
  }

  /** Whether the store may have changed well before this time, in a way that has not been passed yet. */
  isInGap(timeMs: number): boolean {
    return timeMs - this.completeAtMs > LAG_MS_MAX;
  }

  /** Continues with this segment, without having passed all earlier ones. */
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
   * Call it after the last segment. A full backup is completed only after the chain has reached its revision.
   * @throws BackupError  if that shows that further segments have existed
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
