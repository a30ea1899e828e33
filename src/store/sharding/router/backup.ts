import { ascending, type Shard } from '../../api/shard.ts';
import { TRUSTED } from '../../machine/auth/principal.ts';
import { rowKey } from '../../machine/mvcc/row.ts';
import type { Page } from '../../machine/portable-state.ts';
import { successorsOf } from '../map.ts';
import type { CommandResult, CompactionHold, QueryReplies } from '../messages.ts';
import type { Caller } from './blocked-requests.ts';
import { type Continuation, done, PAUSE, sendCommand, sendQuery, Task, type TaskContext } from './task.ts';

/** How long a step of a backup waits for a group that is down. It outlasts an election. */
const BLOCKED_MS_MAX = 8_000;

/**
 * Returns the `Caller` for a step of a backup. If a group that is down blocks the step, the router fails it with an
 * error that names the group.
 */
export function backupCaller(nowMs: number): Caller {
  return {
    principal: TRUSTED,
    bytes: 0,
    retriesWhenBlocked: false,
    sinceMs: nowMs,
    deadlineMs: Number.POSITIVE_INFINITY,
    giveUpAtMs: nowMs + BLOCKED_MS_MAX,
  };
}

/**
 * Tells every shard to delay compaction, so that a backup can read its history, and returns the shards. If a shard
 * splits or merges later, the new shard inherits the delay.
 */
export class CompactionHoldTask extends Task<readonly Shard[]> {
  readonly hold: CompactionHold;

  constructor(hold: CompactionHold) {
    super();
    this.hold = hold;
  }

  begin({ map }: TaskContext): Continuation<readonly Shard[]> {
    const { hold } = this;
    return this.afterAll(
      map.shards.map(({ group, epoch }) => sendCommand(group, { type: 'reprieve', epoch, hold })),
      'onResults',
    );
  }

  onResults({ map }: TaskContext, results: CommandResult[]): Continuation<readonly Shard[]> {
    const isGranted = results.length > 0 && results.every(({ type }) => type === 'done');
    return isGranted ? done(map.shards) : this.after(PAUSE, 'begin');
  }
}

/** The part of a shard that a backup at `revision` has yet to read, starting at the row key `from`. */
export interface BackupCursor {
  readonly type: 'unsaved';
  readonly shard: Shard;
  readonly revision: number;
  readonly from: string;
  /** Reads every row, which needs the history since this revision. Default: only the rows that are live at `revision`. */
  readonly historyFrom?: number;
}

export type BackupPage = { readonly rows: Page; readonly rest: readonly BackupCursor[] } | 'compacted';

/**
 * Reads one page of a backup. Splits and merges preserve row keys, so a shard's successors continue from the same
 * cursor, each within the range that the cursor covers.
 */
export class BackupPageTask extends Task<BackupPage> {
  readonly cursor: BackupCursor;

  constructor(cursor: BackupCursor) {
    super();
    this.cursor = cursor;
  }

  begin({ map }: TaskContext): Continuation<BackupPage> {
    const { shard, revision, from, historyFrom } = this.cursor;
    const rest = successorsOf(map, shard).map((successor) => ({
      ...this.cursor,
      shard: { ...successor, from: ascending(successor.from, shard.from)[1], to: ascending(successor.to, shard.to)[0] },
    }));
    if (rest.some((one) => one.shard.group !== shard.group || one.shard.epoch !== shard.epoch))
      return done({ rows: [], rest });
    const span = { single: false, from: shard.from, to: shard.to };
    const type = historyFrom === undefined ? 'liveRows' : 'rows';
    return this.after(sendQuery(shard.group, { type, epoch: shard.epoch, span, revision, writes: 0, from }), 'onRows');
  }

  onRows(context: TaskContext, page: QueryReplies['liveRows']): Continuation<BackupPage> {
    const { cursor } = this;
    if (page === 'outdated') return this.after(this.backOff(context), 'begin');
    if (page.compacted > (cursor.historyFrom ?? cursor.revision)) return done('compacted');
    return done({
      rows: page.rows,
      rest: page.to < rowKey(cursor.revision + 1, 0) ? [{ ...cursor, from: page.to }] : [],
    });
  }
}
