/** Describes what a continuous backup can restore. */
import { formatDuration, SECOND_MS } from '../../kernel/duration.ts';
import { printable } from '../../kernel/text/printable.ts';
import type { ChainStart } from '../../store/backup/continuous/format.ts';
import type { BackupError } from '../../store/backup/error.ts';
import type { ChainEntry } from '../../store/backup/restore/continuous/catalog.ts';
import { describeMoment, formatTime, type Moment } from '../../store/backup/restore/continuous/moment.ts';
import type { ChainSurvey, Coverage, Gap, Minute } from '../../store/backup/restore/continuous/survey.ts';
import type { DestinationSurvey } from '../../store/backup/restore/continuous/survey-destination.ts';
import { columns, pluralize } from './columns.ts';

interface ReportOptions {
  /** Maximum number of minutes listed per backup chain. The latest are shown. */
  readonly minutesMax: number;
  readonly suggestsSince: boolean;
}

const CAUSES: Readonly<Record<ChainStart['cause'], string>> = {
  first: 'the first in this destination',
  gap: 'started because the previous chain could not be continued',
  fork: 'started because a copy of the store continued the previous chain',
  takeover: 'started by a takeover',
};

const GAP_CAUSES: Readonly<Record<Gap['cause'], string>> = {
  lag: 'the uploader was down or far behind, so only revisions can be restored, and no times',
  damage: 'a segment is missing or damaged',
  nextChain: 'no chain has this time',
};

/** Maximum number of problems printed per backup chain. `--json` includes all. */
const PROBLEMS_SHOWN = 20;

export function momentToJson({ chain, revision, timeMs }: Moment): Record<string, unknown> {
  return { chain, revision, time: timeMs === null ? null : formatTime(timeMs) };
}

/** Formats the age of a restore point. Up to a second in the future is treated as clock skew, and shown as zero. */
export function describeAge(ageMs: number): string {
  return ageMs < -SECOND_MS
    ? `${formatDuration(-ageMs, 0)} in the future`
    : `${formatDuration(Math.max(0, ageMs), 0)} old`;
}

export function ageOf({ timeMs }: Pick<Moment, 'timeMs'>): number | null {
  return timeMs === null ? null : Date.now() - timeMs;
}

export function problemsOf({ catalog, chains }: DestinationSurvey): BackupError[] {
  return [...catalog.unreadable.map(({ error }) => error), ...chains.flatMap(({ problems }) => problems)];
}

export function surveyToJson(survey: DestinationSurvey): Record<string, unknown> {
  const problems = problemsOf(survey).map(({ message }) => message);
  return { destination: survey.catalog.name, chains: survey.chains.map(chainToJson), problems };
}

/** Sums the numbers of objects read and listed over all backup chains. */
export function coverageOf({ chains }: DestinationSurvey): Coverage {
  const sum = (field: keyof Coverage): number => chains.reduce((total, { coverage }) => total + coverage[field], 0);
  return {
    fullBackupsRead: sum('fullBackupsRead'),
    fullBackupsListed: sum('fullBackupsListed'),
    segmentsRead: sum('segmentsRead'),
    segmentsListed: sum('segmentsListed'),
  };
}

export function describeCoverage(coverage: Coverage, sinceMs: number): string {
  const objects = (fullBackups: number, segments: number): string =>
    `${pluralize(fullBackups, 'full backup')} and ${pluralize(segments, 'segment')}`;
  const read = objects(coverage.fullBackupsRead, coverage.segmentsRead);
  const listed = objects(coverage.fullBackupsListed, coverage.segmentsListed);
  return (
    `Read: ${read}, for the time since ${formatTime(sinceMs)} and for the latest moment, and every start and manifest\n` +
    `Only listed, which finds missing objects but no damage: ${listed}\n`
  );
}

