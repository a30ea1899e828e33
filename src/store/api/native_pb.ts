// Generated from proto/store/native.proto by scripts/generate-wire.ts (npm run wire). Do not edit.
import { message, method, read, type Codec, type Method, write } from './codec.ts';
import { IncrementRequest, IncrementResponse } from './command_pb.ts';
import { Operation, OperationResponse, TxnRequest, TxnResponse } from './kv_pb.ts';

export interface TellRequest {
  readonly operation: Operation | null;
  /** The operation's outcome as reported by the leader: a list of integers in the kernel's encoding. */
  readonly outcome: Uint8Array;
}
export const TellRequest: Codec<TellRequest> = message(
  () => ({ operation: read.one(1, Operation), outcome: read.bytes(2) }),
  (m) => { write.bytes(2, m.outcome); write.one(1, Operation, m.operation); },
);

export const nativeService = {
  tell: method('/coterie.Native/Tell', TellRequest, OperationResponse) as Method<TellRequest, OperationResponse>,
  increment: method('/coterie.Native/Increment', IncrementRequest, IncrementResponse) as
    Method<IncrementRequest, IncrementResponse>,
  numericTxn: method('/coterie.Native/NumericTxn', TxnRequest, TxnResponse) as Method<TxnRequest, TxnResponse>,
};
