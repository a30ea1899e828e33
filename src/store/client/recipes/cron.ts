import { Cron } from 'croner';
import type { Operation } from '../../api/kv_pb.ts';
import type { Clock } from '../clock.ts';
import { InvalidArgumentError } from '../errors.ts';
import { compare, op, positive } from '../operations.ts';
import type { Store } from '../store.ts';
import type { Ending, Job } from './held-job.ts';
import { backoff, JobKeys, type Marker, type Progress } from './job-keys.ts';
import { momentOf, prefixOf } from './names.ts';
import { QueueWorker, type Worker } from './worker.ts';

export interface CronOptions {
  /** The pattern means the clocks of this zone, such as `Europe/Paris`. Default `UTC`: machines may disagree about theirs. */
  readonly timeZone?: string;
  /**
   * A run that nobody could begin within this time, as all were down, is left out. Default: there is no such time, and the
   * first who is up again begins one run, however many were missed.
   */
  readonly startingDeadlineSeconds?: number;
  /** If the process that does a run has died, another begins it again after this time. Default 10. */
  readonly ttlSeconds?: number;
}

/** Is one run of a cron, at one of the times that its pattern names. */
export interface Run extends Pick<Job<never>, 'attempt' | 'signal' | 'holds' | 'token' | 'done'> {
  /** The run was planned for this time. */
  readonly at: Date;
}

const ATTEMPTS = 5;
const BACKOFF_MS = 1_000;

/**
 * Runs a queue of one job, which comes back when it is done, or has failed for good, at the next time that the pattern
 * says. Its id is the pattern: with a new one another job begins, and the old is dropped when its time comes.
 */
export async function cron(
  store: Store,
  name: string,
  pattern: string,
  work: (run: Run) => Promise<void>,
  { timeZone = 'UTC', startingDeadlineSeconds, ttlSeconds = 10 }: CronOptions,
): Promise<Worker> {
  if (startingDeadlineSeconds !== undefined) positive(startingDeadlineSeconds, 'startingDeadlineSeconds');
  const lateMs = 1_000 * (startingDeadlineSeconds ?? Number.POSITIVE_INFINITY);
  const id = `${pattern} ${timeZone}`;
  const keys = new JobKeys(prefixOf('cron', name));
  const ending = new ComingBack(store.clock, keys, id, timesOf(pattern, timeZone));
  const handler = async (job: Job<string>): Promise<void> => {
    const at = new Date(job.value);
    const isLate = job.attempt === 1 && store.clock.date().getTime() - at.getTime() > lateMs;
    if (job.id !== id || isLate) return;
    const { attempt, signal, holds, token } = job;
    const done: Run['done'] = (...operations) => job.done(...operations);
    const run = { at, attempt, signal, holds, token, done, toJSON: () => ({ at, attempt, token }) };
    await work(run);
  };
  const options = { concurrency: 1, ttlSeconds: positive(ttlSeconds, 'ttlSeconds') };
  const isNew = compare.version(keys.body(id)).equals(0);
  await store.commit({ compares: [isNew], success: ending.waitForNext(0, { attempts: 0 }) });
  return new QueueWorker(store, keys, { handler, ending, ...options });
}

class ComingBack implements Ending {
  readonly attempts = ATTEMPTS;
  readonly #clock: Clock;
  readonly #keys: JobKeys;
  readonly #id: string;
  readonly #timeAfter: (afterMs: number) => Date | null;

  constructor(clock: Clock, keys: JobKeys, id: string, timeAfter: (afterMs: number) => Date | null) {
    this.#clock = clock;
    this.#keys = keys;
    this.#id = id;
    this.#timeAfter = timeAfter;
  }

  /** Has the job wait for the first time that is still to come, and after another; if there is none, it is over. */
  waitForNext(afterMs: number, progress: Progress): Operation[] {
    const body = this.#keys.body(this.#id);
    const next = this.#timeAfter(Math.max(afterMs, this.#clock.date().getTime()));
    if (next === null) return [op.delete(body)];
    return [op.put(body, JSON.stringify(next)), this.#waitUntil(next.getTime(), this.#id, progress)];
  }

  async done({ id }: Marker, body: string): Promise<Operation[]> {
    return this.#isOver(id, body, { attempts: 0 });
  }

  failed({ id, progress }: Marker, body: string, error: string): Operation[] {
    if (progress.attempts >= ATTEMPTS) return this.#isOver(id, body, { attempts: 0, error });
    const againMs = this.#clock.date().getTime() + backoff(BACKOFF_MS, progress);
    return [this.#waitUntil(againMs, id, { ...progress, error })];
  }

  #isOver(id: string, body: string, progress: Progress): Operation[] {
    if (id !== this.#id) return [op.delete(this.#keys.body(id))];
    return this.waitForNext(Date.parse(JSON.parse(body)), progress);
  }

  #waitUntil(atMs: number, id: string, progress: Progress): Operation {
    return this.#keys.put('delayed', momentOf(1_000 * atMs), id, progress);
  }
}

/** Returns a function that finds the pattern's first time after a given one; null if there is none. */
function timesOf(pattern: string, timeZone: string): (afterMs: number) => Date | null {
  try {
    const times = new Cron(pattern, { timezone: timeZone });
    times.nextRun(new Date(0));
    return (afterMs) => times.nextRun(new Date(afterMs));
  } catch (error) {
    throw new InvalidArgumentError(
      `cannot read the cron pattern '${pattern}' in ${timeZone}: ${(error as Error).message}`,
    );
  }
}
