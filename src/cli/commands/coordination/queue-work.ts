import { once } from 'node:events';
import { hasWindowsShell } from '../../../runtimes/host/shell/words.ts';
import { JobError, NonRetryableError } from '../../../store/client/kv/errors.ts';
import type { QueueOptions } from '../../../store/recipes/queue/queue.ts';
import { RESULT_BYTES_MAX } from '../../../store/recipes/queue/records/job-outcomes.ts';
import type { Job } from '../../../store/recipes/queue/worker/job.ts';
import { describeFailure } from '../../../store/recipes/queue/worker/job-failure.ts';
import { isFatal } from '../../../store/recipes/queue/worker/worker-errors.ts';
import { type Arguments, wholeNumber } from '../../arguments.ts';
import { type Command, CommandFailure, EXIT, UsageError } from '../../command.ts';
import { namespaceEnvironment } from '../../flags/namespace.ts';
import { parseDeadLetter, queueKeys, TIMEOUT, withQueue } from '../../flags/queue-access.ts';
import { DATA_FLAGS } from '../../flags/store-access.ts';
import { parseTtlSeconds } from '../../flags/ttl.ts';
import { parseJobValue } from '../../input/job-value.ts';
import { reportOutages } from '../../output/outages.ts';
import { FATAL_SIGNALS, runChild } from '../../processes/child.ts';
import { parseDuration } from '../../values/duration.ts';

const EXAMPLE_COMMAND = hasWindowsShell() ? 'findstr .' : `sh -c 'echo "$COTERIE_JOB_ID: $(cat)"'`;

export const work: Command = {
  name: 'queue work',
  summary: 'Run a command for each job in a queue, until Ctrl-C',
  arguments: ['QUEUE'],
  rest: 'COMMAND',
  flags: {
    concurrency: { value: 'N', help: 'Number of jobs to run at once (default: 1)' },
    attempts: { value: 'N', help: 'Mark a job as failed after N failed attempts, unless it has its own (default: 5)' },
    backoff: { value: 'TIME', help: 'Delay before the first retry; it doubles after each failure (default: 1s)' },
    'backoff-max': { value: 'TIME', help: 'Maximum delay between attempts (default: 1h)' },
    'backoff-jitter': {
      value: 'SHARE',
      help: 'Shorten each delay by a random share up to this, from 0 to 1 (default: 0)',
    },
    'dead-letter': { value: 'QUEUE', help: 'Add the value of each job that fails for good to this other queue' },
    'group-concurrency': {
      value: 'N',
      help: 'Number of jobs of one group to run at once, counting all workers (default: 1)',
    },
    'no-retry-code': { value: 'N', help: 'Mark a job as failed at once if the command exits with this code' },
    timeout: { value: 'TIME', help: 'Fail an attempt that takes longer than this, unless the job has its own timeout' },
    'rate-limit': { value: 'N/TIME', help: 'Start at most N jobs per TIME, counting all workers, such as 100/1m' },
    result: { help: "Store the command's output as the job's result: as JSON if it is JSON, or else as text" },
    'shutdown-timeout': {
      value: 'TIME',
      help: 'After Ctrl-C, SIGTERM or SIGHUP, wait at most this long for running commands (default: no limit)',
    },
    ttl: {
      value: 'TIME',
      help: 'Lease TTL: how long after a crash of this worker its jobs are reassigned (default: 10s)',
    },
    ...DATA_FLAGS,
  },
  notes: `
Any number of workers can serve a queue, and each job goes to one of them. The command receives the job's
value as JSON on stdin, the job ID in $COTERIE_JOB_ID, and its group, if any, in $COTERIE_JOB_GROUP. If the
command exits with a non-zero code, the job is retried with exponential backoff until --attempts is reached.
Use 'queue list' and 'queue retry' for failed jobs. Ctrl-C waits for running commands to finish.
With --namespace, the command also gets $COTERIE_NAMESPACE.

Without a flag for attempts, backoff, timeout, rate limit or group concurrency, a job has the option that its
producer gave to store.queue(), and otherwise the default.

A command and all processes that it started get SIGTERM, and SIGKILL five seconds later, if its job times out
or is cancelled, if the worker loses its lease, or when --shutdown-timeout has passed. In the last two cases
the job goes back to the queue.

Example:

  $0 queue work mail -- ${EXAMPLE_COMMAND}
`,
  async run(given, terminal) {
    const shutdownMs = given.duration('shutdown-timeout', { ...TIMEOUT, minMs: 0 });
    const noRetryCode = given.number('no-retry-code', { min: 1, max: 255 });
    const options = {
      concurrency: given.number('concurrency', { min: 1, max: 1_000 }) ?? 1,
      ttlSeconds: parseTtlSeconds(given),
      // A fatal error stops the worker and is rethrown below, and `reportOutages` covers outages.
      onError: (error: unknown, job: Job<unknown> | undefined): void => {
        const subject = error instanceof JobError ? '' : `job '${job?.id}': `; // a JobError already names its job
        if (job !== undefined) terminal.warn(`coterie: ${subject}${describeFailure(error).error}`);
        else if (!isFatal(error)) terminal.warn(`coterie: ${describeFailure(error).error}`);
      },
    };
    await withQueue(
      given,
      terminal,
      async (queue, store) => {
        await queue.counts(); // fail fast if the store is unreachable; a worker would wait for it
        using _ = reportOutages(store, queueKeys(given), given, terminal);
        const commands = new Set<Promise<unknown>>();
        const worker = queue.work((job) => {
          const command = runJob(given, job, noRetryCode).finally(() => commands.delete(command));
          commands.add(command);
          return command;
        }, options);
        await Promise.race([terminal.interrupted(FATAL_SIGNALS), once(worker.signal, 'abort')]);
        const failure: unknown = worker.signal.reason;
        await worker.close(shutdownMs === undefined ? {} : { timeoutMs: shutdownMs });
        // The worker does not wait for the handlers that it has aborted, whose processes may still need a SIGKILL.
        await Promise.allSettled(commands);
        if (failure !== undefined) throw failure;
      },
      { ...parseQueueOptions(given), needsOwner: true },
    );
    return EXIT.ok;
  },
};

