/**
 * Keeps the workers of a queue from racing for the same job, due time or request to check a group.
 *
 * A hash ranks the workers for each such key. The first goes at once, the next two after one step of a few round trips,
 * the next four after two steps, and so on. An idle worker watches these keys, and sends no request unless one of them
 * still exists at its turn. So dead or full workers delay a job by at most log2(workers) steps.
 *
 * A busy worker takes the first jobs, regardless of their turns. After a lost race it keeps to its turns for a while.
 * All this only saves requests: the compares of a transaction decide who gets a job.
 */
import { preferredWorker } from '../../../../api/queue-keys.ts';
import type { Clock } from '../../../kv/clock.ts';
import type { KeyValue } from '../../../kv/key-value.ts';
import type { JobKeys } from '../records/job-keys.ts';
import { claimableAtMs, type Share } from './job-claims.ts';

const STEP_ROUND_TRIPS = 4;
const STEP_MS_MIN = 25;
const STEP_MS_MAX = 200;
/** A worker shares for two steps per worker, so that the rate of lost races does not grow with their number. */
const SHARE_MS_MIN = 100;
const SHARE_MS_MAX = 2_000;
/** A key that outlasts this worker's turn is tried again with exponential backoff, up to this delay. */
const RETRY_MS_MAX = 1_000;

interface Turn {
  readonly steps: number;
  /** The wall-clock time at which a delayed job is due, or -Infinity. */
  readonly dueMs: number;
  /** Null unless the key is a waiting job. */
  readonly job: { readonly priority: number; readonly group: string | undefined; readonly revision: number } | null;
  /** The monotonic time from which the steps count. Null while the job waits for one that must start before it. */
  sinceMs: number | null;
  state: 'ahead' | 'come' | 'taken';
}

export class WorkerTurns {
  /** Claims under a rate limit conflict with each other, so all jobs rank the workers alike. */
  readonly isRateLimited: boolean;
  readonly #clock: Clock;
  readonly #keys: JobKeys;
  readonly #worker: string;
  /** The names of the workers that take the same jobs, this one included: sorted, and oldest first. */
  #sorted: readonly string[];
  #byAge: readonly string[];
  /** By key. Empty while the worker does not watch the queue. */
  readonly #turns: Map<string, Turn> = new Map();
  /** The newest job at the last restart. Jobs up to this revision count as having arrived together. */
  #restartRevision = 0;
  #roundTripMs = 0;
  #sharesUntilMs = Number.NEGATIVE_INFINITY;
  #retry = { atMs: 0, delayMs: STEP_MS_MIN };

  constructor(clock: Clock, keys: JobKeys, worker: string, isRateLimited: boolean) {
    this.#clock = clock;
    this.#keys = keys;
    this.#worker = worker;
    this.isRateLimited = isRateLimited;
    this.#sorted = [worker];
    this.#byAge = [worker];
  }

  setWorkers(oldestFirst: Iterable<string>): void {
    this.#byAge = [...new Set(oldestFirst).add(this.#worker)];
    this.#sorted = this.#byAge.toSorted();
  }

  /** Whether this worker is in the older half, rounded up. */
  get isSenior(): boolean {
    return this.#byAge.indexOf(this.#worker) < this.#byAge.length / 2;
  }

