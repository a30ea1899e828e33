/**
 * Estimates for how long a transaction blocks a member. Its puts and compares cannot be split into further steps: the
 * steps of a command pace the compaction and delete lease checkpoints, so every version must take the same ones.
 */
import { beginReading, enter, leave, readTag, skip, WireError } from '../../api/wire.ts';

/** About twenty times the CPU time of an operation, because members may share their cores or collect garbage. */
const MS_PER_OPERATION = 0.2;

/** The tag of the field `txn`, which has the same number in `StoreRequest` and `Operation`. */
const TXN = (4 << 3) | 2;
/** The tags of `TxnRequest`. */
const SUCCESS = (2 << 3) | 2;
const FAILURE = (3 << 3) | 2;

/** Counts the compares and operations without decoding them, which would itself take long. */
export function estimateExecutionMs(command: Uint8Array): number {
  try {
    beginReading(command);
    return MS_PER_OPERATION * countInRequest();
  } catch (error) {
    if (error instanceof WireError) return 0;
    throw error;
  }
}

function countInRequest(): number {
  let count = 1;
  for (let tag = readTag(); tag !== 0; tag = readTag()) {
    if (tag === TXN) count += inNested(countInTxn);
    else skip(tag);
  }
  return count;
}

function countInTxn(): number {
  let count = 0;
  for (let tag = readTag(); tag !== 0; tag = readTag()) {
    if (tag === SUCCESS || tag === FAILURE) {
      count += inNested(countInRequest);
    } else {
      skip(tag);
      count += 1;
    }
  }
  return count;
}

function inNested(count: () => number): number {
  const outer = enter();
  const found = count();
  leave(outer);
  return found;
}
