/**
 * Keeps idle workers from racing for the same key: a waiting job, a delayed job or a request to check a group.
 *
 * `Peers` ranks the workers for each key, and a worker's **turn** is the time from which it acts on that key. The first
 * worker goes at once, the next two after one **step** of a few round trips, the next four after two steps, and so on.
 * So dead or full workers delay a job by at most log2(workers) steps.
 *
 * `WorkerWatches` adds and deletes the keys. The worker sleeps on, and sends no request, unless a key still exists at its turn.
 */
import { toKey, toText } from '../../../../client/kv/bytes.ts';
import type { Clock } from '../../../../client/kv/clock.ts';
import type { KeyValue } from '../../../../client/kv/key-value.ts';
import { type JobKeys, priorityAt, type StateKey } from '../../records/job-keys.ts';
import { dueMs } from './due-jobs.ts';
import type { Peers } from './peers.ts';

const STEP_ROUND_TRIPS = 4;
const STEP_MS_MIN = 25;
const STEP_MS_MAX = 200;
/** A key that outlasts this worker's turn is tried again with exponential backoff, up to this delay. */
const RETRY_MS_MAX = 1_000;

/** A key that can give an idle worker a job. The workers that share a watch share this object too. */
export interface TurnKey {
  readonly key: string;
  /** The worker that the key names to go first; see `Peers.rank`. */
  readonly firstWorker: string | undefined;
  /** The wall-clock time at which a delayed job is due, or -Infinity. */
  readonly dueMs: number;
  /** Null unless the key is a waiting job. */
  readonly job: WaitingJob | null;
}

interface WaitingJob {
  readonly kv: KeyValue;
  readonly priority: number;
  readonly group: string | undefined;
  readonly revision: number;
}

interface Turn extends Pick<TurnKey, 'dueMs' | 'job'> {
  /** The number of steps for which this worker leaves the key to those that rank before it. */
  readonly steps: number;
  /** The monotonic time from which the steps count. Null while the job waits for one that must start before it. */
  sinceMs: number | null;
  /** A turn lies `ahead` until its time has `come`, and is `taken` once the worker has looked at the queue for it. */
  state: 'ahead' | 'come' | 'taken';
}

/** Returns null for a key of another kind. */
export function parseTurnKey(keys: JobKeys, key: string, kv: KeyValue): TurnKey | null {
  switch (keys.identify(key).kind) {
    case 'waiting': {
      // Each client with an idle worker parses every job, so the value is read only if the job may be in a group.
      const { group, firstWorker } = keys.mayHaveGroup(key) ? keys.readLeniently(kv).progress : {};
      const priority = priorityAt(keys.parse(key).ownerOrTime);
      const job = { kv, priority, group, revision: kv.modRevision };
      return { key, firstWorker, dueMs: Number.NEGATIVE_INFINITY, job };
    }
    case 'delayed':
      return { key, firstWorker: undefined, dueMs: dueMs(keys, kv), job: null };
    case 'groups':
      return { key, firstWorker: kv.valueText, dueMs: Number.NEGATIVE_INFINITY, job: null };
    default:
      return null;
  }
}

export class WorkerTurns {
  readonly #clock: Clock;
  readonly #peers: Peers;
  /** By key. Empty while the worker does not watch the queue. */
  readonly #turns: Map<string, Turn> = new Map();
  /** The newest job at the last restart. Jobs up to this revision count as having arrived together. */
  #restartRevision = 0;
  #roundTripMs = 0;
  #retry = { atMs: 0, delayMs: STEP_MS_MIN };

  constructor(clock: Clock, peers: Peers) {
    this.#clock = clock;
    this.#peers = peers;
  }

  get size(): number {
    return this.#turns.size;
  }

