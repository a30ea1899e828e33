/**
 * The row that marks a backup without history. It is the progress of a finished compaction at the backup's revision,
 * with one further field. Releases up to 0.7 skip that field, and drop it when they restore the backup.
 */
import { concatBytes } from '../../../kernel/data/concat-bytes.ts';
import { fromByteString } from '../../api/byte-string.ts';
import { type Codec, message, read, write } from '../../api/codec.ts';
import { CompactionProgress } from '../../api/command_pb.ts';
import { COMPACTION } from '../../machine/mvcc/compaction.ts';
import { rowKey } from '../../machine/mvcc/row.ts';
import type { Page } from '../../machine/portable-state.ts';

/** Protobuf field number of the marker, far above those of `CompactionProgress`. */
const NO_HISTORY_FIELD = 100;

const extension: Codec<{ readonly hasNoHistory: number }> = message(
  () => ({ hasNoHistory: read.whole(NO_HISTORY_FIELD) }),
  ({ hasNoHistory }) => write.whole(NO_HISTORY_FIELD, hasNoHistory),
);

export function noHistoryMark(revision: number): Page[number] {
  const progress = CompactionProgress.encodePart({ revision, cursor: fromByteString(rowKey(revision + 1, 0)) });
  return [COMPACTION, concatBytes([progress, extension.encode({ hasNoHistory: 1 })])];
}

export function isNoHistoryMark(compactionRow: Uint8Array): boolean {
  return extension.decode(compactionRow).hasNoHistory === 1;
}
