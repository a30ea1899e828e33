import type { Child } from './index-nodes.ts';

/**
 * Remembers since which revision each subtree of the key index has had no live keys, so that a read at that revision or a
 * later one can skip the subtree. A read at an older revision must still look for the keys that were deleted since.
 *
 * The revisions are upper bounds, and are not stored. They are kept apart from the cached nodes, so the work of a read
 * does not depend on what has been evicted.
 *
 * Invariant: if a subtree has no live keys, none of its versions is visible at or after its bound.
 */
export class EmptySubtrees {
  /**
   * Highest revision in the index so far. It need not be the last one written, because a shard may write out of order.
   */
  private highestRevision: number;
  /**
   * Revision since which each subtree has been empty, by node id, in two generations. The older generation is dropped
   * when the newer one is full.
   */
  private newer: Map<number, number> = new Map();
  private older: Map<number, number> = new Map();
  /** Value of `highestRevision` when `newer` was started. */
  private newerSince: number;
  /** Revision since which an empty subtree is assumed to have been empty, if it is in neither `newer` nor `older`. */
  private defaultBound: number;
  private readonly generationSize: number;

  /** @param highestRevision  at least the revision of every version that is already in the index */
  constructor(highestRevision: number, generationSize: number) {
    this.highestRevision = highestRevision;
    this.newerSince = highestRevision;
    this.defaultBound = highestRevision;
    this.generationSize = generationSize;
  }

  /** Must be called before a version is added to the index. */
  onAppend(revision: number): void {
    if (revision > this.highestRevision) this.highestRevision = revision;
  }

  /** Must be called when a subtree is new, has lost live keys, or has gained versions. */
  onChange({ id, live }: Child): void {
    if (live > 0) return;
    this.newer.set(id, this.highestRevision);
    if (this.newer.size < this.generationSize) return;
    this.defaultBound = this.newerSince;
    this.newerSince = this.highestRevision;
    this.older = this.newer;
    this.newer = new Map();
  }

  /** Returns true only if no version in the subtree is visible at `revision`. */
  isEmptyAt({ id, live }: Child, revision: number): boolean {
    if (live > 0) return false;
    if (revision >= this.highestRevision) return true;
    return revision >= (this.newer.get(id) ?? this.older.get(id) ?? this.defaultBound);
  }
}
