/** Finds out what a chain can restore, where its gaps are, and how much changed in each minute. */
import { KeyValue } from '../../../api/kv_pb.ts';
import { type Commit, isDamage, type Manifest, orDamage, type Segment } from '../../../backup/format.ts';
import { BackupError } from '../../../server/maintenance/backup-file.ts';
import { type ChainEntry, momentOfBackup } from './catalog.ts';
import { readParts, requireParts } from './full-backup.ts';
import type { Moment } from './moment.ts';
import { readAhead } from './read-ahead.ts';
import { sizeOfSegment, Timeline } from './timeline.ts';

/** The times between two moments cannot be restored. In a gap of `lag`, the revisions can. */
export interface Gap {
  readonly cause: 'lag' | 'damage' | 'nextChain';
  readonly from: Moment;
  /** Null if the gap lasts to the end of the chain. */
  to: Moment | null;
}

export interface Minute {
  /** When the uploader saw the changes. */
  readonly startMs: number;
  /** The state before the first of them. */
  readonly revisionBefore: number;
  changes: number;
  deletions: number;
}

export interface ChainSurvey {
  readonly entry: ChainEntry;
  /** The full backups in which no damage was found. */
  readonly backups: readonly Manifest[];
  /** The first and the last moment that can be restored. Null without such a backup. */
  readonly range: { readonly from: Moment; readonly to: Moment } | null;
  readonly gaps: readonly Gap[];
  readonly minutes: readonly Minute[];
  /** Describes each missing or damaged object. */
  readonly problems: readonly string[];
  /** Whether every segment was read. Otherwise the earlier minutes, gaps of `lag` and damaged segments are unknown. */
  readonly isWhole: boolean;
}

export interface SurveyOptions {
  /** Earlier segments are only listed. */
  readonly readsFromSegment: number;
  /** Otherwise the parts of full backups are only listed. */
  readonly readsParts: boolean;
  onObject(): void;
}

/** Consecutive segments, which either all exist or are all missing. */
interface Step {
  readonly first: number;
  readonly last: number;
  readonly exists: boolean;
}

const MINUTE_MS = 60_000;

export async function surveyChain(entry: ChainEntry, options: SurveyOptions): Promise<ChainSurvey> {
  const problems = entry.damagedBackups.map(({ error }) => error.message);
  if (entry.lostStart !== null) problems.unshift(entry.lostStart.message);
  const backups: Manifest[] = [];
  for (const backup of entry.backups) {
    const error = await orDamage(verifyBackup(entry, backup, options));
    if (isDamage(error)) problems.push(error.message);
    else backups.push(backup);
  }
  const [oldest] = backups;
  if (oldest === undefined) return { entry, backups, range: null, gaps: [], minutes: [], problems, isWhole: true };
  const scan = new Scan(entry, backups, oldest);
  const steps = await planSteps(entry, oldest.firstSegment, options.readsFromSegment);
  const read = async (step: Step) => ({ step, found: await readStep(entry, step) });
  for await (const { step, found } of readAhead(steps, read, ({ found }) =>
    isDamage(found) ? 0 : sizeOfSegment(found),
  )) {
    options.onObject();
    if (isDamage(found)) scan.addDamage(found, step.last);
    else scan.addSegment(found);
  }
  const range = { from: momentOfBackup(entry, oldest), to: scan.finish() };
  return {
    entry,
    backups,
    range,
    gaps: scan.gaps,
    minutes: [...scan.minutes.values()],
    problems: [...problems, ...scan.problems],
    isWhole: options.readsFromSegment <= oldest.firstSegment,
  };
}

async function verifyBackup({ chain }: ChainEntry, backup: Manifest, options: SurveyOptions): Promise<void> {
  if (!options.readsParts) return await requireParts(chain, backup);
  for await (const _ of readParts(chain, backup)) options.onObject();
}

/** Returns the missing segments, and those to read. The segment before a missing one says where the gap starts. */
async function planSteps({ chain, lastSegment }: ChainEntry, first: number, readsFrom: number): Promise<Step[]> {
  const existing = await chain.folder.listSegmentsBetween(first, lastSegment);
  const steps: Step[] = [];
  let expected = first;
  for (const [index, number] of existing.entries()) {
    if (number > expected) steps.push({ first: expected, last: number - 1, exists: false });
    expected = number + 1;
    if (number >= readsFrom || existing[index + 1] !== expected)
      steps.push({ first: number, last: number, exists: true });
  }
  if (expected <= lastSegment) steps.push({ first: expected, last: lastSegment, exists: false });
  return steps;
}

