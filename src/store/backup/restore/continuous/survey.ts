/** Finds out what a chain can restore, where its gaps are, and how much changed in each minute. */
import { KeyValue } from '../../../api/kv_pb.ts';
import { type Commit, isDamage, type Manifest, orDamage, type Segment } from '../../continuous/format.ts';
import { firstSegmentOf, MissingError } from '../../continuous/layout.ts';
import type { ReadOptions } from '../../destinations/destination.ts';
import { BackupError } from '../../file/backup-file.ts';
import { type ChainEntry, momentOfBackup } from './catalog.ts';
import { probeBackups, readParts, requireParts } from './full-backup.ts';
import type { Moment } from './moment.ts';
import { readAhead } from './read-ahead.ts';
import { sizeOfSegment, Timeline } from './timeline.ts';
import { isUnreadable, UnreadableError } from './unreadable.ts';

/**
 * A period between two restore points to which no restore by time is possible. In a `lag` gap, restores by revision
 * still work.
 */
export interface Gap {
  readonly cause: 'lag' | 'damage' | 'nextChain';
  readonly from: Moment;
  /** The restore point that ends the gap, or null if the gap lasts to the end of the chain. */
  to: Moment | null;
}

export interface Minute {
  /** Start of the minute in which the uploader saw the changes. */
  readonly startMs: number;
  /** The revision before the minute's first change. */
  readonly revisionBefore: number;
  changes: number;
  deletions: number;
}

export interface ChainSurvey {
  readonly entry: ChainEntry;
  /** The full backups in which no damage was found. */
  readonly backups: readonly Manifest[];
  /** The first and the last restore point, or null if the chain has no intact full backup. */
  readonly range: { readonly from: Moment; readonly to: Moment } | null;
  readonly gaps: readonly Gap[];
  readonly minutes: readonly Minute[];
  /** An error for each missing, damaged or unreadable object. */
  readonly problems: readonly BackupError[];
  /** Whether every segment was read. Otherwise the earlier minutes, gaps of `lag` and damaged segments are unknown. */
  readonly isWhole: boolean;
  readonly coverage: Coverage;
}

/** How many full backups and segments were read and verified, and how many were only seen in a listing. */
export interface Coverage {
  readonly fullBackupsRead: number;
  readonly fullBackupsListed: number;
  readonly segmentsRead: number;
  readonly segmentsListed: number;
}

