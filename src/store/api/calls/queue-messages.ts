/**
 * The messages between a worker and a queue's dispatcher; see docs/internals/queue.md. Messages arrive in order until
 * either side ends the stream. A side that cannot deliver a message must end the stream.
 */
import type { JobProgress, RunOptions } from './job-record.ts';

/** Opens a stream. */
export interface WorkerHello {
  readonly name: string;
  /**
   * The mod revision of the worker's key. Rewriting that key fences off all of the dispatcher's transactions for this
   * stream.
   */
  readonly revision: number;
  readonly concurrency: number;
  /** Grace period in which the worker can still report an outage after its lease expires. */
  readonly graceMs: number;
  /**
   * `attempts`, `groupConcurrency` and `rateLimit` are undefined unless set on the worker. If one is undefined, each
   * job's own option applies.
   */
  readonly attempts: RunOptions['attempts'];
  readonly groupConcurrency: RunOptions['groupConcurrency'];
  readonly rateLimit: RunOptions['rateLimit'];
  /** The jobs that currently occupy the worker's concurrency slots. */
  readonly running: readonly RunningJob[];
  /** Whether the worker has lost an earlier lease. */
  readonly hasLostLease: boolean;
  /** How much longer the worker assumes that dead workers were hit by the same outage as itself, or 0. */
  readonly outageMs: number;
  /** Send time on the worker's monotonic clock. */
  readonly sentAtMs: number;
}

export interface RunningJob {
  readonly id: string;
  /** How much longer the job should run in isolation because it is suspected of crashing workers, or 0. */
  readonly aloneMs: number;
}

/** A job whose handler has returned without completing or failing the job itself. */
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
  /** The ids of jobs that have freed their concurrency slots other than by a completion. */
  readonly freed: readonly string[];
  /** Whether this message answers a `ping`. */
  readonly isPong: boolean;
  /** Whether the worker wants no more jobs. The dispatcher answers with `closed`. */
  readonly isClosing: boolean;
  /** Send time on the worker's monotonic clock. */
  readonly sentAtMs: number;
}

export interface DispatchedJob {
  readonly id: string;
  /** The value of the job's key under `active/`. */
  readonly progress: string;
  /** `progress` in parsed form, which saves the parsing for a worker in the dispatcher's thread. */
  readonly parsed?: JobProgress | undefined;
  /** The job's value, or null if its key was deleted. */
  readonly body: string | null;
}

/** The result of a committed step: one dispatcher transaction, which stores completions and claims jobs. */
export interface StepResult {
  readonly type: 'step';
  /** How many of the worker's unacknowledged completions the step has stored, oldest first. */
  readonly completed: number;
  readonly jobs: readonly DispatchedJob[];
  /** The revision of the step's transaction, which is the fencing token of the jobs that it claimed. */
  readonly token: number;
  /** A lower bound of the time at which the step was sent, on the worker's monotonic clock. */
  readonly sentAtMs: number;
}

export type ToWorker =
  | StepResult
  | { readonly type: 'ping' }
  /** One of the worker's jobs was cancelled, so the worker should reread its claims to find out which. */
  | { readonly type: 'cancelled' }
  /** No step will claim another job for the closing worker. */
  | { readonly type: 'closed' }
  /** A non-fatal error of the dispatcher. */
  | { readonly type: 'error'; readonly error: unknown }
  /**
   * The stream's last message. A dispatcher transaction for this stream may still commit. `error` is null if the worker
   * may reconnect at once.
   */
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
