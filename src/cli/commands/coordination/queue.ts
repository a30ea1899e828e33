import { formatDuration } from '../../../kernel/duration.ts';
import { printable, printableLines } from '../../../kernel/text/printable.ts';
import type { QueueStatus } from '../../../store/api/calls/queue-stats.ts';
import { JobError } from '../../../store/client/kv/errors.ts';
import type { JobDetails, JobStatus } from '../../../store/recipes/queue/admin/job-status.ts';
import type { GroupOption, Queue } from '../../../store/recipes/queue/queue.ts';
import { JobState } from '../../../store/recipes/queue/records/job-keys.ts';
import type { Arguments } from '../../arguments.ts';
import { type Command, CommandFailure, EXIT, UsageError } from '../../command.ts';
import { withQueue } from '../../flags/queue-access.ts';
import { DATA_FLAGS, withNamespace } from '../../flags/store-access.ts';
import { columns } from '../../output/columns.ts';
import { printResult, toJsonLine } from '../../output/json.ts';
import { printListing } from '../../output/listing.ts';
import type { Terminal } from '../../terminal.ts';
import { add, parseDelay, result } from './queue-add.ts';
import { work } from './queue-work.ts';

const GROUP_FLAG = { group: { value: 'NAME', help: 'Only the jobs of this group' } };
const GROUP_FLAGS = { ...GROUP_FLAG, ...DATA_FLAGS };

const list: Command = {
  name: 'queue list',
  summary: 'List the queues, or the jobs in one queue',
  arguments: [],
  optional: 'QUEUE',
  flags: {
    state: { value: 'STATE', help: `List only jobs in this state: ${JobState.join(', ')}` },
    ...GROUP_FLAG,
    long: { help: "Also print each job's group, times, host and pid" },
    prefix: { value: 'TEXT', help: 'Without QUEUE, list only queues whose name starts with TEXT' },
    ...DATA_FLAGS,
  },
  output: 'stream',
  notes: `
Without QUEUE, prints one line per queue, with its number of jobs in each state. OLDEST WAITING is how long
the oldest waiting job has waited. OLDEST DUE is the same for all jobs that a free worker could start, and so
includes those that stay delayed or active only because no worker runs. PAUSED is yes, no, or groups if only
some groups are paused.

With QUEUE, prints one line per job: ID, state, number of attempts, value, and the last error, if any. With
--long, six fields precede the value: the group, when the job was added, and the start, end, host and pid of
its latest attempt. A missing field is -. --json always includes them, and the dueAt of a job with a delay.

Example:

  $0 queue list mail --state failed
`,
  async run(given, terminal) {
    const state = given.oneOf('state', JobState);
    const [name] = given.from(0);
    if (name === undefined) return listQueues(given, terminal);
    if (given.has('prefix')) throw new UsageError('--prefix selects queues, so it cannot be combined with QUEUE');
    await withQueue(given, terminal, async (queue) => {
      for (const each of state === undefined ? JobState : [state]) {
        for await (const job of queue.list(each, groupOption(given))) {
          await terminal.write(given.has('json') ? toJsonLine(job) : toLine(job, given.has('long')));
        }
      }
    });
    return EXIT.ok;
  },
};

const counts: Command = {
  name: 'queue counts',
  summary: 'Count the jobs in a queue by state',
  arguments: ['QUEUE'],
  flags: GROUP_FLAGS,
  notes: `
Example:

  $0 queue counts mail
`,
  async run(given, terminal) {
    const found = await withQueue(given, terminal, (queue) => queue.counts(groupOption(given)));
    const lines = JobState.map((state) => `${state}\t${found[state]}\n`);
    return printResult(given, terminal, found, lines.join(''));
  },
};

const get: Command = {
  name: 'queue get',
  summary: "Show a job's state, progress, error or result",
  arguments: ['QUEUE', 'ID'],
  flags: DATA_FLAGS,
  notes: `
Exits with 4 if the queue has no record of the job. By default, a job that has ended is remembered for an hour.

Example:

  $0 queue get mail welcome-ada
`,
  async run(given, terminal) {
    const id = given.at(1);
    const job = await withQueue(given, terminal, (queue) => queue.get(id));
    if (job === null) throw notFound(given);
    return printResult(given, terminal, job, describeJob(job));
  },
};

