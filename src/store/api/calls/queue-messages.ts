/**
 * What a worker and a queue's dispatcher say to each other; see docs/internals/queue.md. Messages arrive in order until
 * either side ends the stream. A side that cannot deliver a message must end the stream.
 */
import type { JobProgress, RunOptions } from './job-record.ts';

/** Opens a stream. */
export interface WorkerHello {
  readonly name: string;
  /** The mod revision of the worker's key. Rewriting that key fences every step of this stream. */
  readonly revision: number;
  readonly concurrency: number;
  /** How long the worker has to report an outage once its lease has ended. */
  readonly graceMs: number;
  /** These three are undefined unless the worker was given them. Each job's own option then applies. */
  readonly attempts: RunOptions['attempts'];
  readonly groupConcurrency: RunOptions['groupConcurrency'];
  readonly rateLimit: RunOptions['rateLimit'];
  /** The jobs that take up its slots. */
  readonly running: readonly RunningJob[];
  /** Whether the worker has lost an earlier lease. */
  readonly hasLostLease: boolean;
  /** For how long the worker assumes that dead workers have had the same outage as itself, or 0. */
  readonly outageMs: number;
  /** On the worker's monotonic clock. */
  readonly sentAtMs: number;
}

export interface RunningJob {
  readonly id: string;
  /** For how long the job should still run alone, because it is a suspect, or 0. */
  readonly aloneMs: number;
}

/** A job whose handler has returned without ending the attempt itself. */
export interface Completion {
  readonly id: string;
  readonly token: number;
  readonly group: string | null;
  /** Whether the job's state keys lie in the range that release 0.4 added. */
  readonly isNewer: boolean;
  /** Whether the producer chose the id, which is then kept for deduplication. */
  readonly isNamed: boolean;
  /** The stored form of the job's outcome, which is kept for `keepMs`. Null if none is kept. */
  readonly outcome: string | null;
  readonly keepMs: number;
}

export interface ToDispatcher {
  readonly completions: readonly Completion[];
  /** The ids of jobs that have left their slots in any other way. */
  readonly freed: readonly string[];
  /** Whether this message answers a `ping`. */
  readonly isPong: boolean;
  /** Whether the worker wants no more jobs. The dispatcher answers with `closed`. */
  readonly isClosing: boolean;
  /** On the worker's monotonic clock. */
  readonly sentAtMs: number;
}

export interface DispatchedJob {
  readonly id: string;
  /** The value of the job's key under `active/`. */
  readonly progress: string;
  /** The same, for a worker in the dispatcher's thread, which then need not parse it. */
  readonly parsed?: JobProgress | undefined;
  /** Null if the job has no value, because someone has deleted it. */
  readonly body: string | null;
}

/** A step has committed. */
export interface StepResult {
  readonly type: 'step';
  /** How many of the worker's unanswered completions the step has stored, oldest first. */
  readonly completed: number;
  readonly jobs: readonly DispatchedJob[];
  /** The step's revision, which is the fencing token of its claims. */
  readonly token: number;
  /** A time on the worker's monotonic clock at which the step had not been sent yet. */
  readonly sentAtMs: number;
}

export type ToWorker =
  | StepResult
  | { readonly type: 'ping' }
  /** One of the worker's jobs was cancelled, so it should read its claims. */
  | { readonly type: 'cancelled' }
  /** No step will claim another job for the closing worker. */
  | { readonly type: 'closed' }
  /** An error that the dispatcher survives. */
  | { readonly type: 'error'; readonly error: unknown }
  /** The last message. A step of this stream may still commit. `error` is null if the worker may reconnect at once. */
  | { readonly type: 'end'; readonly error: unknown };

/** The worker's end of a stream. Neither method throws, or delivers a message before it returns. */
export interface QueueStream {
  send(message: ToDispatcher): void;
  /** Ends the stream without an `end` message. */
  close(): void;
}

/** Which queue a worker serves. */
export interface QueueAddress {
  /** The prefix of the queue's namespace, which is empty outside a namespace. */
  readonly namespace: Uint8Array;
  /** The prefix of the queue's keys within its namespace. */
  readonly prefix: string;
}
