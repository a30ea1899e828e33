import type { Completion, StepResult, ToDispatcher, ToWorker, WorkerHello } from '../../../api/calls/queue-messages.ts';
import type { Clock } from '../../../client/kv/clock.ts';
import { LIMITS } from '../limits.ts';
import type { Claim } from '../records/job-claims.ts';
import { NEVER } from '../wake-up.ts';
import { aloneMs, Isolation } from '../worker/recovery/isolation.ts';

/** A job is claimed for a worker only if its last message is at most this old. Also the timeout of a ping. */
export const HEARD_MS = 100;

/** The dispatcher's end of a stream. */
export interface WorkerLink {
  /** Whether the worker runs in the dispatcher's thread, and so cannot be paused or partitioned independently of it. */
  readonly isLocal: boolean;
  send(message: ToWorker): void;
  /** Returns the error with which the stream must end, because its user lacks a permission, or null. */
  refusal?(): unknown;
}

/** The dispatcher's state for one connected worker. Times are on the dispatcher's monotonic clock. */
export class AttachedWorker {
  readonly hello: WorkerHello;
  readonly link: WorkerLink;
  readonly isolation: Isolation;
  /** Ids of the jobs that occupy the worker's slots. A handler may outlive its claim. */
  readonly running: Set<string> = new Set();
  /** Job completions reported by the worker that have not been committed yet, oldest first. */
  readonly completions: Completion[] = [];
  /**
   * If the worker has just recovered from an outage: until this time, other workers' expired leases count as outages
   * and not crashes.
   */
  readonly outageUntilMs: number;
  /**
   * The lease and value of the worker's key. Null until the key is read, and whenever it or a claim must be verified
   * again.
   */
  registration: { readonly lease: bigint; readonly dedicatedTo: string } | null = null;
  /** Whether a job was cancelled, and the worker has not been notified yet. */
  hasCancellation = false;
  /** When the worker's own rate limit may have a free permit again. */
  blockedUntilMs: number = Number.NEGATIVE_INFINITY;
  /** Deadline for the pong. `NEVER` if no ping is outstanding, or if the worker is already considered unresponsive. */
  pongDueAtMs: number = NEVER;
  readonly #clock: Clock;
  /** By id, the time until which each running job that is suspected of crashing its workers should run alone. */
  readonly #suspects: Map<string, number> = new Map();
  #state: 'open' | 'closing' | 'closed' = 'open';
  #contact: 'answering' | 'pinged' | 'silent' = 'answering';
  #heardAtMs: number;
  /** Lower bound on the worker's monotonic clock minus the dispatcher's. */
  #clockOffsetMs: number;
  #bytesSincePong = 0;

  constructor(clock: Clock, hello: WorkerHello, link: WorkerLink) {
    this.#clock = clock;
    this.hello = hello;
    this.link = link;
    this.isolation = new Isolation(clock, hello.attempts);
    this.#heardAtMs = clock.now();
    this.#clockOffsetMs = hello.sentAtMs - this.#heardAtMs;
    this.outageUntilMs = this.#heardAtMs + hello.outageMs;
    for (const job of hello.running) this.#addJob(job.id, job.aloneMs);
  }

  /** Whether the worker may be given work, at once or after a ping. */
  get isAvailable(): boolean {
    return this.registration !== null && this.#state === 'open' && this.#contact !== 'silent';
  }

  /** Number of free slots once the pending completions are committed. */
  get freeSlots(): number {
    return this.hello.concurrency - this.running.size + this.completions.length;
  }

  get aloneUntilMs(): number {
    return this.#suspects.values().reduce((a, b) => Math.max(a, b), Number.NEGATIVE_INFINITY);
  }

  wasHeardSince(sinceMs: number): boolean {
    return this.link.isLocal || (this.#contact === 'answering' && this.#heardAtMs >= sinceMs);
  }

  /** Converts a dispatcher time to the worker's clock, erring on the early side. */
  toWorkerTime(atMs: number): number {
    return atMs + this.#clockOffsetMs;
  }

  receive({ completions, freed, isPong, isClosing, sentAtMs }: ToDispatcher): void {
    this.#heardAtMs = this.#clock.now();
    this.#clockOffsetMs = sentAtMs - this.#heardAtMs;
    for (const completion of completions) {
      this.completions.push(completion);
      this.#suspects.delete(completion.id);
    }
    for (const id of freed) this.#removeJob(id);
    if (isClosing && this.#state === 'open') this.#state = 'closing';
    if (!isPong) return;
    this.#contact = 'answering';
    this.pongDueAtMs = NEVER;
    this.#bytesSincePong = 0;
  }

  ping(): void {
    if (this.link.isLocal || this.#contact !== 'answering') return;
    this.#contact = 'pinged';
    this.pongDueAtMs = this.#clock.now() + HEARD_MS;
    this.link.send({ type: 'ping' });
  }

  onPongOverdue(): void {
    this.#contact = 'silent';
    this.pongDueAtMs = NEVER;
  }

  /** Notifies the worker of a cancellation, and confirms its request to close. Call it only while no step is in flight. */
  sendNotices(): void {
    if (this.hasCancellation) this.link.send({ type: 'cancelled' });
    this.hasCancellation = false;
    if (this.#state !== 'closing') return;
    this.#state = 'closed';
    this.link.send({ type: 'closed' });
  }

  /** Sends the worker its share of a committed dispatch step: acknowledged completions and newly claimed jobs. */
  deliver(
    step: Omit<StepResult, 'type' | 'jobs'>,
    claims: readonly (Claim & { readonly body: string | null })[],
  ): void {
    for (const { id } of this.completions.splice(0, step.completed)) this.#removeJob(id);
    const jobs = claims.map(({ job, progress, parsed, body }) => {
      this.#addJob(job.id, aloneMs(job.progress.stalls));
      this.#bytesSincePong += progress.length + (body?.length ?? 0);
      return { id: job.id, progress, parsed: this.link.isLocal ? parsed : undefined, body };
    });
    this.link.send({ type: 'step', ...step, jobs });
    // Flow control: on a slow link, more jobs in flight would hold up the renewals of the worker's lease.
    if (this.#bytesSincePong >= LIMITS.batchBytes) this.ping();
  }

  #addJob(id: string, aloneForMs: number): void {
    this.running.add(id);
    if (aloneForMs > 0) this.#suspects.set(id, this.#clock.now() + aloneForMs);
  }

  #removeJob(id: string): void {
    this.running.delete(id);
    this.#suspects.delete(id);
  }
}
