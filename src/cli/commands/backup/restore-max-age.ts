/** `restore --max-age`: a quick check that a continuous backup has not stopped. */
import { ANY_DURATION, formatDuration } from '../../../kernel/duration.ts';
import { printable } from '../../../kernel/text/printable.ts';
import { BackupError } from '../../../store/backup/error.ts';
import { findLatestMoment } from '../../../store/backup/restore/continuous/latest-moment.ts';
import { describeMoment } from '../../../store/backup/restore/continuous/moment.ts';
import type { Arguments } from '../../arguments.ts';
import { EXIT } from '../../command.ts';
import { describeAge, momentToJson } from '../../output/backup-report.ts';
import { printResult, printWarning } from '../../output/json.ts';
import type { Terminal } from '../../terminal.ts';
import { parseDuration } from '../../values/duration.ts';
import { parseChain, withDestination } from './restore-destination.ts';

/** Long enough to download the largest backup segment at 2 Mbit/s. */
const REQUEST_TIMEOUT_MS = 30_000;
const STOPPED =
  "The backup has stopped or is behind, or the store is closed: read the store's warnings, or the log of " +
  "'coterie backup --follow'. An idle store confirms its backup once a minute";
const CLOCK_AHEAD =
  "The uploader's clock is ahead, or this machine's is behind, which would hide a backup that has stopped";

export async function checkMaxAge(given: Arguments, terminal: Terminal): Promise<number> {
  const maxAgeMs = parseDuration(given.text('max-age') ?? '', '--max-age', ANY_DURATION);
  const chain = parseChain(given);
  const { name, moment, warnings } = await withDestination(given, terminal, async (destination, signal) => ({
    name: destination.name,
    ...(await findLatestMoment(destination, { chain, signal, timeoutMs: REQUEST_TIMEOUT_MS })),
  }));
  for (const warning of warnings) printWarning(given, terminal, printable(warning));
  const ageMs = Date.now() - moment.timeMs;
  const isRecent = Math.abs(ageMs) <= maxAgeMs;
  const found = `the latest moment in ${name} is ${describeAge(ageMs)}: ${describeMoment(moment)}`;
  const json = { destination: name, latest: momentToJson(moment), ageMs, maxAgeMs, isRecent };
  await printResult(given, terminal, json, isRecent ? `${printable(found)}\n` : '');
  if (isRecent) return EXIT.ok;
  const limit = `--max-age allows ${formatDuration(maxAgeMs)}`;
  throw new BackupError('backupUnusable', `${found}, but ${limit}. ${ageMs > 0 ? STOPPED : CLOCK_AHEAD}`);
}
