import { errorMessage } from '../../../kernel/realms.ts';
import { printable } from '../../../kernel/text/printable.ts';
import { splitLines } from '../../../kernel/text/text-file.ts';
import { isTooLarge } from '../../../store/client/kv/transact/commit-if.ts';
import type { Namespace } from '../../../store/facade/store.ts';
import type { AddOptions, DebounceOption, NewJob } from '../../../store/recipes/queue/producer/new-jobs.ts';
import type { Queue } from '../../../store/recipes/queue/queue.ts';
import { PRIORITY_MAX } from '../../../store/recipes/queue/records/job-keys.ts';
import type { Arguments } from '../../arguments.ts';
import { type Command, EXIT, UsageError } from '../../command.ts';
import { parseDeadLetter, queueKeys, TIMEOUT, withQueue } from '../../flags/queue-access.ts';
import { DATA_FLAGS } from '../../flags/store-access.ts';
import { parseJobValue } from '../../input/job-value.ts';
import { printResult, printWarning } from '../../output/json.ts';
import { reportOutages } from '../../output/outages.ts';
import type { Terminal } from '../../terminal.ts';
import { parseDuration, SECOND_MS } from '../../values/duration.ts';

const JOB_FIELDS: readonly string[] = [
  'value',
  'id',
  'delayMs',
  'priority',
  'attempts',
  'timeoutMs',
  'group',
  'debounceKey',
];

export const add: Command = {
  name: 'queue add',
  summary: 'Add a job to a queue, or many from stdin',
  arguments: ['QUEUE', 'VALUE'],
  flags: {
    id: { value: 'ID', help: 'Job ID; nothing is added if a job with this ID exists or existed in the last hour' },
    delay: { value: 'TIME', help: 'Delay the job by this time, such as 90s or 1h30m' },
    priority: { value: 'N', help: 'Jobs with a higher priority start first; may be negative (default: 0)' },
    attempts: { value: 'N', help: "Mark the job as failed after N failed attempts (default: the worker's)" },
    timeout: { value: 'TIME', help: 'Fail an attempt that takes longer than this' },
    group: { value: 'NAME', help: 'Run the jobs of this group one at a time, in the order in which they were added' },
    'debounce-key': {
      value: 'KEY',
      help: 'Replace the value of a waiting or delayed job with this key, if there is one',
    },
    'dead-letter': { value: 'QUEUE', help: "If the job fails for good, add the job's value to this other queue" },
    wait: { help: 'Wait until the job has ended, and print its result instead of its ID' },
    'with-options': { help: `Each line of stdin is an object with the fields ${JOB_FIELDS.join(', ')}` },
    ...DATA_FLAGS,
  },
  notes: `
VALUE is JSON, so a string needs its own double quotes. If VALUE is -, adds one job for each line of stdin.
It checks all lines first, so it adds nothing until the input ends, and nothing if a line is invalid. For an
endless stream, run the command once for each batch.

Prints the ID of each job. With --wait, prints each result as JSON, and exits with 1 at the first job that
failed or was cancelled. A job whose ID is a duplicate is not added: its ID is still printed, with a warning
on stderr, and with --json it has "isDuplicate": true.

Example:

  $0 queue add mail '{"to":"ada"}'
`,
  async run(given, terminal) {
    const jobs = await parseJobs(given, terminal);
    const addAll = async (queue: Queue<unknown>, store: Namespace): Promise<void> => {
      const duplicates: string[] = [];
      const ids = await queue
        .addMany([...jobs.values()], { onDuplicate: (id) => duplicates.push(id) })
        .catch((error) => {
          throw withPlace(error, [...jobs.keys()]);
        });
      for (const id of duplicates) {
        printWarning(
          given,
          terminal,
          `job '${printable(id)}' was not added: a job with this ID exists or completed recently`,
        );
      }
      const duplicateIndexes = lastIndexesOf(duplicates, ids);
      using _ = reportOutages(store, queueKeys(given), given, terminal);
      for (const [index, id] of ids.entries()) {
        const job = { id, ...(duplicateIndexes.has(index) && { isDuplicate: true }) };
        if (given.has('wait')) await printJobResult(given, terminal, queue, job);
        else await printResult(given, terminal, job, `${printable(id)}\n`);
      }
    };
    await withQueue(given, terminal, addAll, { ...parseDeadLetter(given), needsOwner: given.has('wait') });
    return EXIT.ok;
  },
};

export const result: Command = {
  name: 'queue result',
  summary: 'Wait until a job has ended, and print its result',
  arguments: ['QUEUE', 'ID'],
  flags: DATA_FLAGS,
  notes: `
Prints the result as JSON, or null if the job completed without one. Exits with 1 if the job failed or was
cancelled, and with 4 if the queue has no record of it. While the store is unavailable, it says so on stderr
and keeps waiting.

Example:

  $0 queue result mail welcome-ada
`,
  run(given, terminal) {
    const wait = async (queue: Queue<unknown>, store: Namespace): Promise<number> => {
      using _ = reportOutages(store, queueKeys(given), given, terminal);
      return await printJobResult(given, terminal, queue, { id: given.at(1) });
    };
    return withQueue(given, terminal, wait, { needsOwner: true });
  },
};

