/** The rules by which a worker chooses among the first waiting jobs. `job-chooser.ts` puts them in order. */
import { toByteString } from '../../../../api/byte-string.ts';
import { toKey } from '../../../../client/kv/bytes.ts';
import type { Clock } from '../../../../client/kv/clock.ts';
import type { StateKey } from '../../records/job-keys.ts';

/** How long a worker passes over a job whose claim was refused. */
const REFUSED_SKIP_MS = 60_000;
/** A claim has about this many keys as long as the job's: in a compare, a delete, a put and a read. */
const KEYS_PER_CLAIM = 4;

export interface Candidate extends StateKey {
  readonly keyText: string;
  /** The size of the state key's value. */
  readonly recordBytes: number;
}

type Ruling =
  /** Ask the next rule. A job that all rules allow is taken. */
  | 'allow'
  /** Leave this job, and go on with the next. */
  | 'skip'
  /** Leave this job and all that follow. */
  | 'stop'
  /** Take this job, and leave all that follow. */
  | 'takeLast';

/** A rule is made for one choice, and sees the jobs in the order of the queue. */
export interface Rule {
  judge(job: Candidate, chosen: readonly Candidate[]): Ruling;
  /** Called when any rule has skipped a job. */
  onSkipped?(job: Candidate): void;
  /** Returns a skipped job to take after all, if the queue has no other. */
  lastResort?(): StateKey | undefined;
}

export interface Choice {
  readonly jobs: readonly Candidate[];
  readonly skipped: number;
}

/** Chooses up to `count` jobs. For each job, the first rule that does not simply allow it decides. */
export function applyRules(rules: readonly Rule[], candidates: Iterable<Candidate>, count: number): Choice {
  const jobs: Candidate[] = [];
  let skipped = 0;
  for (const job of candidates) {
    const ruling = jobs.length < count ? firstRuling(rules, job, jobs) : 'stop';
    if (ruling === 'allow' || ruling === 'takeLast') jobs.push(job);
    if (ruling === 'stop' || ruling === 'takeLast') break;
    if (ruling === 'skip') {
      skipped += 1;
      for (const rule of rules) rule.onSkipped?.(job);
    }
  }
  return { jobs, skipped };
}

function firstRuling(rules: readonly Rule[], job: Candidate, chosen: readonly Candidate[]): Ruling {
  for (const rule of rules) {
    const ruling = rule.judge(job, chosen);
    if (ruling !== 'allow') return ruling;
  }
  return 'allow';
}

/** No job is claimed past a job of its group that has not started yet. */
export function keepGroupOrder(): Rule {
  const heldUp = new Set<string>();
  return {
    judge: ({ progress: { group } }) => (group !== undefined && heldUp.has(group) ? 'skip' : 'allow'),
    onSkipped({ progress: { group, attempts } }) {
      if (group !== undefined && attempts === 0) heldUp.add(group);
    },
  };
}

/**
 * No job is claimed past a more urgent one that is left to another worker, unless it has arrived before that one.
 * @param arrivedBefore  see `WorkerTurns`
 */
export function keepPriorityOrder(
  isOwn: (job: Candidate) => boolean,
  arrivedBefore: (key: string, revision: number) => boolean,
): Rule {
  /** For each priority so far, the revision of its first job that is left to another worker. */
  const left = new Map<number, number>();
  return {
    judge({ keyText, progress: { priority = 0 } }) {
      for (const [urgent, revision] of left) if (priority < urgent && !arrivedBefore(keyText, revision)) return 'stop';
      return 'allow';
    },
    onSkipped(job) {
      const { priority = 0, group } = job.progress;
      if (group === undefined && !left.has(priority) && !isOwn(job)) left.set(priority, job.revision);
    },
  };
}

/** Avoids a race for the jobs that another worker is expected to claim. */
export function leaveToOthers(isOwn: (job: Candidate) => boolean, isRateLimited: boolean): Rule {
  return {
    judge(job, chosen) {
      if (isOwn(job)) return 'allow';
      const { group, firstWorker } = job.progress;
      // The other workers could not claim this job before the one of its group that is already chosen.
      if (group !== undefined && chosen.some(({ progress }) => progress.group === group && progress.attempts === 0))
        return 'allow';
      // Under a rate limit, a claim of any later job would conflict with the other worker's too.
      return isRateLimited && firstWorker === undefined ? 'stop' : 'skip';
    },
  };
}

/** A handler may outlive its claim, and must not run beside its job's next attempt. */
export function skipRunning(running: ReadonlyMap<string, unknown>): Rule {
  return { judge: ({ id }) => (running.has(id) ? 'skip' : 'allow') };
}

/**
 * A worker that is dedicated to one job, such as its own cron schedule, takes a different job only if no live worker is
 * dedicated to that job or takes any job.
 * @param own  the id of this worker's job, or '' if it takes any job
 * @param all  the same for each live worker
 */
export function respectDedications(own: string, all: readonly string[]): Rule {
  const isOrphan = (id: string): boolean => !all.includes(id) && !all.includes('');
  return { judge: ({ id }) => (own === '' || id === own || isOrphan(id) ? 'allow' : 'skip') };
}

/** Keeps a job whose claim the store refuses from holding up the queue. */
export class RefusedJobs {
  readonly #clock: Clock;
  /** When to try again, by state key. */
  readonly #retryAtMs: Map<string, number> = new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add({ key }: StateKey): void {
    this.#retryAtMs.set(toByteString(toKey(key)), this.#clock.now() + REFUSED_SKIP_MS);
  }

  skipRule(): Rule {
    const refused = this.#retryAtMs;
    for (const [key, atMs] of refused) if (atMs <= this.#clock.now()) refused.delete(key);
    return { judge: ({ key }) => (refused.size > 0 && refused.has(toByteString(toKey(key))) ? 'skip' : 'allow') };
  }
}

/** Bounds a claim and its response, which has the values. It counts each job that it sees, so it must be the last rule. */
export function limitBytes(bytesMax: number): Rule {
  let bytes = 0;
  return {
    judge({ key, recordBytes, progress }, chosen) {
      bytes += KEYS_PER_CLAIM * key.length + recordBytes + (progress.bodyBytes ?? 0);
      return chosen.length > 0 && bytes > bytesMax ? 'stop' : 'allow';
    },
  };
}
