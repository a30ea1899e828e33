// Generated from proto/store/kv.proto by scripts/generate-wire.ts (npm run wire). Do not edit.
import { message, method, read, type Codec, type Method, type UnionCodec, union, write } from './codec.ts';
import { ResponseHeader } from './header_pb.ts';

export interface KeyValue {
  readonly key: Uint8Array;
  /** Revision at which the key was created. */
  readonly createRevision: number;
  /** Revision at which the key was last written. */
  readonly modRevision: number;
  /** Number of writes since the key was created, starting at 1. */
  readonly version: number;
  readonly value: Uint8Array;
  /** Id of the attached lease, or 0 for none. */
  readonly lease: bigint;
}
export const KeyValue: Codec<KeyValue> = message(() => ({
  key: read.bytes(1), createRevision: read.whole(2), modRevision: read.whole(3), version: read.whole(4),
  value: read.bytes(5), lease: read.int64(6)
}), (m) => {
  write.int64(6, m.lease); write.bytes(5, m.value); write.whole(4, m.version); write.whole(3, m.modRevision);
  write.whole(2, m.createRevision); write.bytes(1, m.key);
});

export const SortOrder = ['none', 'ascend', 'descend'] as const;
export type SortOrder = (typeof SortOrder)[number];

export const SortTarget = ['key', 'version', 'create', 'mod', 'value'] as const;
export type SortTarget = (typeof SortTarget)[number];

/**
 * Reads the keys with key <= k < end. An empty `end` selects only `key`, and an `end` of one zero byte means no upper
 * bound. If both are one zero byte, all keys are selected. Every message with `key` and `end` follows these rules.
 */
export interface RangeRequest {
  readonly type: 'range';
  readonly key: Uint8Array;
  readonly end: Uint8Array;
  /** Maximum number of keys to return, or 0 for no limit. It does not affect `count` in the response. */
  readonly limit: number;
  /** Revision to read at, or 0 for the latest. */
  readonly revision: number;
  readonly order: SortOrder;
  /** Field to sort by. If `order` is NONE, only the first `limit + 1` keys are sorted, in ascending order. */
  readonly sortBy: SortTarget;
  /** Serves the read from the member's local state, which may be stale. etcd calls this `serializable`. */
  readonly stale: boolean;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  /** Inclusive filters on the revisions of the returned keys. 0 means no filter. */
  readonly minModRevision: number;
  readonly maxModRevision: number;
  readonly minCreateRevision: number;
  readonly maxCreateRevision: number;
  /**
   * Coterie extension: allows `count` to be 0 in the response, because counting at a past revision can visit every key.
   */
  readonly uncounted: boolean;
  /**
   * Coterie extension, for a range of a queue's state keys: allows the response to leave out the jobs for which, of
   * this many workers, another than `worker_index` is first in line. Those do not count towards `limit`.
   */
  readonly workerCount?: number;
  readonly workerIndex?: number;
  /** Replaces `worker_count` for a queue whose keys follow a prefix of `namespace_length` bytes. */
  readonly namespaceWorkerCount?: number;
  readonly namespaceLength?: number;
}
export const RangeRequest: Codec<RangeRequest> = message(() => ({
  type: 'range', key: read.bytes(1), end: read.bytes(2), limit: read.whole(3), revision: read.whole(4),
  order: read.name(5, SortOrder, 'order'), sortBy: read.name(6, SortTarget, 'sortBy'), stale: read.bool(7),
  keysOnly: read.bool(8), countOnly: read.bool(9), minModRevision: read.whole(10), maxModRevision: read.whole(11),
  minCreateRevision: read.whole(12), maxCreateRevision: read.whole(13), uncounted: read.bool(100),
  ...read.optional('workerCount', read.whole, 101), ...read.optional('workerIndex', read.whole, 102),
  ...read.optional('namespaceWorkerCount', read.whole, 103), ...read.optional('namespaceLength', read.whole, 104)
}), (m) => {
  write.whole(104, m.namespaceLength); write.whole(103, m.namespaceWorkerCount); write.whole(102, m.workerIndex);
  write.whole(101, m.workerCount); write.bool(100, m.uncounted); write.whole(13, m.maxCreateRevision);
  write.whole(12, m.minCreateRevision); write.whole(11, m.maxModRevision); write.whole(10, m.minModRevision);
  write.bool(9, m.countOnly); write.bool(8, m.keysOnly); write.bool(7, m.stale);
  write.name(6, SortTarget, m.sortBy, 'sortBy'); write.name(5, SortOrder, m.order, 'order'); write.whole(4, m.revision);
  write.whole(3, m.limit); write.bytes(2, m.end); write.bytes(1, m.key);
});

