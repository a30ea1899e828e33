import { count, flag, nullable, oneOf, record, text } from '../../../../kernel/data/schema.ts';
import type { PutRequest } from '../../../api/kv_pb.ts';
import type { Clock } from '../../kv/clock.ts';
import type { KeyValue } from '../../kv/key-value.ts';
import { op } from '../../kv/operations.ts';
import { distinctMicros, keyPrefix } from '../names.ts';
import { JobKeys } from '../queue/records/job-keys.ts';
import { SKIPPED_RANGES_MAX, type SkippedRange, skippedRangesV1 } from './skipped-runs.ts';

/** How the latest attempt at a run ended. */
export interface LastRun {
  /** The time for which the run was scheduled, or at which it was triggered. */
  readonly at: Date;
  readonly finishedAt: Date;
  /** A run is `skipped` if it missed `startingDeadlineSeconds`. */
  readonly outcome: 'completed' | 'failed' | 'skipped';
  /** The error's message, cut to 1,000 characters, or null unless the attempt failed. */
  readonly error: string | null;
  /** Number of the attempt, starting at 1. */
  readonly attempt: number;
  /** Whether `triggerCron` started the run. */
  readonly isTriggered: boolean;
}

type StoredLastRun = Omit<LastRun, 'at' | 'finishedAt'> & { readonly atMs: number; readonly finishedAtMs: number };

const lastRunV1 = record<StoredLastRun>({
  atMs: ['atMs', count],
  finishedAtMs: ['finishedAtMs', count],
  outcome: ['outcome', oneOf('completed', 'failed', 'skipped')],
  error: ['error', nullable(text)],
  attempt: ['attempt', count],
  isTriggered: ['isTriggered', flag],
});

const TRIGGER = 'trigger-';

/**
 * The key layout of a cron, below `cron/NAME/`. It is that of a queue (see `JobKeys`), plus:
 *
 *     claims/TIME          the id of the schedule that executes the run at TIME
 *     claims/skipped       the latest due times that did not run
 *     _last-run            how the latest attempt ended
 *
 * They sort before `delayed/`, because workers of version 0.2 parse every key from there to `workers/` as a state key.
 * Version 0.3 never reads `claims/skipped`, and deletes it only when it removes the cron.
 *
 * A job is a schedule, whose id is `PATTERN ZONE`, or a triggered run, whose id is `trigger-RANDOM`. Its body is the
 * time of its run.
 */
export class CronKeys {
  readonly jobs: JobKeys;
  readonly claims: string;
  readonly skipped: string;
  readonly lastRun: string;

  constructor(name: string) {
    const prefix = keyPrefix('cron', name);
    this.jobs = new JobKeys(prefix);
    this.claims = `${prefix}claims/`;
    this.skipped = `${this.claims}skipped`;
    this.lastRun = `${prefix}_last-run`;
  }

  putSkipped(ranges: readonly SkippedRange[]): PutRequest {
    const newest = ranges.toSorted((a, b) => b.toMs - a.toMs).slice(0, SKIPPED_RANGES_MAX);
    return op.put(this.skipped, JSON.stringify(skippedRangesV1.save(newest)));
  }

  putLastRun({ at, finishedAt, ...rest }: LastRun): PutRequest {
    const stored = { atMs: at.getTime(), finishedAtMs: finishedAt.getTime(), ...rest };
    return op.put(this.lastRun, JSON.stringify(lastRunV1.save(stored)));
  }
}

/** Returns null if the key holds anything else. */
export function parseLastRun(kv: KeyValue): LastRun | null {
  const stored = jsonOrNull(kv);
  if (lastRunV1.check(stored, 'ignore') !== null) return null;
  const { atMs, finishedAtMs, ...rest } = lastRunV1.load(stored);
  return { at: new Date(atMs), finishedAt: new Date(finishedAtMs), ...rest };
}

/** Returns the time in a job's body, or null if the key holds anything else. */
export function parseBody(kv: KeyValue): Date | null {
  const stored = jsonOrNull(kv);
  return typeof stored === 'string' && !Number.isNaN(Date.parse(stored)) ? new Date(stored) : null;
}

/** Returns no ranges if the key is absent or holds anything else. */
export function parseSkipped(kv: KeyValue | undefined): readonly SkippedRange[] {
  const stored = kv && jsonOrNull(kv);
  return skippedRangesV1.check(stored, 'ignore') === null ? skippedRangesV1.load(stored) : [];
}

export function newTriggerId(clock: Clock): string {
  return `${TRIGGER}${distinctMicros(clock).toString(36)}${clock.random().toString(36).slice(2, 10)}`;
}

export function isTrigger(id: string): boolean {
  return id.startsWith(TRIGGER);
}

function jsonOrNull(kv: KeyValue): unknown {
  try {
    return kv.json();
  } catch {
    return null;
  }
}
