/**
 * The value of a data row: an encoded `KeyValue`, with one further field in some tombstones.
 *
 * A delete that spans hash partitions assigns its sub-revisions one partition after another, because no partition knows
 * the keys of the others. Watchers must get those keys in key order, but separate deletes in their transaction's order.
 * So, since format 10, such a tombstone stores `indexInOperation`: how many lower sub-revisions belong to the same
 * operation. `KeyValue.decode` skips the field, so no client sees it. A split or merge would drop the field, but hash
 * partitions have neither.
 */
import { concatBytes } from '../../../kernel/data/concat-bytes.ts';
import { type Codec, message, read, write } from '../../api/codec.ts';
import { KeyValue } from '../../api/kv_pb.ts';

/** Far above the field numbers of etcd's `KeyValue`. */
const INDEX_IN_OPERATION_FIELD = 100;

const extensionV10: Codec<{ readonly indexInOperation: number }> = message(
  () => ({ indexInOperation: read.whole(INDEX_IN_OPERATION_FIELD) }),
  ({ indexInOperation }) => write.whole(INDEX_IN_OPERATION_FIELD, indexInOperation),
);

export function encodeRowValue(kv: KeyValue, indexInOperation: number): Uint8Array {
  const encoded = KeyValue.encode(kv);
  if (indexInOperation === 0) return encoded;
  return concatBytes([encoded, extensionV10.encode({ indexInOperation })]);
}

/** Reads a tombstone's `indexInOperation`. Returns 0 if the row does not have that field. */
export function readIndexInOperation(row: Uint8Array): number {
  return extensionV10.decode(row).indexInOperation;
}