export interface RangeResponse extends ResponseHeader {
  readonly type: 'range';
  readonly kvs: readonly KeyValue[];
  /** True if `limit` cut the result short. */
  readonly more: boolean;
  readonly count: number;
}
export const RangeResponse: Codec<RangeResponse> = message(() => ({
  type: 'range', ...read.header(1, ResponseHeader), kvs: read.list(2, KeyValue), more: read.bool(3),
  count: read.whole(4)
}), (m) => {
  write.whole(4, m.count); write.bool(3, m.more); write.list(2, KeyValue, m.kvs); write.header(1, ResponseHeader, m);
});

/** One part of a streamed range response. Merging the parts in order gives the whole response. */
export interface RangePart { readonly part: RangeResponse | null }
export const RangePart: Codec<RangePart> = message(
  () => ({ part: read.one(1, RangeResponse) }),
  (m) => write.one(1, RangeResponse, m.part),
);

export interface PutRequest {
  readonly type: 'put';
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly lease: bigint;
  /** Returns the key's previous value in the response. */
  readonly previous: boolean;
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
  /**
   * Coterie extension: adds `value`, a decimal integer, to the key's value. A missing key is created with `lease`, and
   * an existing key keeps its lease. It counts only together with `ignore_value`, which makes a store without the
   * extension refuse the request. A value that is no integer counts as 0, so compare the NUMBER first.
   */
  readonly adds?: boolean;
}
export const PutRequest: Codec<PutRequest> = message(() => ({
  type: 'put', key: read.bytes(1), value: read.bytes(2), lease: read.int64(3), previous: read.bool(4),
  ignoreValue: read.bool(5), ignoreLease: read.bool(6), ...read.optional('adds', read.bool, 100)
}), (m) => {
  write.bool(100, m.adds); write.bool(6, m.ignoreLease); write.bool(5, m.ignoreValue); write.bool(4, m.previous);
  write.int64(3, m.lease); write.bytes(2, m.value); write.bytes(1, m.key);
});

export interface PutResponse extends ResponseHeader { readonly type: 'put'; readonly previous: KeyValue | null }
export const PutResponse: Codec<PutResponse> = message(
  () => ({ type: 'put', ...read.header(1, ResponseHeader), previous: read.one(2, KeyValue) }),
  (m) => { write.one(2, KeyValue, m.previous); write.header(1, ResponseHeader, m); },
);

export interface DeleteRequest {
  readonly type: 'delete';
  readonly key: Uint8Array;
  readonly end: Uint8Array;
  readonly previous: boolean;
}
export const DeleteRequest: Codec<DeleteRequest> = message(
  () => ({ type: 'delete', key: read.bytes(1), end: read.bytes(2), previous: read.bool(3) }),
  (m) => { write.bool(3, m.previous); write.bytes(2, m.end); write.bytes(1, m.key); },
);

export interface DeleteResponse extends ResponseHeader {
  readonly type: 'delete';
  readonly deleted: number;
  readonly previous: readonly KeyValue[];
}
export const DeleteResponse: Codec<DeleteResponse> = message(() => ({
  type: 'delete', ...read.header(1, ResponseHeader), deleted: read.whole(2), previous: read.list(3, KeyValue)
}), (m) => {
  write.list(3, KeyValue, m.previous); write.whole(2, m.deleted); write.header(1, ResponseHeader, m);
});

export const CompareRelation = ['equal', 'greater', 'less', 'notEqual'] as const;
export type CompareRelation = (typeof CompareRelation)[number];

export const CompareTarget = ['version', 'create', 'mod', 'value', 'lease', 'number'] as const;
export type CompareTarget = (typeof CompareTarget)[number];

/**
 * A condition that holds if it holds for every key in the range. If there is no such key, numeric targets compare as 0,
 * and a comparison of values is false for every relation. `target` selects the operand field.
 */
