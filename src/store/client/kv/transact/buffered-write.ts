/** A transaction's write to one key: what the transaction's own reads see of it, and what the commit sends. */
import { compareBytes } from '../../../api/byte-string.ts';
import type { DeleteRequest, Operation, PutRequest } from '../../../api/kv_pb.ts';
import { NO_BYTES } from '../../../api/wire.ts';
import { toDecimal } from '../../../machine/txn/decimal.ts';
import { KeyValue } from '../key-value.ts';
import { compare, op } from '../operations.ts';
import { type Addition, evaluate, toPut } from './addition.ts';

/** Deletes the key if it has one of the values. */
interface ConditionalDelete {
  readonly type: 'deleteIf';
  readonly key: Uint8Array;
  readonly values: readonly Uint8Array[];
}

export type BufferedWrite = PutRequest | DeleteRequest | ConditionalDelete | Addition;

export function toOperation(write: BufferedWrite): Operation {
  if (write.type === 'add') return toPut(write);
  if (write.type !== 'deleteIf') return write;
  const compares = write.values.map((value) => compare.value(write.key).notEquals(value));
  return op.txn({ compares, failure: [op.delete(write.key)] });
}

/** Returns the key as it will be after the write, or null if it will not exist. */
export function afterWrite(before: KeyValue | null, write: BufferedWrite, keysOnly = false): KeyValue | null {
  const { createRevision = 0, version = 0, lease: storedLease = 0n } = before ?? {};
  const written = (value: Uint8Array, lease: bigint): KeyValue =>
    new KeyValue({
      key: write.key,
      value: keysOnly ? NO_BYTES : value,
      createRevision,
      version: version + 1,
      modRevision: 0,
      lease,
    });
  switch (write.type) {
    case 'delete':
      return null;
    case 'deleteIf':
      return before !== null && write.values.some((value) => compareBytes(value, before.value) === 0) ? null : before;
    case 'put':
      return written(write.value, write.ignoreLease ? storedLease : write.lease);
    case 'add': {
      // A read of keys only has no stored value to add to.
      const { sum } = evaluate(write, keysOnly ? undefined : before?.value);
      return sum === null ? before : written(toDecimal(sum), storedLease);
    }
    default:
      return write satisfies never;
  }
}
