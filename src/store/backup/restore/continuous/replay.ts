/** Applies the segments after a full backup, up to a target. */
import { type Commit, isDamage, type Manifest, type Segment } from '../../continuous/format.ts';
import type { SourceClock } from '../../file/restore-source.ts';
import type { LatestVersions } from '../latest-versions.ts';
import { type Extent, ScratchFile } from '../scratch-file.ts';
import type { ChainEntry } from './catalog.ts';
import type { Moment, Target } from './moment.ts';
import { numbersBetween, readAhead } from './read-ahead.ts';
import { ReplayedClock } from './replayed-clock.ts';
import { sizeOfSegment, Timeline } from './timeline.ts';

/** A revision, and a time at which the store had no later one. */
export interface Watermark {
  readonly revision: number;
  readonly timeMs: number;
}

/** The progress of a replay. */
export interface Progress {
  readonly moment: Moment;
  readonly lastSegment: number;
  /** The last replayed change that is not after the watermark, or else the full backup's restore point. */
  readonly atWatermark: Moment;
}

export type Replayed =
  | (Progress & { readonly type: 'reached'; readonly completeAtMs: number; readonly clock: SourceClock | null })
  /**
   * The target cannot be reached from this full backup or any earlier one. `moment` is the last restore point before
   * it.
   */
  | (Progress & { readonly type: 'unreachable'; readonly cause: Cause; readonly why: string });

type Cause = 'lag' | 'end' | 'damage';

const LAG = 'it is in a gap, in which the uploader was down or far behind, so only revisions can be restored there';
const END = 'the backup ends before it';

export async function replay(
  entry: ChainEntry,
  base: Manifest,
  target: Target,
  watermark: Watermark | null,
  versions: LatestVersions,
  onSegment: (number: number) => void,
): Promise<Replayed> {
  await using changes = new CompleteRevisions(versions);
  const timeline = new Timeline(entry, base);
  const storeClock = new ReplayedClock(base, target);
  let lastSegment = base.firstSegment;
  let atWatermark: Moment | null = null;
  const reached = (): Replayed => {
    const moment = target.type === 'latest' ? timeline.moment : timeline.lastChange;
    const { completeAtMs, lastChange } = timeline;
    const clock = storeClock.at(moment);
    return { type: 'reached', moment, completeAtMs, clock, lastSegment, atWatermark: atWatermark ?? lastChange };
  };
  const unreachable = (cause: Cause, why: string): Replayed => {
    const moment = target.type === 'time' ? timeline.lastTimed : timeline.moment;
    return { type: 'unreachable', cause, why, moment, lastSegment, atWatermark: atWatermark ?? timeline.lastChange };
  };
  const isInGap = (): boolean => target.type === 'time' && timeline.isInGap(target.timeMs);

  if (isConfirmed(timeline, target)) return reached();
  const read = (number: number): Promise<Segment> => entry.chain.readSegment(number);
  try {
    for await (const segment of readAhead(numbersBetween(base.firstSegment, entry.lastSegment), read, sizeOfSegment)) {
      lastSegment = segment.number;
      onSegment(segment.number);
      for (const [id, ttlSeconds] of segment.leases) versions.addLease(id, ttlSeconds);
      const commits = timeline.enter(segment);
      storeClock.enter(segment);
      for (const commit of commits) {
        timeline.reach(commit);
        if (isAfter(commit, target)) return isInGap() ? unreachable('lag', LAG) : reached();
        if (watermark !== null && (commit.revision > watermark.revision || commit.seenAtMs > watermark.timeMs))
          atWatermark ??= momentBefore(commit, timeline.lastChange);
        await changes.add(commit);
        timeline.pass(commit);
        storeClock.pass(commit, segment);
      }
      timeline.leave(segment);
      if (isConfirmed(timeline, target)) return reached();
    }
    timeline.requireEnd();
  } catch (error) {
    if (!isDamage(error)) throw error;
    const isReached = target.type === 'time' && target.timeMs <= timeline.lastTimed.timeMs;
    return isReached ? reached() : unreachable('damage', error.message);
  }
  return target.type === 'revision' || isInGap() ? unreachable('end', END) : reached();
}

/**
 * Returns the restore point just before a commit. Its time is omitted if a restore to that time would include the
 * commit too.
 */
function momentBefore({ seenAtMs }: Commit, lastChange: Moment): Moment {
  return seenAtMs > (lastChange.timeMs ?? 0) ? lastChange : { ...lastChange, timeMs: null };
}

/** Returns whether the replay is complete: no later segment can have a change at or before the target. */
function isConfirmed({ revision, completeAtMs }: Timeline, target: Target): boolean {
  if (target.type === 'revision') return revision >= target.revision;
  return target.type === 'time' && completeAtMs > target.timeMs;
}

function isAfter({ revision, seenAtMs }: Commit, target: Target): boolean {
  if (target.type === 'revision') return revision > target.revision;
  return target.type === 'time' && seenAtMs > target.timeMs;
}

/**
 * Buffers a revision's changes until the revision is complete. It spills to a file, because one revision may delete
 * more keys than fit in memory.
 */
class CompleteRevisions implements AsyncDisposable {
  readonly #versions: LatestVersions;
  readonly #file = new ScratchFile<readonly Uint8Array[]>();
  #held: Extent[] = [];

  constructor(versions: LatestVersions) {
    this.#versions = versions;
  }

  async add({ offset, isComplete, changes }: Commit): Promise<void> {
    if (offset === 0) this.#held = [];
    if (!isComplete) return void this.#held.push(await this.#file.append(changes));
    for (const extent of this.#held.splice(0)) await this.#versions.addVersions(await this.#file.read(extent));
    await this.#versions.addVersions(changes);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#file[Symbol.asyncDispose]();
  }
}