export interface Compare {
  readonly relation: CompareRelation;
  readonly target: CompareTarget;
  readonly key: Uint8Array;
  readonly end: Uint8Array;
  readonly version: number;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly value: Uint8Array;
  readonly lease: bigint;
}
export const Compare: Codec<Compare> = message(() => ({
  relation: read.name(1, CompareRelation, 'relation'), target: read.name(2, CompareTarget, 'target'),
  key: read.bytes(3), version: read.whole(4), createRevision: read.whole(5), modRevision: read.whole(6),
  value: read.bytes(7), lease: read.int64(8), end: read.bytes(64)
}), (m) => {
  write.bytes(64, m.end); write.int64(8, m.lease); write.bytes(7, m.value); write.whole(6, m.modRevision);
  write.whole(5, m.createRevision); write.whole(4, m.version); write.bytes(3, m.key);
  write.name(2, CompareTarget, m.target, 'target'); write.name(1, CompareRelation, m.relation, 'relation');
});

export type Operation = RangeRequest | PutRequest | DeleteRequest | TxnRequest;
export const Operation: UnionCodec<Operation> = union('Operation', () => ({
  range: [1, RangeRequest], put: [2, PutRequest], delete: [3, DeleteRequest], txn: [4, TxnRequest]
}));

export type OperationResponse = RangeResponse | PutResponse | DeleteResponse | TxnResponse;
export const OperationResponse: UnionCodec<OperationResponse> = union('OperationResponse', () => ({
  range: [1, RangeResponse], put: [2, PutResponse], delete: [3, DeleteResponse], txn: [4, TxnResponse]
}));

/**
 * An atomic if-then-else: runs `success` if all compares hold, and `failure` otherwise. All writes share one revision.
 */
export interface TxnRequest {
  readonly type: 'txn';
  readonly compares: readonly Compare[];
  readonly success: readonly Operation[];
  readonly failure: readonly Operation[];
}
export const TxnRequest: Codec<TxnRequest> = message(() => ({
  type: 'txn', compares: read.list(1, Compare), success: read.list(2, Operation), failure: read.list(3, Operation)
}), (m) => {
  write.list(3, Operation, m.failure); write.list(2, Operation, m.success); write.list(1, Compare, m.compares);
});

export interface TxnResponse extends ResponseHeader {
  readonly type: 'txn';
  readonly succeeded: boolean;
  readonly responses: readonly OperationResponse[];
}
export const TxnResponse: Codec<TxnResponse> = message(() => ({
  type: 'txn', ...read.header(1, ResponseHeader), succeeded: read.bool(2), responses: read.list(3, OperationResponse)
}), (m) => {
  write.list(3, OperationResponse, m.responses); write.bool(2, m.succeeded); write.header(1, ResponseHeader, m);
});

export interface CompactRequest {
  readonly type: 'compact';
  readonly revision: number;
  /** Waits until the compacted history has been removed from disk. */
  readonly physical: boolean;
}
export const CompactRequest: Codec<CompactRequest> = message(
  () => ({ type: 'compact', revision: read.whole(1), physical: read.bool(2) }),
  (m) => { write.bool(2, m.physical); write.whole(1, m.revision); },
);

export interface CompactResponse extends ResponseHeader { readonly type: 'compact' }
export const CompactResponse: Codec<CompactResponse> = message(
  () => ({ type: 'compact', ...read.header(1, ResponseHeader) }),
  (m) => write.header(1, ResponseHeader, m),
);

export const kvService = {
  range: method('/etcdserverpb.KV/Range', RangeRequest, RangeResponse) as Method<RangeRequest, RangeResponse>,
  rangeStream: method('/etcdserverpb.KV/RangeStream', RangeRequest, RangePart, 'serverStream') as
    Method<RangeRequest, RangePart>,
  put: method('/etcdserverpb.KV/Put', PutRequest, PutResponse) as Method<PutRequest, PutResponse>,
  deleteRange: method('/etcdserverpb.KV/DeleteRange', DeleteRequest, DeleteResponse) as
    Method<DeleteRequest, DeleteResponse>,
  txn: method('/etcdserverpb.KV/Txn', TxnRequest, TxnResponse) as Method<TxnRequest, TxnResponse>,
  compact: method('/etcdserverpb.KV/Compact', CompactRequest, CompactResponse) as
    Method<CompactRequest, CompactResponse>,
};