  /** The number of keys other than delayed jobs. */
  get undelayedCount(): number {
    let count = 0;
    for (const { dueMs } of this.#turns.values()) if (dueMs === Number.NEGATIVE_INFINITY) count += 1;
    return count;
  }

  /** The number of waiting jobs that are left to other workers for now. */
  get jobsAhead(): number {
    let count = 0;
    for (const { job, state } of this.#turns.values()) if (job !== null && state === 'ahead') count += 1;
    return count;
  }

  add({ key, firstWorker, dueMs, job }: TurnKey): void {
    const steps = Math.floor(Math.log2(this.#peers.rank(key, firstWorker) + 1));
    this.#turns.set(key, { dueMs, job, steps, sinceMs: null, state: 'ahead' });
  }

  delete(key: string): void {
    this.#turns.delete(key);
  }

  /** Deletes jobs of `ownJobsAfter` before the watch shows their claim. A later put of the same key stays. */
  onClaimed(jobs: readonly StateKey[]): void {
    for (const { key, revision } of jobs) {
      const keyText = toText(toKey(key));
      if (this.#turns.get(keyText)?.job?.revision === revision) this.#turns.delete(keyText);
    }
  }

  /**
   * Returns the waiting jobs, if this worker goes first for each, and each was put after `revision` and the last restart.
   * Returns null otherwise, and if a job is due or a group needs a check.
   *
   * A restart follows the watch's own read. If that was cut off at its limit, its last key is here for as long as the
   * watch runs. So the result is null unless the watch shows every waiting job, and the first delayed one.
   */
  ownJobsAfter(revision: number): KeyValue[] | null {
    const knownRevision = Math.max(revision, this.#restartRevision);
    const wallMs = this.#clock.date().getTime();
    const jobs: KeyValue[] = [];
    for (const { job, steps, dueMs } of this.#turns.values()) {
      if (dueMs > wallMs) continue;
      if (job === null || steps > 0 || job.revision <= knownRevision) return null;
      jobs.push(job.kv);
    }
    return jobs;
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

  /** Updates the average round trip, which sets the length of a step. */
  onWrite(roundTripMs: number): void {
    this.#roundTripMs = (this.#roundTripMs + Math.min(roundTripMs, STEP_MS_MAX)) / 2;
  }

  /** Returns null for a key that the worker's watch has not shown. */
  hasCome(key: string): boolean | null {
    const turn = this.#turns.get(key);
    return turn === undefined ? null : turn.state !== 'ahead' || turn.steps === 0;
  }

  /** Marks the turns that have come. Returns the time, in milliseconds, until an idle worker should read the queue. */
  advance(): number {
    let waitMs = Number.POSITIVE_INFINITY;
    if (this.#turns.size === 0) return waitMs;
    const [nowMs, wallMs, stepMs] = [this.#clock.now(), this.#clock.date().getTime(), this.stepMs];
    const urgent = this.#mostUrgentAhead();
    const groupsAhead = new Set<string | undefined>();
    for (const [key, turn] of this.#turns) {
      const { job, steps, dueMs } = turn;
      // The steps do not count while the job could not be claimed, or the turns of all workers would come at once.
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

  /** Called when the worker reads the queue, or takes its head from the watch. */
  take(): void {
    let delayMs = Math.min(2 * this.#retry.delayMs, RETRY_MS_MAX);
    for (const turn of this.#turns.values()) {
      if (turn.state !== 'come') continue;
      turn.state = 'taken';
      delayMs = Math.max(STEP_MS_MIN, this.stepMs);
    }
    this.#retry = { atMs: this.#clock.now() + delayMs, delayMs };
  }

  /** Under a test's fake timers, a step might never pass. */
  get stepMs(): number {
    if (this.#clock.isFaked?.()) return 0;
    return Math.min(Math.max(STEP_MS_MIN, Math.ceil(STEP_ROUND_TRIPS * this.#roundTripMs)), STEP_MS_MAX);
  }

  #mostUrgentAhead(): { readonly priority: number; readonly revision: number } {
    let urgent = { priority: Number.NEGATIVE_INFINITY, revision: 0 };
    for (const { job, state } of this.#turns.values())
      if (job !== null && state === 'ahead' && job.priority > urgent.priority) urgent = job;
    return urgent;
  }
}
