/** `restore --list` and `restore --check` for a continuous backup. */
import { assert } from '../../../kernel/assert.ts';
import { DAY_MS, formatDuration } from '../../../kernel/duration.ts';
import { pluralize } from '../../../kernel/text/pluralize.ts';
import { newestChain } from '../../../store/admin/restore/continuous/choose-chain.ts';
import { formatTime } from '../../../store/admin/restore/continuous/moment.ts';
import { retryReads } from '../../../store/admin/restore/continuous/retry-reads.ts';
import {
  type DestinationSurvey,
  type Scope,
  surveyDestination,
} from '../../../store/admin/restore/continuous/survey-destination.ts';
import { isUnreadable } from '../../../store/admin/restore/continuous/unreadable.ts';
import { BackupError } from '../../../store/server/maintenance/backup-file.ts';
import type { Arguments } from '../../arguments.ts';
import { EXIT } from '../../command.ts';
import { coverageOf, describeCoverage, describeSurvey, problemsOf, surveyToJson } from '../../output/backup-report.ts';
import { printResult } from '../../output/json.ts';
import { ProgressLine } from '../../output/progress-line.ts';
import type { Terminal } from '../../terminal.ts';
import { parseSince } from '../../values/moment.ts';
import { parseChain, withDestination } from './restore-destination.ts';

/** For each chain, without `--since`. */
const MINUTES_SHOWN = 60;
const NO_MINUTES = { minutesMax: 0, suggestsSince: false };
const REPAIR =
  'If the latest moment cannot be restored, move any damaged object out of the destination and restart the uploader, ' +
  'which then takes a full backup';
/** No store continues a chain without its start, or starts another after it. */
const TAKE_OVER =
  "If the newest chain has lost its start, its store can back up again only after 'coterie backup' with --take-over. " +
  'If an older chain has lost its start, delete its folder and those before it, once you no longer need them';
const UNREADABLE =
  'Leave an unreadable object where it is, because it may only be archived: check its storage class, its encryption ' +
  'key and its permissions. If the latest moment needs it and it stays unreadable, back up to a new destination';
/** Full backups are taken daily. */
const FULL_BACKUP_AGE_DAYS_MAX = 3;
const NO_FULL_BACKUPS =
  "Either large uploads are refused, as behind nginx's default client_max_body_size: read the uploader's warnings. " +
  'Or the store runs in scripts that end without close(), which alone waits for a full backup';

export async function inspectDestination(given: Arguments, terminal: Terminal): Promise<number> {
  const since = given.text('since');
  const sinceMs = since === undefined ? null : parseSince(since, Date.now());
  if (given.has('list')) return await list(given, terminal, sinceMs);
  return sinceMs === null ? await checkEverything(given, terminal) : await checkSince(given, terminal, sinceMs);
}

async function list(given: Arguments, terminal: Terminal, sinceMs: number | null): Promise<number> {
  const isRecent = sinceMs === null;
  const survey = await readSurvey(given, terminal, isRecent ? { type: 'recent' } : { type: 'since', timeMs: sinceMs });
  const minutesMax = isRecent ? MINUTES_SHOWN : Number.POSITIVE_INFINITY;
  const report = describeSurvey(survey, { minutesMax, suggestsSince: isRecent });
  return await printResult(given, terminal, surveyToJson(survey), report);
}

async function checkEverything(given: Arguments, terminal: Terminal): Promise<number> {
  const survey = await readSurvey(given, terminal, { type: 'everything' });
  const failure = findDamage(survey) ?? findNoFullBackup(survey, '');
  const verdict = failure === null ? `\n${survey.catalog.name} is intact\n` : '';
  const report = describeSurvey(survey, NO_MINUTES) + verdict;
  await printResult(given, terminal, { ...surveyToJson(survey), isIntact: failure === null }, report);
  if (failure !== null) throw failure;
  return EXIT.ok;
}

/** It has not read everything, so neither its text nor its JSON calls the backup intact. */
async function checkSince(given: Arguments, terminal: Terminal, sinceMs: number): Promise<number> {
  const survey = await readSurvey(given, terminal, { type: 'checkSince', timeMs: sinceMs });
  const failure = findDamage(survey) ?? findNoFullBackup(survey, `. ${NO_FULL_BACKUPS}`) ?? findOldFullBackup(survey);
  const coverage = coverageOf(survey);
  const verdict = failure === null ? `No problem found in what was checked of ${survey.catalog.name}\n` : '';
  const report = `${describeSurvey(survey, NO_MINUTES)}\n${describeCoverage(coverage, sinceMs)}${verdict}`;
  const json = { ...surveyToJson(survey), since: formatTime(sinceMs), checked: coverage, hasPassed: failure === null };
  await printResult(given, terminal, json, report);
  if (failure !== null) throw failure;
  return EXIT.ok;
}

async function readSurvey(given: Arguments, terminal: Terminal, scope: Scope): Promise<DestinationSurvey> {
  const chain = parseChain(given);
  using progress = new ProgressLine(terminal, given.has('json'));
  let objects = 0;
  const onObject = (): void => {
    objects += 1;
    progress.update(() => `reading: ${pluralize(objects, 'object')}`);
  };
  return await withDestination(given, terminal, (destination, signal) =>
    surveyDestination(retryReads(destination), { scope, chain, signal, onObject }),
  );
}

function findDamage(survey: DestinationSurvey): BackupError | null {
  const problems = problemsOf(survey);
  const [first] = problems;
  if (first === undefined) return null;
  const found = problems.length === 1 ? first.message : `${first.message}, and ${problems.length - 1} more`;
  const lacksStart = survey.catalog.unreadable.length > 0 || survey.chains[0]?.entry.lostStart;
  const remedy = lacksStart ? TAKE_OVER : REPAIR;
  return new BackupError('backupDamaged', `${found}. ${problems.some(isUnreadable) ? UNREADABLE : remedy}`);
}

function findNoFullBackup({ catalog }: DestinationSurvey, causes: string): BackupError | null {
  const refuse = (message: string): BackupError => new BackupError('backupUnusable', message + causes);
  const newest = newestChain(catalog);
  if (newest === undefined || catalog.chains.every(({ backups }) => backups.length === 0))
    return refuse(`${catalog.name} has no complete full backup, so nothing can be restored`);
  if (newest.backups.length > 0) return null;
  const why = `chain ${newest.number}, the newest, has no complete full backup`;
  return refuse(`the latest moment cannot be restored: ${why}. Check that its uploader runs`);
}

/** Both times are of the uploader's clock, so a store that has been closed since does not fail. */
function findOldFullBackup({ catalog }: DestinationSurvey): BackupError | null {
  const newest = newestChain(catalog);
  const backup = newest?.backups.at(-1);
  assert(newest?.tail != null && backup !== undefined, 'a backup that has passed the other checks has a latest moment');
  const ageMs = newest.tail.position.completeAtMs - backup.takenAtMs;
  if (ageMs < FULL_BACKUP_AGE_DAYS_MAX * DAY_MS) return null;
  const found = `the newest full backup in ${catalog.name}, of ${formatTime(backup.takenAtMs)}, is ${formatDuration(ageMs, 0)} older than the latest moment`;
  const effect = 'A restore takes longer with each day, and has the users and roles of that time';
  return new BackupError('backupUnusable', `${found}, although one is due daily. ${effect}. ${NO_FULL_BACKUPS}`);
}