const cancel: Command = {
  name: 'queue cancel',
  summary: 'Remove a waiting or delayed job, or abort a running one',
  arguments: ['QUEUE', 'ID'],
  flags: DATA_FLAGS,
  notes: `
Exits with 1 if the job has already ended, and with 4 if the queue has no record of it.

Example:

  $0 queue cancel mail welcome-ada
`,
  run: (given, terminal) =>
    withQueue(given, terminal, async (queue) => {
      const id = given.at(1);
      if (await queue.cancel(id)) return printResult(given, terminal, { cancelled: true }, 'cancelled\n');
      const job = await queue.get(id);
      if (job === null) throw notFound(given);
      const advice = job.state === 'failed' ? "; 'queue discard' deletes failed jobs" : '';
      throw new CommandFailure(`cannot cancel job '${id}': its state is ${job.state}${advice}`);
    }),
};

const changeDelay: Command = {
  name: 'queue change-delay',
  summary: 'Run a delayed job now, or move it to another time',
  arguments: ['QUEUE', 'ID', 'TIME'],
  flags: DATA_FLAGS,
  notes: `
TIME counts from now, such as 90s or 1h30m, and 0 runs the job now. It also works for a job that waits for a
retry. Exits with 1 if the job is not delayed, and with 4 if the queue has no record of it.

Example:

  $0 queue change-delay mail reminder-ada 0
`,
  run(given, terminal) {
    const [id, delayMs] = [given.at(1), parseDelay(given.at(2), 'TIME')];
    return withQueue(given, terminal, async (queue) => {
      const text = delayMs === 0 ? 'due now\n' : `due in ${formatDuration(delayMs)}\n`;
      if (await queue.changeDelay(id, delayMs)) return printResult(given, terminal, { delayMs }, text);
      const job = await queue.get(id);
      if (job === null) throw notFound(given);
      const advice = job.state === 'failed' ? "; 'queue retry' runs failed jobs again" : '';
      throw new CommandFailure(`cannot change the delay of job '${id}': its state is ${job.state}${advice}`);
    });
  },
};

const drain: Command = {
  name: 'queue drain',
  summary: 'Empty a queue: remove all its waiting and delayed jobs',
  arguments: ['QUEUE'],
  flags: GROUP_FLAGS,
  notes: `
Prints the number of jobs removed. Active and failed jobs stay, and so do jobs that are added meanwhile.
Workers keep starting jobs unless you pause the queue first. It also works on a full store.

Example:

  $0 queue drain mail
`,
  run: (given, terminal) => changeJobs(given, terminal, 'removed', (queue) => queue.drain(groupOption(given))),
};

const pause: Command = {
  name: 'queue pause',
  summary: 'Stop all workers of a queue from starting jobs',
  arguments: ['QUEUE'],
  flags: GROUP_FLAGS,
  notes: `
Running jobs finish, and jobs can still be added. --group is refused while the queue has a worker of release
0.10 or earlier.

Example:

  $0 queue pause mail
`,
  async run(given, terminal) {
    await withQueue(given, terminal, (queue) => queue.pause(groupOption(given)));
    return printResult(given, terminal, { isPaused: true }, 'paused\n');
  },
};

const resume: Command = {
  name: 'queue resume',
  summary: 'Let the workers of a paused queue start jobs again',
  arguments: ['QUEUE'],
  flags: GROUP_FLAGS,
  notes: `
The pause of a queue and the pause of a group are independent, so each needs its own resume.

Example:

  $0 queue resume mail
`,
  async run(given, terminal) {
    await withQueue(given, terminal, (queue) => queue.resume(groupOption(given)));
    return printResult(given, terminal, { isPaused: false }, 'resumed\n');
  },
};

const pausedGroups: Command = {
  name: 'queue paused-groups',
  summary: 'List the paused groups of a queue',
  arguments: ['QUEUE'],
  flags: DATA_FLAGS,
  output: 'stream',
  notes: `
Prints one name per line.

Example:

  $0 queue paused-groups mail
`,
  async run(given, terminal) {
    await withQueue(given, terminal, async (queue) => {
      for await (const group of queue.pausedGroups())
        await terminal.write(given.has('json') ? toJsonLine({ group }) : `${printable(group)}\n`);
    });
    return EXIT.ok;
  },
};

const FAILED_FLAGS = { id: { value: 'ID', help: 'Only the job with this ID' }, ...DATA_FLAGS };

const retry: Command = {
  name: 'queue retry',
  summary: 'Retry the failed jobs in a queue',
  arguments: ['QUEUE'],
  flags: FAILED_FLAGS,
  notes: `
Prints the number of jobs retried.

Example:

  $0 queue retry mail
`,
  run: (given, terminal) =>
    changeJobs(given, terminal, 'retried', (queue) => {
      const id = given.text('id');
      return id === undefined ? queue.retry() : queue.retry(id);
    }),
};

