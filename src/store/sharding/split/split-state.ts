import type { Shard } from '../../api/shard.ts';
import { ROWS } from '../../machine/mvcc/row.ts';
import type { SplitCommand } from '../messages.ts';

/**
 * The shard that a group owns, and the group's progress in a split. The core uses it too, to hand off all its keys when
 * sharding is enabled. The protocol is described in `transfer.ts`.
 */
export class SplitState {
  shard: Shard;
  /**
   * A new group is `loading` until it opens, and then `settled`. The source of a split goes through `held` (compaction
   * is paused), `ceded` (the keys are handed off) and `purging`, and back to `settled`. The source of a merge stays `ceded` until it is deleted.
   * A cancellation takes a source to `purging` too, because `hold` may have interrupted the purge of an earlier split.
   */
  phase: 'loading' | 'settled' | 'held' | 'ceded' | 'purging';
  /** Row key below which all rows have been loaded (while `loading`) or purged (while `purging`). */
  cursor: string = ROWS;
  /** Replicated time at which the next page is purged. */
  purgeAtMs = 0;
  /**
   * The remaining budget of a purge page that has paused, or null. It is not stored, because no flush includes part of
   * a slot.
   */
  pausedPurge: { rows: number; bytes: number } | null = null;
  /**
   * Revision at which the purge can stop, set by `release`: in this epoch, later revisions have only rows of the
   * shard's own keys. Without this bound, the purge would have to catch up with the writers.
   */
  declare purgeBound?: { readonly epoch: number; readonly revision: number };

  constructor(shard: Shard, phase: 'loading' | 'settled') {
    this.shard = shard;
    this.phase = phase;
  }

  /** Whether compaction must pause. Otherwise a split could copy a put and miss the delete that followed it. */
  get blocksCompaction(): boolean {
    return this.phase !== 'settled' && this.phase !== 'purging';
  }

  get wakeAtMs(): number {
    return this.phase === 'purging' ? this.purgeAtMs : Number.POSITIVE_INFINITY;
  }

  /** Ends the loading of a new group. Returns false if the group has already opened. */
  open(shard: Shard): boolean {
    if (this.phase !== 'loading') return false;
    this.phase = 'settled';
    this.shard = shard;
    return true;
  }

  /** Adopts the shard that the map gives the group after a split or a cancellation. A late duplicate has no effect. */
  release(shard: Shard, revision: number): void {
    const { epoch } = this.shard;
    if (shard.epoch < epoch || (shard.epoch === epoch && this.phase !== 'ceded')) return;
    [this.phase, this.shard, this.cursor] = ['purging', shard, ROWS];
    this.purgeBound = { epoch: shard.epoch, revision };
  }

  /**
   * Returns whether the command changed the phase. The epoch check makes a late duplicate harmless, even during the
   * next split.
   */
  execute({ type, kept }: SplitCommand): boolean {
    const { phase } = this;
    const isAhead = kept.epoch === this.shard.epoch + 1;
    if (type === 'hold' && isAhead) this.phase = 'held';
    if (type === 'cede' && isAhead) [this.phase, this.shard] = ['ceded', kept];
    if (type === 'purge' && kept.epoch === this.shard.epoch && phase === 'ceded')
      [this.phase, this.cursor] = ['purging', ROWS];
    return this.phase !== phase;
  }
}
