import type { OperationResponse, TxnResponse } from '../../api/kv_pb.ts';
import { KeyValue } from './key-value.ts';

/** The result of a put. In all results, `revision` is the store's revision after the request was executed. */
export interface PutResult {
  readonly revision: number;
  /** The key before the put. Null if it did not exist or the `previous` option was not set. */
  readonly previous: KeyValue | null;
}

export interface DeleteResult {
  readonly revision: number;
  /** Number of keys deleted. */
  readonly deleted: number;
  /** The deleted keys with their last values. Empty unless the `previous` option was set. */
  readonly previous: readonly KeyValue[];
}

export interface TxnResult {
  readonly revision: number;
  /**
   * True if all compares held and the `success` branch (the builder's `then`) ran; false if the `failure` branch ran.
   */
  readonly succeeded: boolean;
  /** One result for each operation of the branch that ran, in order. */
  readonly results: readonly OperationResult[];
}

/** The result of one operation in a transaction. Both `op.get` and `op.count` give the type `get`. */
export type OperationResult =
  | {
      readonly type: 'get';
      readonly kvs: readonly KeyValue[];
      /** Number of keys in the selected range, regardless of `limit`. */
      readonly count: number;
      /** True if `limit` cut the result short. */
      readonly more: boolean;
    }
  | ({ readonly type: 'put' } & PutResult)
  | ({ readonly type: 'delete' } & DeleteResult)
  | ({ readonly type: 'txn' } & TxnResult);

export function toTxnResult({ revision, succeeded, responses }: TxnResponse): TxnResult {
  return { revision, succeeded, results: responses.map(toOperationResult) };
}

function toOperationResult(response: OperationResponse): OperationResult {
  switch (response.type) {
    case 'range':
      return { type: 'get', kvs: toKeyValues(response.kvs), count: response.count, more: response.more };
    case 'put':
      return { type: 'put', revision: response.revision, previous: toKeyValue(response.previous) };
    case 'delete':
      return {
        type: 'delete',
        revision: response.revision,
        deleted: response.deleted,
        previous: toKeyValues(response.previous),
      };
    case 'txn':
      return {
        type: 'txn',
        revision: response.revision,
        succeeded: response.succeeded,
        results: response.responses.map(toOperationResult),
      };
    default:
      return response satisfies never;
  }
}

export function toKeyValues(kvs: readonly ConstructorParameters<typeof KeyValue>[0][]): KeyValue[] {
  return kvs.map((kv) => new KeyValue(kv));
}

export function toKeyValue(kv: ConstructorParameters<typeof KeyValue>[0] | null): KeyValue | null {
  return kv === null ? null : new KeyValue(kv);
}

/** Returns the keys that a transaction's `get` operation found, or an empty list for any other result. */
export function keysRead(result: OperationResult | undefined): readonly KeyValue[] {
  return result?.type === 'get' ? result.kvs : [];
}
