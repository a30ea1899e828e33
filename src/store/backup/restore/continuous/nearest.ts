/** Finds the restore points to suggest when a target cannot be restored. */
import { isDamage, type Manifest, type Segment } from '../../continuous/format.ts';
import { type ChainEntry, momentOfBackup } from './catalog.ts';
import { compareToTarget, type Moment, type Nearest, type Target } from './moment.ts';
import { numbersBetween, readAhead } from './read-ahead.ts';
import { surveyChain, verifyBackups } from './survey.ts';
import { sizeOfSegment, Timeline } from './timeline.ts';

/**
 * Number of trailing segments read in each chain. The others are only listed, so that building an error does not take
 * minutes.
 */
const SEGMENTS_READ = 200;

/** The restore points that a failed replay found in its chain. */
export interface Attempt extends Partial<Nearest> {
  readonly chain: number;
}

/**
 * Returns the nearest restore points, chosen among the full backups, the ends of the chains and of their gaps, and
 * those that the failed attempt found.
 */
export async function findNearest(chains: readonly ChainEntry[], target: Target, attempt?: Attempt): Promise<Nearest> {
  const moments = attempt?.after ? [attempt.after] : [];
  const found = await Promise.all(chains.map((entry) => findMoments(entry, entry.number === attempt?.chain)));
  moments.push(...found.flat());
  const timeOf = ({ chain, timeMs }: Moment): number =>
    timeMs ?? chains.find(({ number }) => number === chain)?.head.timeMs ?? 0;
  const sorted = moments.toSorted(
    (a, b) => (target.type === 'revision' ? a.revision - b.revision : 0) || timeOf(a) - timeOf(b),
  );
  const isLater = (moment: Moment): boolean => compareToTarget({ ...moment, timeMs: timeOf(moment) }, target) > 0;
  return {
    before: attempt?.before ?? sorted.findLast((moment) => !isLater(moment)) ?? null,
    after: sorted.find(isLater) ?? null,
  };
}

async function findMoments(entry: ChainEntry, hasFailed: boolean): Promise<Moment[]> {
  const options = { readsFromSegment: entry.lastSegment + 1 - SEGMENTS_READ, readsParts: false, onObject() {} };
  // A survey might not read the damaged segment that stopped the replay. So suggest only full backups, which do not
  // need that segment.
  if (hasFailed) return (await verifyBackups(entry, options)).backups.map((backup) => momentOfBackup(entry, backup));
  const { backups, range, gaps } = await surveyChain(entry, options);
  return [
    ...backups.map((backup) => momentOfBackup(entry, backup)),
    ...gaps.flatMap(({ from, to }) => (to === null ? [from] : [from, to])),
    ...(range === null ? [] : [range.to]),
  ];
}

/**
 * Returns the first restore point after `timeMs` at which the uploader had caught up, or null if the chain has none.
 */
export async function findEndOfLag(
  entry: ChainEntry,
  base: Manifest,
  fromSegment: number,
  timeMs: number,
): Promise<Moment | null> {
  const timeline = new Timeline(entry, base);
  const read = (number: number): Promise<Segment> => entry.chain.readSegment(number);
  try {
    for await (const segment of readAhead(numbersBetween(fromSegment, entry.lastSegment), read, sizeOfSegment)) {
      if (segment.number === fromSegment) timeline.skipTo(segment);
      for (const commit of timeline.enter(segment)) {
        timeline.reach(commit);
        if (timeline.lastTimed.timeMs > timeMs) return timeline.lastTimed;
        timeline.pass(commit);
      }
      timeline.leave(segment);
      if (timeline.lastTimed.timeMs > timeMs) return timeline.lastTimed;
    }
  } catch (error) {
    if (!isDamage(error)) throw error;
  }
  return null;
}
