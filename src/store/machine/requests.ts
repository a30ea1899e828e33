import { IncrementRequest } from '../api/command_pb.ts';
import {
  CompactRequest,
  type Compare,
  DeleteRequest,
  type Operation,
  PutRequest,
  RangeRequest,
  TxnRequest,
} from '../api/kv_pb.ts';
import type { KeyRange } from '../api/span.ts';

/** Builds a put request. Like the other builders in this file, it uses etcd's defaults for omitted fields. */

export function put(key: Uint8Array, value: Uint8Array, options: Partial<PutRequest> = {}): PutRequest {
  return PutRequest.of({ ...options, key, value });
}

export function range(key: Uint8Array, options: Partial<RangeRequest> = {}): RangeRequest {
  return RangeRequest.of({ ...options, key });
}

export function remove(key: Uint8Array, options: Partial<DeleteRequest> = {}): DeleteRequest {
  return DeleteRequest.of({ ...options, key });
}

export function txn(
  compares: readonly Compare[],
  success: readonly Operation[],
  failure: readonly Operation[] = [],
): TxnRequest {
  return TxnRequest.of({ compares, success, failure });
}

export function increment(key: Uint8Array, by: bigint): IncrementRequest {
  return IncrementRequest.of({ key, by });
}

export function compact(revision: number): CompactRequest {
  return CompactRequest.of({ revision });
}

/** Selects every key. */
export const EVERYTHING: KeyRange = { key: new Uint8Array(1), end: new Uint8Array(1) };