  /** The jobs for which this worker goes first, or null if it is the only worker. */
  get share(): Share | null {
    const workerCount = this.#sorted.length;
    return workerCount === 1 ? null : { workerIndex: this.#sorted.indexOf(this.#worker), workerCount };
  }

  get isSharing(): boolean {
    return this.#clock.now() < this.#sharesUntilMs && this.#stepMs > 0;
  }

  get size(): number {
    return this.#turns.size;
  }

  /** The number of waiting jobs that are left to other workers for now. */
  get jobsAhead(): number {
    let count = 0;
    for (const { job, state } of this.#turns.values()) if (job !== null && state === 'ahead') count += 1;
    return count;
  }

  add(kv: KeyValue): void {
    const keys = this.#keys;
    const { kind } = keys.identify(kv.keyText);
    const { priority = 0, group, firstWorker } = kind === 'waiting' ? keys.readLeniently(kv).progress : {};
    this.#turns.set(kv.keyText, {
      steps: Math.floor(Math.log2(this.#rank(kv, kind === 'groups' ? kv.valueText : firstWorker) + 1)),
      dueMs: kind === 'delayed' ? claimableAtMs(this.#clock, keys, kv) : Number.NEGATIVE_INFINITY,
      job: kind === 'waiting' ? { priority, group, revision: kv.modRevision } : null,
      sinceMs: null,
      state: 'ahead',
    });
  }

  delete(key: string): void {
    this.#turns.delete(key);
  }

  clear(): void {
    this.#turns.clear();
  }

  /** Waits for each turn again. */
  restart(): void {
    for (const turn of this.#turns.values()) {
      Object.assign(turn, { sinceMs: null, state: 'ahead' });
      this.#restartRevision = Math.max(this.#restartRevision, turn.job?.revision ?? 0);
    }
  }

  /**
   * Whether this worker saw the job before `revision`. A job does not wait for the turn of a more urgent job that arrived
   * later, or a stream of those would hold it back beside idle workers.
   */
  arrivedBefore(key: string, revision: number): boolean {
    return this.#restartRevision < revision && (this.#turns.get(key)?.job?.revision ?? revision) < revision;
  }

  onWrite(roundTripMs: number): void {
    this.#roundTripMs = (this.#roundTripMs + Math.min(roundTripMs, STEP_MS_MAX)) / 2;
  }

  onLostRace(): void {
    const durationMs = Math.max(SHARE_MS_MIN, 2 * this.#sorted.length * this.#stepMs);
    this.#sharesUntilMs = this.#clock.now() + Math.min(durationMs, SHARE_MS_MAX);
    this.restart();
  }

  /** @param firstWorker  the worker that the key names */
  hasCome(kv: KeyValue, firstWorker?: string): boolean {
    const turn = this.#turns.get(kv.keyText);
    if (turn !== undefined) return turn.state !== 'ahead' || turn.steps === 0;
    return !this.isSharing || this.#rank(kv, firstWorker) === 0;
  }

  /** Marks the turns that have come. Returns the time, in milliseconds, until an idle worker should read the queue. */
  advance(): number {
    let waitMs = Number.POSITIVE_INFINITY;
    if (this.#turns.size === 0) return waitMs;
    const [nowMs, wallMs, stepMs] = [this.#clock.now(), this.#clock.date().getTime(), this.#stepMs];
    const groupsAhead = new Set<string | undefined>();
    let urgent = { priority: Number.NEGATIVE_INFINITY, revision: 0 };
    for (const { job, state } of this.#turns.values())
      if (job !== null && state === 'ahead' && job.priority > urgent.priority) urgent = job;
    for (const [key, turn] of this.#turns) {
      const { job, steps, dueMs } = turn;
      const isBehindUrgent =
        job !== null && job.priority < urgent.priority && !this.arrivedBefore(key, urgent.revision);
      if (!isBehindUrgent && !groupsAhead.has(job?.group)) turn.sinceMs ??= nowMs;
      if (turn.sinceMs === null) continue;
      const leftMs = Math.max(turn.sinceMs - nowMs, dueMs - wallMs) + steps * stepMs;
      if (leftMs > 0) turn.state = 'ahead';
      else if (turn.state === 'ahead') turn.state = 'come';
      if (leftMs > 0 && job?.group !== undefined) groupsAhead.add(job.group);
      waitMs = Math.min(waitMs, turn.state === 'taken' ? this.#retry.atMs - nowMs : leftMs);
    }
    return waitMs;
  }

  /** Called when the worker reads the queue. */
  take(): void {
    let delayMs = Math.min(2 * this.#retry.delayMs, RETRY_MS_MAX);
    for (const turn of this.#turns.values()) {
      if (turn.state !== 'come') continue;
      turn.state = 'taken';
      delayMs = Math.max(STEP_MS_MIN, this.#stepMs);
    }
    this.#retry = { atMs: this.#clock.now() + delayMs, delayMs };
  }

  /** Under a test's fake timers, a step might never pass. */
  get #stepMs(): number {
    if (this.#clock.isFaked?.()) return 0;
    return Math.min(Math.max(STEP_MS_MIN, Math.ceil(STEP_ROUND_TRIPS * this.#roundTripMs)), STEP_MS_MAX);
  }

  /** The worker that has ended a job of a group goes first to admit the next one, and then to claim it. */
  #rank(kv: KeyValue, firstWorker: string = ''): number {
    const workers = this.#sorted;
    if (workers.length === 1) return 0;
    const named = workers.indexOf(firstWorker);
    const first = named >= 0 ? named : preferredWorker(this.#hashed(kv.keyText), workers.length);
    return (workers.indexOf(this.#worker) - first + workers.length) % workers.length;
  }

  #hashed(key: string): string {
    // Only a worker that claims often knows the age of the permits, so the same one always goes first.
    if (this.isRateLimited) return this.#keys.rateLimit;
    // The store's `workerFilter` hashes what follows the fourth slash. For a request, that begins with its group.
    const rest = key.split('/').slice(4);
    return (key.startsWith(this.#keys.groupRequests()) ? rest.slice(0, 1) : rest).join('/');
  }
}
