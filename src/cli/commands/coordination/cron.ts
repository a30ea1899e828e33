import { quotedCommand } from '../../../runtimes/host/shell/words.ts';
import { CronError } from '../../../store/client/kv/errors.ts';
import { toDate } from '../../../store/client/kv/options/date-option.ts';
import type { CronStatus } from '../../../store/recipes/cron/cron-admin.ts';
import { describeSkipped } from '../../../store/recipes/cron/skipped-runs.ts';
import type { Command } from '../../command.ts';
import { EXIT } from '../../command.ts';
import { DATA_FLAGS, withNamespace } from '../../flags/store-access.ts';
import { printResult } from '../../output/json.ts';
import { printListing } from '../../output/listing.ts';
import { SuggestedCommands } from '../../output/suggestions.ts';

const ERROR_LENGTH_SHOWN = 60;

const list: Command = {
  name: 'cron list',
  summary: 'List the crons, with their next run and last outcome',
  arguments: [],
  flags: { prefix: { value: 'TEXT', help: 'List only crons whose name starts with TEXT' }, ...DATA_FLAGS },
  notes: `
Programs create crons with store.cron(). INSTANCES is the number of live processes that run the cron. Times
are in UTC. If a cron has skipped due times, because they were missed or passed during a run, the column
SKIPPED shows the latest of them. With --json, prints one line per cron, with up to ten such ranges.
OUTCOME says 'may be hung' while a run has outlasted three due times: no other run starts until it ends.
It says 'retry at' while a run that has failed waits for its next attempt.
A long error is shortened, except with --json.

Example:

  $0 cron list
`,
  async run(given, terminal) {
    const crons = await withNamespace(given, terminal, (store) => store.crons({ prefix: given.text('prefix') ?? '' }));
    const header = ['NAME', 'PATTERN', 'TIME ZONE', 'INSTANCES', 'NEXT RUN', 'LAST RUN', 'OUTCOME'];
    const hasSkipped = crons.some(({ skipped }) => skipped !== undefined);
    await printListing(given, terminal, crons, {
      header: hasSkipped ? [...header, 'SKIPPED'] : header,
      toRow: (status) => (hasSkipped ? [...toRow(status), formatSkipped(status)] : toRow(status)),
      whenEmpty: 'no crons',
    });
    return EXIT.ok;
  },
};

const trigger: Command = {
  name: 'cron trigger',
  summary: 'Run a cron once, now',
  arguments: ['NAME'],
  flags: {
    at: { value: 'DATE', help: 'The time that the run stands for, such as 2027-03-01T03:00:00Z (default: now)' },
    ...DATA_FLAGS,
  },
  notes: `
One instance starts the run at once, or when the current run has ended. The schedule does not change. The
command does not wait for the run: 'cron list' shows its outcome. Exits with 4 if there is no such cron, and
with 1 if no live process runs it.

--at sets only the run's time, run.at, for example to repeat a run that has failed. It takes a time with its
zone, or a day, which starts at midnight in UTC.

Examples:

  $0 cron trigger cleanup
  $0 cron trigger invoices --at 2027-03-01T03:00:00Z
`,
  async run(given, terminal) {
    const typed = given.text('at');
    const at = typed === undefined ? undefined : toDate(typed, '--at');
    await withNamespace(given, terminal, (store) => store.triggerCron(given.at(0), { at }));
    return printResult(given, terminal, { triggered: true }, 'triggered\n');
  },
};

const remove: Command = {
  name: 'cron remove',
  summary: 'Delete a cron that no process runs any more',
  arguments: ['NAME'],
  flags: DATA_FLAGS,
  notes: `
Deletes the cron's schedule and last outcome. Exits with 4 if there is no such cron, and with 1 if a live
process runs it.

Example:

  $0 cron remove cleanup
`,
  async run(given, terminal) {
    const name = given.at(0);
    if (!(await withNamespace(given, terminal, (store) => store.removeCron(name)))) {
      const listing = quotedCommand(new SuggestedCommands(given).inNamespace('cron list'));
      throw new CronError('cronNotFound', `there is no cron "${name}": see ${listing}`);
    }
    return printResult(given, terminal, { removed: true }, 'removed\n');
  },
};

export const cron: readonly Command[] = [list, trigger, remove];

function toRow(status: CronStatus): (string | number)[] {
  const { name, pattern, timeZone, instances, nextRun, lastRun, retryAt, isRunning, overrunningSince } = status;
  const ended = lastRun?.error == null ? (lastRun?.outcome ?? '-') : `${lastRun.outcome}: ${shorten(lastRun.error)}`;
  const running =
    overrunningSince === undefined ? 'running now' : `may be hung: running since ${formatTime(overrunningSince)}`;
  const notes = [...(isRunning ? [running] : []), ...(retryAt ? [`retry at ${formatTime(retryAt)}`] : [])];
  const outcome = notes.length === 0 ? ended : `${ended} (${notes.join(', ')})`;
  return [name, pattern ?? '-', timeZone ?? '-', instances, formatTime(nextRun), formatTime(lastRun?.at), outcome];
}

function shorten(error: string): string {
  const characters = [...error];
  return characters.length > ERROR_LENGTH_SHOWN ? `${characters.slice(0, ERROR_LENGTH_SHOWN).join('')}…` : error;
}

function formatSkipped({ skipped: [latest] = [] }: CronStatus): string {
  if (latest === undefined) return '-';
  const until = latest.count === 1 ? '' : ` to ${formatTime(latest.to)}`;
  return `${describeSkipped(latest)}: ${formatTime(latest.from)}${until}`;
}

function formatTime(time: Date | null | undefined): string {
  return time?.toISOString().replace(/\.\d+/, '') ?? '-';
}
