/** Moves rows in a split: the source reads them, a new group loads them, and the source purges them. */

import { hasWaitedForDisk } from '../../../kernel/disk-waits.ts';
import { afterPrefix, MAX_KEY, type Storage } from '../../../kernel/storage/storage.ts';
import type { Moment } from '../../../replication/state-machine.ts';
import { toByteString } from '../../api/byte-string.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import { owns } from '../../api/shard.ts';
import { includes, type Span } from '../../api/span.ts';
import type { StoreMachine } from '../../machine/machine.ts';
import { noteOutOfOrderChange } from '../../machine/mvcc/compaction.ts';
import { LATEST } from '../../machine/mvcc/index-nodes.ts';
import { ROWS, rowAfter, rowKey, rowPosition } from '../../machine/mvcc/row.ts';
import type { Versions } from '../../machine/mvcc/versions.ts';
import { takePage, untilDiskWait } from '../../machine/portable-state.ts';
import type { ShardingLimits } from '../limits.ts';
import type { GroupCommand, QueryReplies } from '../messages.ts';
import type { SplitState } from './split-state.ts';

/** The parts of a shard's or the core's state machine that hold rows. */
type RowSource = Pick<StoreMachine<unknown>, 'versions' | 'compaction'> & { readonly shardingLimits: ShardingLimits };

/** Number of rows that a purge reads before it deletes any. If it pauses, the rows not yet deleted are read again. */
const PURGE_READ_ROWS = 16;

/** Reads one page of history: the rows of `span`, from the row key `from` up to and including `revision`. */
export function readHistoryPage(
  { versions: { storage }, compaction, shardingLimits }: RowSource,
  { span, from, revision }: { readonly span: Span; readonly from: string; readonly revision: number },
): Exclude<QueryReplies['rows'], 'outdated'> {
  const end = rowKey(revision + 1, 0);
  const page = takePage(
    untilDiskWait(storage.entries(from, end)),
    shardingLimits.pageRowsMax,
    shardingLimits.historyPageBytesMax,
  );
  const [last] = page.at(-1) ?? [];
  const to = last === undefined || isEmpty(storage, rowAfter(last), end) ? end : rowAfter(last);
  return { rows: page.filter(([, row]) => includes(span, decodeRowKey(row))), to, compacted: compaction.revision };
}

/**
 * Appends a page of copied rows, ignoring any that are already loaded. Returns the row key from which the router must
 * continue, or `MAX_KEY` if the group has opened.
 */
export function loadPage(
  split: SplitState,
  versions: Versions,
  { from, to, rows }: GroupCommand & { type: 'load' },
): string {
  if (split.phase !== 'loading') return MAX_KEY;
  if (from > split.cursor || to <= split.cursor) return split.cursor;
  for (const [at, row] of rows) {
    if (at < split.cursor) continue;
    const kv = KeyValue.decode(row);
    const key = toByteString(kv.key);
    versions.append(key, kv, rowPosition(at).sub, versions.index.find(key, LATEST));
    split.cursor = rowAfter(at);
  }
  split.cursor = to;
  return to;
}

/**
 * Deletes the next page of rows whose keys a split has moved to another group, if the pause since the last page has
 * elapsed. Rows are visited oldest first, because the key index can only remove a key's oldest version.
 * If it waits for the disk, it sets `pausedPurge`, and must be called again before anything else is executed.
 */
export function purgePage(split: SplitState, { versions, shardingLimits }: RowSource, { slot, timeMs }: Moment): void {
  if (timeMs < split.wakeAtMs) return;
  const { pageRowsMax, historyPageBytesMax, purgePauseMs } = shardingLimits;
  const { purgeBound } = split;
  const end = purgeBound?.epoch === split.shard.epoch ? rowKey(purgeBound.revision + 1, 0) : afterPrefix(ROWS);
  const left = split.pausedPurge ?? { rows: pageRowsMax, bytes: historyPageBytesMax };
  split.pausedPurge = null;
  while (left.rows > 0 && left.bytes > 0) {
    const entries = versions.storage.entries(split.cursor, end);
    const rows = takePage(entries, Math.min(left.rows, PURGE_READ_ROWS), left.bytes);
    if (rows.length === 0) break;
    for (const [at, row] of rows) {
      const key = decodeRowKey(row);
      if (!owns(split.shard, key)) versions.purgeOldest(key);
      split.cursor = rowAfter(at);
      left.rows -= 1;
      left.bytes -= row.length;
      if (!hasWaitedForDisk()) continue;
      split.pausedPurge = left;
      return;
    }
  }
  noteOutOfOrderChange(versions, slot);
  split.purgeAtMs = timeMs + purgePauseMs;
  if (isEmpty(versions.storage, split.cursor, end)) split.phase = 'settled';
}

function isEmpty(storage: Storage, from: string, to: string): boolean {
  return takePage(storage.entries(from, to), 1).length === 0;
}

export function decodeRowKey(row: Uint8Array): string {
  return toByteString(KeyValue.decode(row).key);
}