const discard: Command = {
  name: 'queue discard',
  summary: 'Delete the failed jobs in a queue',
  arguments: ['QUEUE'],
  flags: FAILED_FLAGS,
  notes: `
Prints the number of jobs deleted.

Example:

  $0 queue discard mail
`,
  run: (given, terminal) =>
    changeJobs(given, terminal, 'discarded', (queue) => {
      const id = given.text('id');
      return id === undefined ? queue.discard() : queue.discard(id);
    }),
};

export const queue: readonly Command[] = [
  add,
  list,
  counts,
  get,
  result,
  cancel,
  changeDelay,
  drain,
  pause,
  resume,
  pausedGroups,
  retry,
  discard,
  work,
];

function groupOption(given: Arguments): GroupOption {
  const group = given.text('group');
  return group === undefined ? {} : { group };
}

async function changeJobs(
  given: Arguments,
  terminal: Terminal,
  what: 'retried' | 'discarded' | 'removed',
  change: (queue: Queue<unknown>) => Promise<number>,
): Promise<number> {
  const count = await withQueue(given, terminal, change);
  return printResult(given, terminal, { [what]: count }, `${count}\n`);
}

async function listQueues(given: Arguments, terminal: Terminal): Promise<number> {
  if (given.has('state')) throw new UsageError('--state selects jobs, so it needs a QUEUE');
  if (given.has('group')) throw new UsageError('--group selects jobs, so it needs a QUEUE');
  if (given.has('long')) throw new UsageError('--long describes jobs, so it needs a QUEUE');
  const queues = await withNamespace(given, terminal, (store) => store.queues({ prefix: given.text('prefix') ?? '' }));
  const header = [
    'NAME',
    ...JobState.map((state) => state.toUpperCase()),
    'WORKERS',
    'OLDEST WAITING',
    'PAUSED',
    'OLDEST DUE',
  ];
  await printListing(given, terminal, queues, { header, toRow, whenEmpty: 'no queues' });
  return EXIT.ok;
}

function toRow({
  name,
  counts,
  workers,
  oldestWaitingMs,
  oldestDueMs = null,
  isPaused,
  pausedGroups = 0,
}: QueueStatus): (string | number)[] {
  const age = (ms: number | null): string => (ms === null ? '-' : `${Math.floor(ms / 1_000)}s`);
  return [
    name,
    ...JobState.map((state) => counts[state]),
    workers,
    age(oldestWaitingMs),
    isPaused ? 'yes' : pausedGroups > 0 ? 'groups' : 'no',
    age(oldestDueMs),
  ];
}

function historyOf({ group, addedAt, startedAt, finishedAt, host, pid }: JobDetails<unknown>) {
  const [added, started, finished] = [addedAt, startedAt, finishedAt].map((time) => time?.toISOString());
  return { group, added, started, finished, host, pid };
}

/**
 * Formats a job as one line. Do not add fields: scripts select them by position, and read everything after the value as
 * the error.
 */
function toLine(job: JobStatus<unknown>, isLong: boolean): string {
  const { id, state, attempts, value, error } = job;
  const cells = [
    printable(id),
    state,
    attempts,
    ...(isLong ? Object.values(historyOf(job)).map((field) => printable(String(field ?? '-'))) : []),
    JSON.stringify(value),
    ...(error === null ? [] : [JSON.stringify(error)]),
  ];
  return `${cells.join('\t')}\n`;
}

function describeJob(job: JobDetails<unknown>): string {
  const { id, state, attempts, priority, value, progress, result, error, stack, deadLetterOf } = job;
  const json = (field: unknown): string | undefined => JSON.stringify(field);
  const fields = {
    id,
    state,
    attempts,
    priority,
    value: json(value),
    progress: json(progress),
    result: json(result),
    error,
    'dead letter of': json(deadLetterOf),
    ...historyOf(job),
    due: job.dueAt?.toISOString(),
  };
  const rows = Object.entries(fields).flatMap(([name, field]) => (field == null ? [] : [[name, field]]));
  return columns(rows) + (stack === undefined ? '' : `\n${printableLines(stack)}\n`);
}

function notFound(given: Arguments): JobError {
  return new JobError('jobNotFound', given.at(1), `is not in queue "${given.at(0)}", or its record has expired`);
}