/** Runs the user's program for one job, and returns the job's result. */
async function runJob(given: Arguments, job: Job<unknown>, noRetryCode: number | undefined): Promise<unknown> {
  const { id, value, attempt, group = '', signal } = job;
  const output: Buffer[] = [];
  let outputBytes = 0;
  const onOutput = (chunk: Buffer): void => {
    outputBytes += chunk.length;
    if (outputBytes <= RESULT_BYTES_MAX) output.push(chunk);
  };
  const code = await runChild(given.rest, {
    env: {
      ...namespaceEnvironment(given),
      COTERIE_JOB_ID: id,
      COTERIE_JOB_ATTEMPT: String(attempt),
      COTERIE_JOB_GROUP: group,
    },
    signal,
    input: JSON.stringify(value),
    onOutput: given.has('result') ? onOutput : undefined,
  });
  const failure = `the command exited with code ${code}`;
  if (code === noRetryCode) throw new NonRetryableError(failure);
  if (code !== 0) throw new CommandFailure(failure);
  if (outputBytes > RESULT_BYTES_MAX) {
    throw new NonRetryableError(`with --result, the command may print ${RESULT_BYTES_MAX} bytes: got ${outputBytes}`);
  }
  return given.has('result') ? toResult(Buffer.concat(output).toString()) : undefined;
}

function toResult(output: string): unknown {
  try {
    return parseJobValue(output, 'the output');
  } catch {
    return output.replace(/\r?\n$/, '');
  }
}

function parseQueueOptions(given: Arguments): QueueOptions {
  const attempts = given.number('attempts', { min: 1, max: 1_000_000 });
  const timeoutMs = given.duration('timeout', TIMEOUT);
  const rate = given.text('rate-limit');
  const backoffMs = given.duration('backoff', { ...TIMEOUT, minMs: 0 });
  const backoffMaxMs = given.duration('backoff-max', { ...TIMEOUT, minMs: 0 });
  const jitter = given.text('backoff-jitter');
  const groupConcurrency = given.number('group-concurrency', { min: 1, max: 1_000_000 });
  if (jitter !== undefined && !(/^\d*\.?\d+$/.test(jitter) && Number(jitter) <= 1)) {
    throw new UsageError(`--backoff-jitter must be a number from 0 to 1, such as 0.5: got '${jitter}'`);
  }
  return {
    ...parseDeadLetter(given),
    ...(backoffMs !== undefined && { backoffMs }),
    ...(backoffMaxMs !== undefined && { backoffMaxMs }),
    ...(jitter !== undefined && { backoffJitter: Number(jitter) }),
    ...(groupConcurrency !== undefined && { groupConcurrency }),
    ...(attempts !== undefined && { attempts }),
    ...(timeoutMs !== undefined && { timeoutMs }),
    ...(rate !== undefined && { rateLimit: parseRateLimit(rate) }),
  };
}

/** Parses `100/1m`, or `100/m`. */
function parseRateLimit(typed: string): { readonly limit: number; readonly windowMs: number } {
  const [, limit, window] = /^([^/]+)\/([^/]+)$/.exec(typed) ?? [];
  if (limit === undefined || window === undefined) {
    throw new UsageError(`--rate-limit must be N/TIME, such as 10/1s or 100/1m: got '${typed}'`);
  }
  return {
    limit: wholeNumber(limit, 'N in --rate-limit', { min: 1, max: Number.MAX_SAFE_INTEGER }),
    windowMs: parseDuration(/^[a-z]/i.test(window) ? `1${window}` : window, 'TIME in --rate-limit', TIMEOUT),
  };
}
