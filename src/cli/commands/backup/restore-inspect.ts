/** `restore --list` and `restore --check` for a continuous backup. */
import { counted } from '../../../kernel/text/counted.ts';
import { newestChain } from '../../../store/admin/restore/continuous/choose-chain.ts';
import {
  type DestinationSurvey,
  type Scope,
  surveyDestination,
} from '../../../store/admin/restore/continuous/survey-destination.ts';
import { BackupError } from '../../../store/server/maintenance/backup-file.ts';
import type { Arguments } from '../../arguments.ts';
import { EXIT } from '../../command.ts';
import { describeSurvey, problemsOf, surveyToJson } from '../../output/backup-report.ts';
import { printResult } from '../../output/json.ts';
import { ProgressLine } from '../../output/progress-line.ts';
import type { Terminal } from '../../terminal.ts';
import { parseSince } from '../../values/moment.ts';
import { parseChain, withDestination } from './restore-destination.ts';

/** For each chain, without `--since`. */
const MINUTES_SHOWN = 60;
const REPAIR =
  'If the latest moment cannot be restored, move any damaged object out of the destination and restart the uploader, ' +
  'which then takes a full backup';
/** No store continues a chain without its start, or starts another after it. */
const TAKE_OVER =
  "If the newest chain has lost its start, its store can back up again only after 'coterie backup' with --take-over. " +
  'If an older chain has lost its start, delete its folder and those before it, once you no longer need them';

export async function inspectDestination(given: Arguments, terminal: Terminal): Promise<number> {
  const scope = parseScope(given);
  const survey = await readSurvey(given, terminal, scope);
  const minutesMax = { everything: 0, recent: MINUTES_SHOWN, since: Number.POSITIVE_INFINITY }[scope.type];
  const report = describeSurvey(survey, { minutesMax, suggestsSince: scope.type === 'recent' });
  if (given.has('list')) return await printResult(given, terminal, surveyToJson(survey), report);
  const failure = findFailure(survey);
  const verdict = failure === null ? `\n${survey.catalog.name} is intact\n` : '';
  await printResult(given, terminal, { ...surveyToJson(survey), isIntact: failure === null }, report + verdict);
  if (failure !== null) throw failure;
  return EXIT.ok;
}

function parseScope(given: Arguments): Scope {
  if (given.has('check')) return { type: 'everything' };
  const since = given.text('since');
  return since === undefined ? { type: 'recent' } : { type: 'since', timeMs: parseSince(since, Date.now()) };
}

async function readSurvey(given: Arguments, terminal: Terminal, scope: Scope): Promise<DestinationSurvey> {
  const chain = parseChain(given);
  using progress = new ProgressLine(terminal, given.has('json'));
  let objects = 0;
  const onObject = (): void => {
    objects += 1;
    progress.update(() => `reading: ${counted(objects, 'object')}`);
  };
  return await withDestination(given, terminal, (destination, signal) =>
    surveyDestination(destination, { scope, chain, signal, onObject }),
  );
}

function findFailure(survey: DestinationSurvey): BackupError | null {
  const [first, ...others] = problemsOf(survey);
  if (first !== undefined) {
    const found = others.length === 0 ? first : `${first}, and ${others.length} more`;
    const lacksStart = survey.catalog.unreadable.length > 0 || survey.chains[0]?.entry.lostStart;
    return new BackupError('backupDamaged', `${found}. ${lacksStart ? TAKE_OVER : REPAIR}`);
  }
  const { catalog } = survey;
  const newest = newestChain(catalog);
  if (newest === undefined || catalog.chains.every(({ backups }) => backups.length === 0))
    return new BackupError('backupUnusable', `${catalog.name} has no complete full backup, so nothing can be restored`);
  if (newest.backups.length > 0) return null;
  const why = `chain ${newest.number}, the newest, has no complete full backup`;
  return new BackupError(
    'backupUnusable',
    `the latest moment cannot be restored: ${why}. Check that its uploader runs`,
  );
}
