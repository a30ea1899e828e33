/**
 * Keeps the busy workers of a queue from racing for the first jobs of a backlog, without making them wait.
 *
 * A busy worker takes the first jobs until it loses a race. For a short period it then looks elsewhere:
 *
 * 1. In its **share**: the jobs whose id hashes to it. Shares do not overlap, and the store leaves out the other jobs.
 * 2. Once its share cannot fill its slots, at a **random** place among the first jobs that are neglected: they have
 *    waited through several of this worker's reads, so their own workers are probably full.
 *
 * The winner of the race goes on with the first jobs, so no job starves. If there is nowhere else to look, as with a
 * single job of the highest priority, the loser waits for its turns like an idle worker.
 */
import type { Clock } from '../../../../client/kv/clock.ts';
import type { KeyValue } from '../../../../client/kv/key-value.ts';
import { type JobKeys, priorityAt } from '../../records/job-keys.ts';
import type { Peers } from './peers.ts';
import type { QueueHead, Share } from './queue-head.ts';
import type { WorkerTurns } from './worker-turns.ts';

/** The period grows with the number of workers, so that the rate of lost races does not. */
const PERIOD_STEPS_PER_WORKER = 2;
const PERIOD_MS_MAX = 2_000;
/** A random place is one of this many for each worker, as far as `WINDOW_JOBS` allows: each claim reads them all. */
const PLACES_PER_WORKER = 2;
const WINDOW_JOBS = 64;
/** Large claims exceed `WINDOW_JOBS` to have this many places. */
const PLACES_MIN = 4;
/** A worker with a free slot would have taken its job while another has read the queue this often. */
const NEGLECTED_AFTER_READS = 4;

/** Where a worker looks after a lost race. */
export type Spreading = 'share' | 'random' | 'none';

export class Contention {
  readonly #clock: Clock;
  readonly #keys: JobKeys;
  readonly #peers: Peers;
  readonly #turns: WorkerTurns;
  /** How each period begins. */
  readonly #firstSpreading: Spreading;
  /** Null unless the worker has recently lost a race. `hasJustLost` holds until it has claimed a job again. */
  #period: { readonly untilMs: number; spreading: Spreading; hasJustLost: boolean } | null = null;
  /** The revisions of the worker's latest reads, oldest first. */
  readonly #readRevisions: number[] = [];

  constructor(clock: Clock, keys: JobKeys, peers: Peers, turns: WorkerTurns, firstSpreading: Spreading) {
    this.#clock = clock;
    this.#keys = keys;
    this.#peers = peers;
    this.#turns = turns;
    this.#firstSpreading = firstSpreading;
  }

  get isActive(): boolean {
    return this.#period !== null;
  }

  /** The share to read now, or after the next lost race. Null if the worker would not look there. */
  get share(): Share | null {
    return (this.#period?.spreading ?? this.#firstSpreading) === 'share' ? this.#peers.share : null;
  }

  /** Ends a period whose time is up. Called only between claims, so that a read and the choice from it agree. */
  expire(): void {
    if (this.#period !== null && this.#clock.now() >= this.#period.untilMs) this.#period = null;
  }

  onLostRace(): void {
    const { count } = this.#peers;
    if (count === 1) return;
    const untilMs = this.#clock.now() + Math.min(PERIOD_STEPS_PER_WORKER * count * this.#turns.stepMs, PERIOD_MS_MAX);
    // Random choices keep colliding. If that extended the period, the worker would never return to its share.
    if (this.#period?.spreading === 'random') this.#period.hasJustLost = true;
    else this.#period = { untilMs, spreading: this.#firstSpreading, hasJustLost: true };
    this.#turns.restart();
  }

  onClaimed(): void {
    if (this.#period !== null) this.#period.hasJustLost = false;
  }

  /** Returns the number of jobs among which the worker chooses up to `count`. */
  window(count: number): number {
    if (this.#period?.spreading !== 'random') return count;
    const places = Math.min(PLACES_PER_WORKER * this.#peers.count, Math.floor(WINDOW_JOBS / count));
    return count * Math.max(PLACES_MIN, places);
  }

  /** Returns the keys of the jobs to try instead of the first ones, or null. All have the highest waiting priority. */
  choosePart(head: QueueHead, count: number): ReadonlySet<string> | null {
    if (this.#period === null || this.#period.spreading === 'none') return null;
    const jobs = this.#mostUrgent(head);
    if (this.#period.spreading === 'random') return this.#randomPart(jobs, count);
    // etcd does not filter a read by share.
    const own = jobs.map(({ keyText }) => keyText).filter((key) => this.#peers.rank(key) === 0);
    if (own.length < count && [...head.first, ...jobs].some((kv) => this.#isWorthTakingOver(kv)))
      this.#period.spreading = 'random';
    return new Set(own);
  }

  /** Called with the revision of each head of the queue. */
  onRead(revision: number): void {
    if (this.#readRevisions.push(revision) > NEGLECTED_AFTER_READS) this.#readRevisions.shift();
  }

  /**
   * Whether this worker should act on a key now. A key that its watch has not shown has no turns, and is left to its first
   * worker only during a period.
   */
  isOwnTurn(key: string, firstWorker?: string): boolean {
    return this.#turns.hasCome(key) ?? (!this.isActive || this.#peers.rank(key, firstWorker) === 0);
  }

  /** Whether a busy worker that has found nothing elsewhere may race for one of the first jobs. */
  mayRaceFor(modRevision: number): boolean {
    if (this.#period === null) return true;
    return this.#period.spreading !== 'share' && !this.#period.hasJustLost && this.#isNeglected(modRevision);
  }

  #randomPart(jobs: readonly KeyValue[], count: number): ReadonlySet<string> | null {
    const keys = jobs
      .slice(0, this.window(count))
      .filter(({ keyText, modRevision }) => this.#isNeglected(modRevision) || this.#peers.rank(keyText) === 0)
      .map(({ keyText }) => keyText);
    const places = Math.ceil(keys.length / count);
    return places > 1 ? new Set(keys.slice(count * Math.floor(places * this.#clock.random()))) : null;
  }

  /** Few jobs of groups wait at a time, so a random choice among them mostly loses. They pass on by their turns. */
  #isWorthTakingOver(job: KeyValue): boolean {
    return this.#isNeglected(job.modRevision) && this.#keys.readLeniently(job).progress.group === undefined;
  }

  #isNeglected(modRevision: number): boolean {
    return modRevision <= (this.#readRevisions.at(-NEGLECTED_AFTER_READS) ?? 0);
  }

  #mostUrgent({ first, waiting }: QueueHead): KeyValue[] {
    const priorityOf = ({ keyText }: KeyValue): number => priorityAt(this.#keys.parse(keyText).ownerOrTime);
    const highest = Math.max(...[...first, ...waiting.slice(0, 1)].map(priorityOf));
    return waiting.filter((kv) => priorityOf(kv) === highest);
  }
}
