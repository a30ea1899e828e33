import { printable } from '../../../kernel/printable.ts';
import { PRIORITY_MAX } from '../../../store/client/recipes/queue/job-keys.ts';
import type { AddOptions, NewJob } from '../../../store/client/recipes/queue/new-jobs.ts';
import type { Queue } from '../../../store/client/recipes/queue/queue.ts';
import type { Arguments } from '../../arguments.ts';
import { type Command, EXIT, UsageError } from '../../command.ts';
import { TIMEOUT, withQueue } from '../../flags/queue-access.ts';
import { ENDPOINT_FLAGS } from '../../flags/store-access.ts';
import { parseJobValue } from '../../input/job-value.ts';
import { printResult } from '../../output/json.ts';
import { reportOutages } from '../../output/outages.ts';
import type { Terminal } from '../../terminal.ts';
import { SECOND_MS } from '../../values/duration.ts';

const JOB_FIELDS: readonly string[] = ['value', 'id', 'delayMs', 'priority', 'timeoutMs'];

export const add: Command = {
  name: 'queue add',
  summary: 'Add a job to a queue, or many from stdin',
  arguments: ['QUEUE', 'VALUE'],
  flags: {
    id: { value: 'ID', help: 'Job ID; nothing is added if a job with this ID exists or existed in the last hour' },
    delay: { value: 'TIME', help: 'Delay the job by this time, such as 90s or 1h30m' },
    priority: { value: 'N', help: 'Jobs with a higher priority start first; may be negative (default: 0)' },
    timeout: { value: 'TIME', help: 'Fail an attempt that takes longer than this' },
    wait: { help: 'Wait until the job has ended, and print its result instead of its ID' },
    'with-options': { help: `Each line of stdin is an object with the fields ${JOB_FIELDS.join(', ')}` },
    ...ENDPOINT_FLAGS,
  },
  notes: `
VALUE is JSON, so a string needs its own double quotes. If VALUE is -, adds one job for each line of stdin.
Prints the ID of each job. With --wait, prints each result as JSON, and exits with 1 at the first job that
failed or was cancelled.

Example:

  $0 queue add mail '{"to":"ada"}'
`,
  async run(given, terminal) {
    const jobs = await parseJobs(given, terminal);
    await withQueue(given, terminal, async (queue, store) => {
      const ids = await queue.addMany(jobs);
      using _ = reportOutages(store, given, terminal);
      for (const id of ids) {
        if (given.has('wait')) await printJobResult(given, terminal, queue, id);
        else await printResult(given, terminal, { id }, `${printable(id)}\n`);
      }
    });
    return EXIT.ok;
  },
};

export const result: Command = {
  name: 'queue result',
  summary: 'Wait until a job has ended, and print its result',
  arguments: ['QUEUE', 'ID'],
  flags: ENDPOINT_FLAGS,
  notes: `
Prints the result as JSON, or null if the job completed without one. Exits with 1 if the job failed or was
cancelled, and with 4 if the queue has no record of it. While the store is unavailable, it says so on stderr
and keeps waiting.

Example:

  $0 queue result mail welcome-ada
`,
  run: (given, terminal) =>
    withQueue(given, terminal, async (queue, store) => {
      using _ = reportOutages(store, given, terminal);
      return await printJobResult(given, terminal, queue, given.at(1));
    }),
};

async function printJobResult(
  given: Arguments,
  terminal: Terminal,
  queue: Queue<unknown>,
  id: string,
): Promise<number> {
  const result = (await queue.result(id)) ?? null;
  return printResult(given, terminal, { id, result }, `${printable(JSON.stringify(result))}\n`);
}

async function parseJobs(given: Arguments, terminal: Terminal): Promise<NewJob<unknown>[]> {
  const options = parseAddOptions(given);
  if (given.at(1) !== '-') {
    if (given.has('with-options')) throw new UsageError('--with-options describes stdin, so VALUE must be -');
    return [{ ...options, value: parseJobValue(given.at(1), 'VALUE') }];
  }
  if (given.has('id')) throw new UsageError('--id names one job: use --with-options to give each line of stdin an id');
  return (await terminal.input()).split('\n').flatMap((line, index) => {
    if (line.trim() === '') return [];
    const what = `line ${index + 1} of stdin`;
    const value = parseJobValue(line, what);
    return [{ ...options, ...(given.has('with-options') ? asJob(value, what) : { value }) }];
  });
}

/** The library validates the values of the fields. */
function asJob(line: unknown, what: string): NewJob<unknown> {
  if (typeof line !== 'object' || line === null || !('value' in line)) {
    throw new UsageError(`with --with-options, ${what} must be an object such as {"value":"hello","priority":5}`);
  }
  const unknown = Object.keys(line).find((field) => !JOB_FIELDS.includes(field));
  if (unknown === undefined) return line;
  throw new UsageError(`${what} has the unknown field "${unknown}": the fields are ${JOB_FIELDS.join(', ')}`);
}

function parseAddOptions(given: Arguments): AddOptions {
  const id = given.text('id');
  const priority = given.text('priority');
  const timeoutMs = given.duration('timeout', TIMEOUT);
  if (priority !== undefined && !(/^-?\d+$/.test(priority) && Math.abs(Number(priority)) <= PRIORITY_MAX)) {
    throw new UsageError(`--priority must be an integer from -${PRIORITY_MAX} to ${PRIORITY_MAX}: got '${priority}'`);
  }
  return {
    delayMs: given.duration('delay', { bareMs: SECOND_MS, minMs: 0, maxMs: 3_000_000_000 * SECOND_MS }) ?? 0,
    ...(id !== undefined && { id }),
    ...(priority !== undefined && { priority: Number(priority) }),
    ...(timeoutMs !== undefined && { timeoutMs }),
  };
}
