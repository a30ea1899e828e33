/**
 * Lets a range that selects keys by their create revision skip subtrees of the key index. That is how a lock finds the
 * waiter ahead, and an election its leader, without a scan of all waiters.
 */
import type { RangeRequest } from '../../api/kv_pb.ts';
import type { Child, Version } from './index-nodes.ts';

/** An interval of create revisions that includes both ends. It is empty if `min` is above `max`. */
export interface Interval {
  readonly min: number;
  readonly max: number;
}

export const NO_REVISIONS: Interval = { min: Number.POSITIVE_INFINITY, max: 0 };
const ALL_REVISIONS: Interval = { min: 0, max: Number.POSITIVE_INFINITY };

/** The create revisions that a range can still return. With a sort and a limit, the interval shrinks as keys are found. */
export class WantedRevisions implements Interval {
  min: number;
  max: number;
  private readonly isDescending: boolean;
  private readonly keysMax: number;
  /** The create revisions of the keys that may be among the first `keysMax`. */
  private readonly candidates: number[] = [];

  /** @param keysMax  how many keys are needed, in the order of their create revisions. Infinity for all */
  constructor({ minCreateRevision, maxCreateRevision, order }: RangeRequest, keysMax: number) {
    this.min = minCreateRevision;
    this.max = maxCreateRevision === 0 ? Number.POSITIVE_INFINITY : maxCreateRevision;
    this.isDescending = order === 'descend';
    this.keysMax = keysMax;
  }

  /** Records a key that passes the request's filters, and returns whether it may be part of the response. */
  offer({ createRevision }: Version): boolean {
    if (createRevision < this.min || createRevision > this.max) return false;
    const { candidates, keysMax, isDescending } = this;
    if (keysMax === Number.POSITIVE_INFINITY || candidates.push(createRevision) < 2 * keysMax) return true;
    candidates.sort((a, b) => (isDescending ? b - a : a - b));
    candidates.length = keysMax;
    this[isDescending ? 'min' : 'max'] = candidates[keysMax - 1] as number;
    return true;
  }
}

/**
 * In-memory cache of the interval of create revisions in each index subtree that a range by create revision has
 * visited.
 *
 * Invariant: a version in a subtree that is visible at or after `since` has a create revision in the subtree's
 * interval.
 */
export class SubtreeRevisions {
  private readonly byId: Map<number, Interval & { readonly since: number }> = new Map();
  private readonly sizeMax: number;

  constructor(sizeMax: number) {
    this.sizeMax = sizeMax;
  }

  /** Must be called when a subtree has gained versions. */
  onChange({ id }: Child): void {
    if (this.byId.size > 0) this.byId.delete(id);
  }

  /** Returns an interval that has the create revision of each version that is visible at `revision` or later. */
  get({ id }: Child, revision: number): Interval {
    const known = this.byId.get(id);
    return known !== undefined && known.since <= revision ? known : ALL_REVISIONS;
  }

  setLeaf(child: Child, since: number, versions: readonly Version[]): void {
    let { min, max } = NO_REVISIONS;
    for (const { version, replacedAt, createRevision } of versions) {
      if (version === 0 || (replacedAt !== 0 && replacedAt <= since)) continue;
      min = Math.min(min, createRevision);
      max = Math.max(max, createRevision);
    }
    this.set(child, since, min, max);
  }

  setInner(child: Child, since: number, below: readonly Interval[]): void {
    this.set(child, since, Math.min(...below.map(({ min }) => min)), Math.max(...below.map(({ max }) => max)));
  }

  private set({ id }: Child, since: number, min: number, max: number): void {
    if (this.byId.size >= this.sizeMax) this.byId.clear();
    this.byId.set(id, { since, min, max });
  }
}

export function overlap(a: Interval, b: Interval): boolean {
  return a.min <= b.max && b.min <= a.max;
}