function chainToJson({ entry, backups, range, gaps, minutes, isWhole }: ChainSurvey): Record<string, unknown> {
  const { storeId, cause, startedAtMs } = entry.chain.start;
  return {
    chain: entry.number,
    ...(entry.lostStart === null
      ? { store: storeId, cause, startedAt: formatTime(startedAtMs) }
      : { store: null, cause: null, startedAt: null }),
    from: range && momentToJson(range.from),
    to: range && momentToJson(range.to),
    ageMs: range && ageOf(range.to),
    fullBackups: backups.map(({ revision, takenAtMs, keys, bytes }) => ({
      revision,
      time: formatTime(takenAtMs),
      keys,
      bytes,
    })),
    gaps: gaps.map(({ cause, from, to }) => ({ cause, from: momentToJson(from), to: to && momentToJson(to) })),
    minutes: minutes.map(({ startMs, ...counts }) => ({ minute: formatTime(startMs), ...counts })),
    isWhole,
  };
}

export function describeSurvey({ catalog, chains }: DestinationSurvey, options: ReportOptions): string {
  const sections = [
    ...catalog.unreadable.map(({ number, error }) => ({
      number,
      text: `Chain ${number}\n  Problem: ${printable(error.message)}\n`,
    })),
    ...chains.map((chain) => ({ number: chain.entry.number, text: describeChain(chain, options) })),
  ];
  const texts = sections.sort((a, b) => a.number - b.number).map(({ text }) => text);
  if (options.suggestsSince && chains.some(({ isWhole, minutes }) => !isWhole || minutes.length > options.minutesMax))
    texts.push('For earlier minutes, and earlier times when the uploader was down, add --since, as in --since 24h\n');
  return texts.join('\n');
}

function describeChain(
  { entry, backups, range, gaps, minutes, problems }: ChainSurvey,
  options: ReportOptions,
): string {
  const { storeId, cause } = entry.chain.start;
  const hidden = problems.length - PROBLEMS_SHOWN;
  const lines = [
    ...(range === null
      ? ['Nothing to restore: it has no complete full backup']
      : [
          `From: ${describeMoment(range.from)}`,
          `To:   ${describeMoment(range.to)}, ${describeEndAge(entry, range.to)}`,
          `${pluralize(backups.length, 'full backup')}, the latest with ${pluralize(backups.at(-1)?.keys ?? 0, 'key')}`,
        ]),
    ...gaps.map(describeGap),
    ...problems.slice(0, PROBLEMS_SHOWN).map(({ message }) => `Problem: ${message}`),
    ...(hidden > 0 ? [`and ${pluralize(hidden, 'more problem')}`] : []),
  ];
  const origin = entry.lostStart === null ? `store ${printable(storeId)}, ${CAUSES[cause]}` : 'an unknown store';
  const heading = `Chain ${entry.number} of ${origin}\n`;
  const shown = minutes.slice(Math.max(0, minutes.length - options.minutesMax));
  return heading + lines.map((line) => `  ${printable(line)}\n`).join('') + describeMinutes(shown);
}

/** Describes the age of a chain's last restore point, which has no timestamp if the uploader was far behind. */
function describeEndAge({ tail }: ChainEntry, end: Moment): string {
  const ageMs = ageOf(end);
  if (ageMs !== null) return describeAge(ageMs);
  return tail === null ? 'of unknown age' : `at least ${describeAge(Date.now() - tail.writtenAtMs)}`;
}

function describeGap({ cause, from, to }: Gap): string {
  const span =
    to === null ? `after ${describeMoment(from)}` : `between ${describeMoment(from)} and ${describeMoment(to)}`;
  return `Gap ${span}: ${GAP_CAUSES[cause]}`;
}

function describeMinutes(minutes: readonly Minute[]): string {
  if (minutes.length === 0) return '';
  const rows = minutes.map(({ startMs, changes, deletions, revisionBefore }) => {
    const minute = formatTime(startMs).slice(0, 'YYYY-MM-DDThh:mm'.length).replace('T', ' ');
    return [`  ${minute}`, changes, deletions, revisionBefore];
  });
  return `\n${columns([['  MINUTE (UTC)', 'CHANGES', 'DELETIONS', 'REVISION BEFORE'], ...rows])}`;
}
