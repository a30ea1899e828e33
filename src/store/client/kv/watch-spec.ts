/** Checks the arguments of a watch. */

import { compareBytes } from '../../api/byte-string.ts';
import { isUnbounded, type KeyRange } from '../../api/span.ts';
import { type Bytes, toText } from './bytes.ts';
import {
  DELETES_ONLY,
  MARKS_BATCHES,
  REPORTS_START,
  WANTS_PREVIOUS,
  WATCH_OPTIONS,
  type WatchProgressOptions,
} from './change.ts';
import { InvalidArgumentError } from './errors.ts';
import { positive, wholeNumber } from './operations.ts';
import { checkOptions } from './options/check-options.ts';
import { prefixOf } from './scope.ts';
import { type Selection, toKeyRange } from './selection.ts';
import { CursorCodec } from './watch-cursor.ts';
import { type Checkpoint, startOf } from './watch-position.ts';

export interface WatchSpec {
  readonly range: KeyRange;
  readonly start: Checkpoint;
  /** Whether `start` comes from a cursor. */
  readonly isResumed: boolean;
  /**
   * Whether to include previous values. If one is compacted, `required` does not deliver the change without it, and
   * `wanted` does.
   */
  readonly previous: 'none' | 'wanted' | 'required';
  readonly deletesOnly: boolean;
  readonly marksBatches: boolean;
  readonly reportsStart: boolean;
  /** Interval of progress reports, or null if the watch yields only changes. */
  readonly progressIntervalMs: number | null;
  readonly cursors: CursorCodec;
}

type InternalOptions = Partial<
  Record<typeof DELETES_ONLY | typeof MARKS_BATCHES | typeof REPORTS_START | typeof WANTS_PREVIOUS, boolean>
>;

export function toWatchSpec(
  store: object,
  keys: Bytes | Selection,
  options: Partial<WatchProgressOptions> & InternalOptions,
): WatchSpec {
  checkOptions('watch()', options, WATCH_OPTIONS);
  const { initial = false, previous = false } = options;
  const {
    [DELETES_ONLY]: deletesOnly = false,
    [MARKS_BATCHES]: marksBatches = false,
    [REPORTS_START]: reportsStart = false,
    [WANTS_PREVIOUS]: wantsPrevious = false,
  } = options;
  const range = toKeyRange(keys);
  const revision = wholeNumber(options.revision, 'revision');
  if (range.end.length > 0 && !isUnbounded(range.end) && compareBytes(range.key, range.end) >= 0) {
    throw new InvalidArgumentError(
      `watch range is empty: "from" must be less than "to" (got "${toText(range.key)}" and "${toText(range.end)}")`,
    );
  }
  const cursors = new CursorCodec(prefixOf(store), range);
  const after = cursors.decode(options.after);
  if (revision > 0 && (initial || after !== null)) {
    const other = initial ? 'initial' : 'after';
    throw new InvalidArgumentError(
      `watch options "${other}" and "revision" cannot be combined (got revision ${revision}): pass only one`,
    );
  }
  const start = after ?? startOf(initial ? 'initial' : 'events', revision);
  const intervalMs = options.progressIntervalMs;
  const progressIntervalMs = intervalMs === undefined ? null : positive(intervalMs, 'progressIntervalMs');
  return {
    range,
    start,
    isResumed: after !== null,
    previous: previous ? 'required' : wantsPrevious ? 'wanted' : 'none',
    deletesOnly,
    marksBatches,
    reportsStart,
    progressIntervalMs,
    cursors,
  };
}