export interface SurveyOptions {
  /** First segment to read. Earlier segments are only listed. */
  readonly readsFromSegment: number;
  /** Whether to also read the users records, and the parts of the full backups from `readsFromSegment` on. */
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
/**
 * Number of consecutive unreadable segments after which a scan skips to the next full backup. A month has millions of
 * segments.
 */
const UNREADABLE_IN_ROW_MAX = 100;

export async function surveyChain(entry: ChainEntry, options: SurveyOptions): Promise<ChainSurvey> {
  const verified = await verifyBackups(entry, options);
  const { backups } = verified;
  const problems = [entry.lostStart ?? [], entry.damagedBackups.map(({ error }) => error), verified.problems].flat();
  const fullBackupsRead = entry.backups.filter((backup) => readsPartsOf(backup, options)).length;
  const fullBackups = { fullBackupsRead, fullBackupsListed: entry.backups.length - fullBackupsRead };
  const [oldest] = backups;
  if (oldest === undefined) {
    const coverage = { ...fullBackups, segmentsRead: 0, segmentsListed: 0 };
    return { entry, backups, range: null, gaps: [], minutes: [], problems, isWhole: true, coverage };
  }
  const scan = new Scan(entry, backups, oldest);
  const existing = await entry.chain.folder.listSegmentsBetween(oldest.firstSegment, entry.lastSegment);
  const steps = planSteps(existing, oldest.firstSegment, entry.lastSegment, options.readsFromSegment);
  const segmentsRead = await scanSteps(entry, steps, scan, options);
  const range = { from: momentOfBackup(entry, oldest), to: scan.finish() };
  const usersProblems = options.readsParts ? await verifyUsersRecords(entry, oldest) : [];
  const retentionProblems = await verifyRetentionRecords(entry, options);
  return {
    entry,
    backups,
    range,
    gaps: scan.gaps,
    minutes: [...scan.minutes.values()],
    problems: [...problems, ...scan.problems, ...usersProblems, ...retentionProblems],
    isWhole: options.readsFromSegment <= oldest.firstSegment,
    coverage: { ...fullBackups, segmentsRead, segmentsListed: existing.length - segmentsRead },
  };
}

/** Returns the full backups in which no damage was found, and the damage of the others. */
export async function verifyBackups(
  entry: ChainEntry,
  options: SurveyOptions,
): Promise<Pick<ChainSurvey, 'backups' | 'problems'>> {
  const backups: Manifest[] = [];
  const problems: BackupError[] = [];
  for (const [index, backup] of entry.backups.entries()) {
    const error = await orDamage(verifyBackup(entry, backup, options));
    if (isUnreadable(error) && !problems.some(isUnreadable)) {
      const unread = entry.backups.slice(index + 1).filter((later) => readsPartsOf(later, options));
      await probeBackups(entry.chain, unread);
    }
    if (isDamage(error)) problems.push(error);
    else backups.push(backup);
  }
  return { backups, problems };
}

async function verifyBackup({ chain }: ChainEntry, backup: Manifest, options: SurveyOptions): Promise<void> {
  if (!readsPartsOf(backup, options)) return await requireParts(chain, backup);
  for await (const _ of readParts(chain, backup)) options.onObject();
}

/**
 * Reads the users records, and returns an error for each damaged one. A record that was pruned after the listing is not
 * damaged.
 */
async function verifyUsersRecords({ chain }: ChainEntry, oldest: Manifest): Promise<BackupError[]> {
  const names = (await chain.folder.listUsersRecords()).filter((name) => firstSegmentOf(name) >= oldest.firstSegment);
  const records = await Promise.all(names.map((name) => orDamage(chain.readUsersRecord(name))));
  return records.filter(isDamage).filter((error) => !(error instanceof MissingError));
}

/**
 * Reads the retention records, and returns an error for each damaged one. Its full backup is still restorable, without
 * the setting.
 */
async function verifyRetentionRecords({ chain, backups }: ChainEntry, options: SurveyOptions): Promise<BackupError[]> {
  const read = backups.filter((backup) => readsPartsOf(backup, options));
  const policies = await Promise.all(read.map(({ backup }) => orDamage(chain.readRetention(backup))));
  return policies.filter(isDamage);
}

function readsPartsOf({ firstSegment }: Manifest, { readsParts, readsFromSegment }: SurveyOptions): boolean {
  return readsParts && firstSegment >= readsFromSegment;
}

/** Reads the planned segments into `scan`. Returns the number of segments that were requested. */
async function scanSteps(entry: ChainEntry, steps: Step[], scan: Scan, options: SurveyOptions): Promise<number> {
  let [requested, unreadableInRow, resumesAt] = [0, 0, 0];
  let hasFailed = false;
  const read = async (step: Step) => ({ step, found: await readStep(entry, step, { isOptional: () => hasFailed }) });
  const wanted = steps.values().filter(({ last }) => last >= resumesAt);
  for await (const { step, found } of readAhead(wanted, read, ({ found }) =>
    isDamage(found) ? 0 : sizeOfSegment(found),
  )) {
    if (step.last < resumesAt) continue;
    options.onObject();
    if (step.exists) requested += 1;
    if (isDamage(found)) scan.addDamage(found, step.last);
    else scan.addSegment(found);
    hasFailed ||= isUnreadable(found);
    unreadableInRow = isUnreadable(found) ? unreadableInRow + 1 : 0;
    if (unreadableInRow < UNREADABLE_IN_ROW_MAX) continue;
    unreadableInRow = 0;
    resumesAt = scan.skipToNextBackup(step.last + 1);
  }
  return requested;
}

/**
 * Plans which segments to read, and which are missing. The segment before a missing one is always read, because it
 * shows where the gap starts.
 */
function planSteps(existing: readonly number[], first: number, lastSegment: number, readsFrom: number): Step[] {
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

async function readStep({ chain }: ChainEntry, step: Step, options: ReadOptions): Promise<Segment | BackupError> {
  const { first, last, exists } = step;
  if (exists) return await orDamage(chain.readSegment(first, options));
  const error = chain.folder.missing(chain.folder.segmentPath(first));
  return first === last ? error : new BackupError(error.code, `${error.message}, and so is each segment up to ${last}`);
}

/** Accumulates gaps, statistics and damage from a chain's segments, which come in order but may be a subset. */
class Scan {
  readonly gaps: Gap[] = [];
  readonly minutes = new Map<number, Minute>();
  readonly problems: BackupError[] = [];
  readonly #entry: ChainEntry;
  readonly #backups: readonly Manifest[];
  #timeline: Timeline;
  #nextSegment: number;
  /** The open gap after a damaged segment, and the full backup that ends it. */
  #damage: { readonly gap: Gap; readonly until: Manifest | undefined } | null = null;
  /** The open `lag` gap, or null. It ends at the first restore point at or after `untilMs`. */
  #lag: { readonly gap: Gap; readonly untilMs: number } | null = null;
  /** Counts of changes and deletions in the revision that is not complete yet. */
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

  addDamage(error: BackupError, lastDamaged: number): void {
    this.problems.push(error);
    const gap = this.#damage?.gap ?? this.#openGap('damage', this.#timeline.moment);
    const until = this.#backups.find(({ firstSegment }) => firstSegment > lastDamaged);
    gap.to = until === undefined ? null : momentOfBackup(this.#entry, until);
    if (this.#lag !== null) this.#lag.gap.to = gap.to;
    this.#damage = { gap, until };
    this.#lag = null;
  }

  /**
   * After damage, skips to the next full backup. Reports the skipped segments as not read, and returns the number of
   * the segment at which to resume.
   */
  skipToNextBackup(from: number): number {
    const { chain, lastSegment } = this.#entry;
    const next = this.#damage?.until?.firstSegment ?? lastSegment + 1;
    const skipped = `${chain.folder.describe(chain.folder.segmentPath(from))} and each segment up to ${next - 1}`;
    if (from < next)
      this.problems.push(new UnreadableError(`${skipped} were not read, because those before them are unreadable`));
    return next;
  }

  /** Ends the scan, and returns the last restore point. */
  finish(): Moment {
    try {
      if (this.#damage === null) this.#timeline.requireEnd();
    } catch (error) {
      if (!isDamage(error)) throw error;
      this.addDamage(error, this.#nextSegment);
    }
    // A newer full backup is a restore point by itself, without any segment.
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
