import { jsonOrNull, LAST_RUN_KEY, type LastRun, lastRunV1 } from '../../api/calls/cron-state.ts';
import type { PutRequest } from '../../api/kv_pb.ts';
import type { Clock } from '../../client/kv/clock.ts';
import type { KeyValue } from '../../client/kv/key-value.ts';
import { op } from '../../client/kv/operations.ts';
import { distinctMicros, keyPrefix } from '../names.ts';
import { JobKeys } from '../queue/records/job-keys.ts';
import { SKIPPED_RANGES_MAX, type SkippedRange, skippedRangesV1 } from './skipped-runs.ts';

const TRIGGER = 'trigger-';

/**
 * The key layout of a cron, below `cron/NAME/`. It is that of a queue (see `JobKeys`), plus:
 *
 *     claims/TIME          the id of the schedule that executes the run at TIME
 *     claims/skipped       the latest due times that did not run
 *     _last-run            how the latest attempt ended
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
    this.lastRun = prefix + LAST_RUN_KEY;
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

/** Parses the record of skipped runs. Returns an empty list if the key is absent or malformed. */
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