async function printJobResult(
  given: Arguments,
  terminal: Terminal,
  queue: Queue<unknown>,
  job: { readonly id: string },
): Promise<number> {
  const result = (await queue.result(job.id)) ?? null;
  return printResult(given, terminal, { ...job, result }, `${printable(JSON.stringify(result))}\n`);
}

/** Returns the positions of the duplicates. Of several jobs with one id, only the first can have been added. */
function lastIndexesOf(duplicates: readonly string[], ids: readonly string[]): Set<number> {
  const indexesById = Map.groupBy(ids.keys(), (index) => ids[index]);
  return new Set(duplicates.flatMap((id) => indexesById.get(id)?.pop() ?? []));
}

/**
 * Rewrites an error to name the job's input line. The library reports an array index, which differs because lines count
 * from 1 and may be blank.
 */
function withPlace(error: unknown, places: readonly string[]): unknown {
  if (!(error instanceof Error && 'jobIndex' in error)) return error;
  const outcome = isTooLarge(error) ? '. No job was added' : '';
  error.message = `${places[Number(error.jobIndex)]}: ${errorMessage(error.cause)}${outcome}`;
  return error;
}

/** Returns the jobs in input order, keyed by the label that error messages use for each. */
async function parseJobs(given: Arguments, terminal: Terminal): Promise<Map<string, NewJob<unknown>>> {
  const options = parseAddOptions(given);
  if (given.at(1) !== '-') {
    if (given.has('with-options')) throw new UsageError('--with-options describes stdin, so VALUE must be -');
    return new Map([['the job', { ...options, value: parseJobValue(given.at(1), 'VALUE') }]]);
  }
  if (given.has('id')) throw new UsageError('--id names one job: use --with-options to give each line of stdin an id');
  const jobs = new Map<string, NewJob<unknown>>();
  for (const [index, line] of splitLines(await terminal.input()).entries()) {
    if (line.trim() === '') continue;
    const what = `line ${index + 1} of stdin`;
    const value = parseJobValue(line, what);
    jobs.set(what, { ...options, ...(given.has('with-options') ? asJob(value, what) : { value }) });
  }
  return jobs;
}

/** Checks that a parsed line is an object with only known job fields. The library validates their values. */
function asJob(line: unknown, what: string): NewJob<unknown> {
  if (typeof line !== 'object' || line === null || !('value' in line)) {
    throw new UsageError(`with --with-options, ${what} must be an object such as {"value":"hello","priority":5}`);
  }
  const unknown = Object.keys(line).find((field) => !JOB_FIELDS.includes(field));
  if (unknown === undefined) return line;
  throw new UsageError(`${what} has the unknown field "${unknown}": the fields are ${JOB_FIELDS.join(', ')}`);
}

function parseAddOptions(given: Arguments): AddOptions & DebounceOption {
  const id = given.text('id');
  const group = given.text('group');
  const debounceKey = given.text('debounce-key');
  const priority = given.text('priority');
  const attempts = given.number('attempts', { min: 1, max: 1_000_000 });
  const timeoutMs = given.duration('timeout', TIMEOUT);
  if (priority !== undefined && !(/^-?\d+$/.test(priority) && Math.abs(Number(priority)) <= PRIORITY_MAX)) {
    throw new UsageError(`--priority must be an integer from -${PRIORITY_MAX} to ${PRIORITY_MAX}: got '${priority}'`);
  }
  if (group !== undefined && Number(priority ?? 0) !== 0) {
    throw new UsageError(
      '--priority cannot be combined with --group, whose jobs run in the order in which they were added',
    );
  }
  if (debounceKey !== undefined && (id ?? group) !== undefined)
    throw new UsageError(`--debounce-key cannot be combined with ${id === undefined ? '--group' : '--id'}`);
  return {
    delayMs: parseDelay(given.text('delay') ?? '0', '--delay'),
    ...(debounceKey !== undefined && { debounceKey }),
    ...(id !== undefined && { id }),
    ...(group !== undefined && { group }),
    ...(priority !== undefined && { priority: Number(priority) }),
    ...(attempts !== undefined && { attempts }),
    ...(timeoutMs !== undefined && { timeoutMs }),
  };
}

/** Parses a delay. A negative delay counts as 0, because a script may compute it from a time that has just passed. */
export function parseDelay(text: string, what: string): number {
  const unsigned = text.replace(/^-(?=[\d.])/, '');
  const delayMs = parseDuration(unsigned, what, { bareMs: SECOND_MS, minMs: 0, maxMs: 3_000_000_000 * SECOND_MS });
  return unsigned === text ? delayMs : 0;
}
