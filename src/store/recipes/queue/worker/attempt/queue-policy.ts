/** What a queue writes when an attempt ends. */
import type { Completion } from '../../../../api/calls/queue-messages.ts';
import type { Operation } from '../../../../api/kv_pb.ts';
import type { Clock } from '../../../../client/kv/clock.ts';
import { keyPrefix, sortableTimestamp, wallMicros } from '../../../names.ts';
import { NewJobs } from '../../producer/new-jobs.ts';
import type { QueueSettings } from '../../queue-options.ts';
import { leaveGroup } from '../../records/groups.ts';
import { jsonIn } from '../../records/job-body.ts';
import { backoff, JobKeys, type StateKey } from '../../records/job-keys.ts';
import { completionWrites, JobOutcomes } from '../../records/job-outcomes.ts';
import type { JobFailure } from '../job-failure.ts';
import type { CompletionPolicy } from './attempt-outcome.ts';

const DEFAULT_BACKOFF_MS = 1_000;

export class QueuePolicy implements CompletionPolicy {
  readonly attempts: number | undefined;
  readonly #clock: Clock;
  readonly #keys: JobKeys;
  readonly #settings: QueueSettings;
  readonly #outcomes: JobOutcomes;

  constructor(clock: Clock, keys: JobKeys, settings: QueueSettings) {
    this.attempts = settings.run?.attempts;
    this.#clock = clock;
    this.#keys = keys;
    this.#settings = settings;
    this.#outcomes = new JobOutcomes(keys, settings.keepResultsMs);
  }

  done(job: StateKey, _body: string, result: unknown): Operation[] {
    return [...completionWrites(this.#keys, this.toCompletion(job, result)), ...leaveGroup(this.#keys, job)];
  }

  toCompletion(job: StateKey, result: unknown): Completion {
    return this.#outcomes.toCompletion(job, result);
  }

  failed(job: StateKey, body: string, failure: JobFailure, isFinal: boolean, isMinimal: boolean): Operation[] {
    const keys = this.#keys;
    const micros = wallMicros(this.#clock);
    const progress = { ...job.progress, ...failure };
    if (!isFinal) {
      const [own, { producer }] = [this.#settings.run, progress];
      const backoffMs = own?.backoffMs ?? producer?.backoffMs ?? DEFAULT_BACKOFF_MS;
      const backoffMaxMs = own?.backoffMaxMs ?? producer?.backoffMaxMs;
      const backoffJitter = own?.backoffJitter ?? producer?.backoffJitter ?? 0;
      const share = backoffJitter === 0 ? 1 : 1 - backoffJitter * this.#clock.random();
      const delayMs = Math.round(backoff(backoffMs, progress, backoffMaxMs) * share);
      return keys.putIndexed('delayed', sortableTimestamp(micros + delayMs * 1_000), job.id, progress);
    }
    const { deadLetter = this.#settings.deadLetter } = progress;
    if (deadLetter !== undefined && isMinimal)
      progress.error += `; the job is too large to add to queue "${deadLetter}"`;
    const writes = [
      ...keys.putIndexed('failed', sortableTimestamp(micros), job.id, progress),
      ...leaveGroup(keys, job),
    ];
    if (deadLetter === undefined || isMinimal) return writes;
    const { name: queue, keepResultsMs } = this.#settings;
    const letters = new NewJobs(this.#clock, new JobKeys(keyPrefix('queue', deadLetter)), { keepResultsMs });
    return [...writes, ...letters.deadLetter(jsonIn(body), progress, { queue, id: job.id, error: failure.error })];
  }
}
