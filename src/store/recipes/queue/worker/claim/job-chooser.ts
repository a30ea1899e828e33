/** Decides which of the first waiting jobs a worker tries to claim. Only the claim's transaction decides who gets them. */
import type { Clock } from '../../../../client/kv/clock.ts';
import { LIMITS } from '../../limits.ts';
import type { JobKeys, StateKey } from '../../records/job-keys.ts';
import { Isolation, type RunningJob } from '../recovery/isolation.ts';
import type { Contention } from './contention.ts';
import type { Peers } from './peers.ts';
import type { QueueHead } from './queue-head.ts';
import {
  applyRules,
  type Candidate,
  keepGroupOrder,
  keepPriorityOrder,
  leaveToOthers,
  limitBytes,
  RefusedJobs,
  type Rule,
  respectDedications,
  skipRunning,
} from './rules.ts';
import type { WorkerTurns } from './worker-turns.ts';

/** The number of schedules and triggers that a cron's worker reads to find those that it may take. */
const CRON_KEYS = 256;
const EXTRA_JOBS_DECAY = 0.9;

export interface ChooserOptions {
  readonly peers: Peers;
  readonly turns: WorkerTurns;
  readonly contention: Contention;
  readonly attempts: number;
  readonly isRateLimited: boolean;
  /** See `respectDedications`. */
  readonly dedicatedTo: string;
  readonly running: ReadonlyMap<string, RunningJob>;
}

export class JobChooser {
  readonly #keys: JobKeys;
  readonly #options: ChooserOptions;
  readonly #isolation: Isolation;
  readonly #refused: RefusedJobs;
  /** The number of jobs that the next read must expect to pass over. */
  #extraJobs = 0;

  constructor(clock: Clock, keys: JobKeys, options: ChooserOptions) {
    this.#keys = keys;
    this.#options = options;
    this.#isolation = new Isolation(clock, options.attempts);
    this.#refused = new RefusedJobs(clock);
  }

  /** Returns how many jobs to read for a claim of up to `count`. */
  limit(count: number): number {
    return (this.#keys.isQueue ? count : CRON_KEYS) + this.#extraJobs;
  }

  onRefused(jobs: readonly StateKey[]): void {
    for (const job of jobs) this.#refused.add(job);
  }

  /**
   * Returns null if `head` shows too little of the queue, so that the worker must read it again.
   * @param ending  the ids of the running jobs that end in the transaction of the claim
   */
  choose(head: QueueHead, count: number, ending: readonly string[], isIdle: boolean): readonly StateKey[] | null {
    const { contention } = this.#options;
    this.#extraJobs = Math.floor(this.#extraJobs * EXTRA_JOBS_DECAY);

    // Beside other busy workers, try a part of the backlog that they are unlikely to choose.
    const part = isIdle ? null : contention.choosePart(head, count);
    if (part !== null) {
      const rules = this.#rules(head, ending, ({ keyText }) => part.has(keyText));
      const { jobs } = applyRules(rules, this.#candidates(head), count);
      if (jobs.length > 0) return jobs;
    }
    // A read for a share does not show the first jobs. The worker reads again if that is no longer its share.
    if (head.share !== null) return contention.share?.workerCount === head.share.workerCount ? [] : null;

    // Otherwise take the first jobs.
    const isWanted = ({ keyText, revision }: Candidate): boolean =>
      (!isIdle && contention.mayRaceFor(revision)) || contention.isOwnTurn(keyText);
    const rules = this.#rules(head, ending, isWanted);
    const { jobs, skipped } = applyRules(rules, this.#candidates(head), count);
    this.#extraJobs = Math.max(this.#extraJobs, 2 * skipped);
    if (skipped < head.waiting.length) return jobs;
    return head.hasMore ? null : rules.flatMap((rule) => rule.lastResort?.() ?? []);
  }

  /** @param isWanted  selects among the jobs that name no worker to go first */
  #rules(head: QueueHead, ending: readonly string[], isWanted: (job: Candidate) => boolean): Rule[] {
    const { peers, turns, contention, running, dedicatedTo, isRateLimited } = this.#options;
    const isOwn = (job: Candidate): boolean => {
      const { firstWorker } = job.progress;
      return firstWorker === undefined ? isWanted(job) : contention.isOwnTurn(job.keyText, firstWorker);
    };
    const endingIds = new Set(ending);
    const staying = [...running.values()].filter(({ id }) => !endingIds.has(id));
    const dedications = head.workers.map(({ valueText }) => valueText);
    return [
      keepPriorityOrder(isOwn, (key, revision) => turns.arrivedBefore(key, revision)),
      keepGroupOrder(),
      leaveToOthers(isOwn, isRateLimited),
      skipRunning(running),
      respectDedications(dedicatedTo, dedications),
      this.#refused.skipRule(),
      peers.isSenior ? this.#isolation.seniorRule(staying) : this.#isolation.juniorRule(staying, head.revision),
      limitBytes(LIMITS.batchBytes),
    ];
  }

  *#candidates({ waiting }: QueueHead): Generator<Candidate> {
    for (const kv of waiting)
      yield Object.assign(this.#keys.readLeniently(kv), { keyText: kv.keyText, recordBytes: kv.value.length });
  }
}