async function readStep({ chain }: ChainEntry, { first, last, exists }: Step): Promise<Segment | BackupError> {
  if (exists) return await orDamage(chain.readSegment(first));
  const error = chain.folder.missing(chain.folder.segmentPath(first));
  return first === last ? error : new BackupError(error.code, `${error.message}, and so is each segment up to ${last}`);
}

/** Takes a chain's segments in order, though not necessarily all of them. */
class Scan {
  readonly gaps: Gap[] = [];
  readonly minutes = new Map<number, Minute>();
  readonly problems: string[] = [];
  readonly #entry: ChainEntry;
  readonly #backups: readonly Manifest[];
  #timeline: Timeline;
  #nextSegment: number;
  /** The open gap after a damaged segment, and the full backup that ends it. */
  #damage: { readonly gap: Gap; readonly until: Manifest | undefined } | null = null;
  /** The open gap of `lag`. It ends with the first moment from `untilMs` on. */
  #lag: { readonly gap: Gap; readonly untilMs: number } | null = null;
  /** The counts of the revision that is not complete yet. */
  #counts = { changes: 0, deletions: 0 };

  constructor(entry: ChainEntry, backups: readonly Manifest[], oldest: Manifest) {
    this.#entry = entry;
    this.#backups = backups;
    this.#timeline = new Timeline(entry, oldest);
    this.#nextSegment = oldest.firstSegment;
  }

  addSegment(segment: Segment): void {
    if (this.#damage !== null) {
      const { until } = this.#damage;
      if (until === undefined || segment.number < until.firstSegment) return;
      this.#damage = null;
      this.#timeline = new Timeline(this.#entry, until);
      this.#nextSegment = until.firstSegment;
    }
    if (segment.number !== this.#nextSegment) this.#timeline.skipTo(segment);
    this.#nextSegment = segment.number + 1;
    try {
      for (const commit of this.#timeline.enter(segment)) this.#addCommit(commit);
      this.#timeline.leave(segment);
      this.#endLagIfOver();
    } catch (error) {
      if (!isDamage(error)) throw error;
      this.addDamage(error, segment.number);
    }
  }

  addDamage({ message }: BackupError, lastDamaged: number): void {
    this.problems.push(message);
    const gap = this.#damage?.gap ?? this.#openGap('damage', this.#timeline.moment);
    const until = this.#backups.find(({ firstSegment }) => firstSegment > lastDamaged);
    gap.to = until === undefined ? null : momentOfBackup(this.#entry, until);
    if (this.#lag !== null) this.#lag.gap.to = gap.to;
    this.#damage = { gap, until };
    this.#lag = null;
  }

  /** Returns the last moment that can be restored. */
  finish(): Moment {
    try {
      if (this.#damage === null) this.#timeline.requireEnd();
    } catch (error) {
      if (!isDamage(error)) throw error;
      this.addDamage(error, this.#nextSegment);
    }
    // A full backup alone needs no segment.
    const { moment } = this.#timeline;
    const newest = this.#backups.findLast(({ revision }) => revision > moment.revision);
    return newest === undefined ? moment : momentOfBackup(this.#entry, newest);
  }

  #addCommit(commit: Commit): void {
    const timeline = this.#timeline;
    timeline.reach(commit);
    this.#endLagIfOver();
    if (this.#lag === null && timeline.isInGap(commit.seenAtMs - 1))
      this.#lag = { gap: this.#openGap('lag', timeline.lastTimed), untilMs: commit.seenAtMs };
    this.#count(commit, timeline.lastChange.revision);
    timeline.pass(commit);
  }

  #count({ offset, isComplete, changes, seenAtMs }: Commit, revisionBefore: number): void {
    if (offset === 0) this.#counts = { changes: 0, deletions: 0 };
    this.#counts.changes += changes.length;
    for (const change of changes) if (KeyValue.decode(change).version === 0) this.#counts.deletions += 1;
    if (!isComplete) return;
    const startMs = seenAtMs - (seenAtMs % MINUTE_MS);
    const minute = this.minutes.get(startMs) ?? { startMs, revisionBefore, changes: 0, deletions: 0 };
    minute.changes += this.#counts.changes;
    minute.deletions += this.#counts.deletions;
    this.minutes.set(startMs, minute);
  }

  #openGap(cause: Gap['cause'], from: Moment): Gap {
    const gap = { cause, from, to: null };
    this.gaps.push(gap);
    return gap;
  }

  #endLagIfOver(): void {
    const { lastTimed } = this.#timeline;
    if (this.#lag === null || lastTimed.timeMs < this.#lag.untilMs) return;
    this.#lag.gap.to = lastTimed;
    this.#lag = null;
  }
}
