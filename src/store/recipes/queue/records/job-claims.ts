/** The writes with which a dispatcher claims and completes jobs. */
import { attemptsMaxOf, hasCrashedForGood, progressFormat } from '../../../api/calls/job-record.ts';
import type { Completion, WorkerHello } from '../../../api/calls/queue-messages.ts';
import type { Operation } from '../../../api/kv_pb.ts';
import type { KeyValue } from '../../../client/kv/key-value.ts';
import { op } from '../../../client/kv/operations.ts';
import { isBlank } from './job-body.ts';
import { isNewer, type JobKeys, type JobProgress } from './job-keys.ts';
import { completionWrites } from './job-outcomes.ts';
import type { Candidate } from './queue-head.ts';

const KEYS_PER_COMPLETION = 6;
/** Maximum UTF-8 bytes per UTF-16 code unit. */
const UTF8_BYTES_MAX = 3;

export interface Claim {
  readonly job: Candidate;
  /** The value of the job's key under `active/`, as text and parsed. */
  readonly progress: string;
  readonly parsed: JobProgress;
  readonly writes: readonly Operation[];
  /** Reads the job's body. Must be part of the claim's transaction, because a debounced job's value can change. */
  readonly read: Operation;
}

/**
 * Returns the operations that claim a job for a worker.
 * @param startedAtMs  wall-clock time of the claim
 */
export function claimJob(keys: JobKeys, job: Candidate, worker: WorkerHello, startedAtMs: number): Claim {
  const parsed = nextAttempt(job.progress, worker, startedAtMs);
  const progress = progressFormat.write(parsed);
  const put = op.put(keys.stateKey('active', worker.name, job.id, isNewer(job.progress)), progress);
  return { job, progress, parsed, writes: [op.delete(job.key), put], read: op.get(keys.body(job.id)) };
}

/** Returns a job's JSON value, or null if its body was deleted or is blank. */
export function valueIn(body: KeyValue | undefined): string | null {
  return body === undefined || isBlank(body) ? null : body.valueText;
}

/**
 * Returns the job's key under `active/`. While the worker holds the job, that key's create revision is the completion's
 * fencing token.
 */
export function claimKey(keys: JobKeys, worker: string, completion: Completion): string {
  return keys.stateKey('active', worker, completion.id, completion.isNewer);
}

/** Returns the writes that complete a job and free its group slot. The caller must arrange a check of the group. */
export function completeJob(keys: JobKeys, worker: string, completion: Completion): Operation[] {
  const writes = completionWrites(keys, completion);
  writes.push(op.delete(claimKey(keys, worker, completion)));
  if (completion.group !== null) writes.push(op.delete(keys.slots(completion.group) + completion.id));
  return writes;
}

/** Returns an upper estimate of the bytes that a completion adds to a message or a transaction. */
export function completionBytes({ id, group, outcome }: Completion): number {
  return UTF8_BYTES_MAX * (KEYS_PER_COMPLETION * (id.length + (group?.length ?? 0)) + (outcome?.length ?? 0));
}

/**
 * Returns the receipt value that records a committed completion. A worker's completions commit in order, so its receipt
 * names only the last one.
 */
export function receiptFor({ token, id }: Completion): string {
  return `${token}/${id}`;
}

function nextAttempt(progress: JobProgress, worker: WorkerHello, startedAtMs: number): JobProgress {
  const attempts = progress.attempts + 1;
  const graceMs = attempts >= attemptsMaxOf(progress, worker.attempts) ? worker.graceMs : undefined;
  if (hasCrashedForGood(progress, worker.attempts)) return { ...progress, attempts, graceMs };
  return {
    ...progress,
    attempts,
    graceMs,
    startedAtMs,
    finishedAtMs: undefined,
    worker: undefined,
    reported: undefined,
  };
}
