import { isObject } from '../../../kernel/is-object.ts';
import type { OptionTypes } from '../../../kernel/options.ts';
import { describe } from '../../../kernel/text/describe-value.ts';
import type { Compare, DeleteRequest, Operation, PutRequest, RangeRequest, TxnRequest } from '../../api/kv_pb.ts';
import type { KeyRange } from '../../api/span.ts';
import { NO_BYTES } from '../../api/wire.ts';
import { type Bytes, toBytes, toKey } from './bytes.ts';
import { InvalidArgumentError } from './errors.ts';
import type { Lease } from './lease.ts';
import { READ_OPTIONS, type ReadOptions } from './options/call-options.ts';
import { checkOptions, refuseOptions, unlessMapped } from './options/check-options.ts';
import { checkConditions, checkOperations } from './options/txn-shape.ts';
import { type DeleteSelection, type Selection, toDeletedRange, toKeyRange } from './selection.ts';
import { type ExpiringPut, validTtl } from './ttl.ts';

/** Options of a range read, for `op.get` and `store.range`. */
export interface ReadShape {
  /** Revision to read at. Default: the latest. */
  readonly revision?: number | undefined;
  /** Maximum number of keys to return, at least 1. Default: no limit. */
  readonly limit?: number | undefined;
  /** Sort direction. Default: `ascend`. */
  readonly order?: 'ascend' | 'descend' | undefined;
  /** Field to sort by. `create` and `mod` are the create and mod revisions. Default: `key`. */
  readonly sortBy?: 'key' | 'version' | 'create' | 'mod' | 'value' | undefined;
  /** Returns keys with empty values. Default: false. */
  readonly keysOnly?: boolean | undefined;
  /** Lowest `modRevision` to return. Default: no bound. */
  readonly minModRevision?: number | undefined;
  /** Highest `modRevision` to return. Default: no bound. */
  readonly maxModRevision?: number | undefined;
  /** Lowest `createRevision` to return. Default: no bound. */
  readonly minCreateRevision?: number | undefined;
  /** Highest `createRevision` to return. Default: no bound. */
  readonly maxCreateRevision?: number | undefined;
}

export interface RangeOptions extends ReadOptions, ReadShape {
  /**
   * Maximum number of keys fetched per request. Default: 512. Pages start at 16 keys and grow, and stay smaller when
   * values are large. Larger pages need fewer round trips and more memory. A collection that has read small
   * entries before starts at up to 128 keys.
   */
  readonly pageSize?: number | undefined;
}

/** Options of a put, for `op.put` and `store.put`. */
export interface PutShape {
  /** Returns the key's previous value in the result. Default: false. */
  readonly previous?: boolean | undefined;
  /**
   * Attaches the key to a lease, given as a `Lease` or its id. The key is deleted when the lease expires or is revoked.
   * Default: no lease.
   */
  readonly lease?: bigint | Pick<Lease, 'id'> | undefined;
  /**
   * Deletes the key after this many milliseconds on the store's clock: never earlier, and normally at most a second
   * later. In a store without deadlines, such as one with shards, it can be a tenth of the TTL plus 3 seconds later.
   * A later put without `ttlMs` removes the TTL. It cannot be combined with `lease`. Default: no TTL.
   */
  readonly ttlMs?: number | undefined;
}

/** Options of a delete, for `op.delete` and `store.delete`. */
export interface DeleteShape {
  /** Returns the deleted keys and their values in the result. Default: false. */
  readonly previous?: boolean | undefined;
}

/**
 * An atomic if-then-else: runs `success` if all `compares` hold, and `failure` otherwise. Each list defaults to empty.
 */
export interface Txn {
  readonly compares?: readonly Compare[];
  readonly success?: readonly Operation[];
  readonly failure?: readonly Operation[];
}

const READ_SHAPE: OptionTypes<ReadShape> = {
  revision: 'number',
  limit: 'number',
  order: ['ascend', 'descend'],
  sortBy: ['key', 'version', 'create', 'mod', 'value'],
  keysOnly: 'boolean',
  minModRevision: 'number',
  maxModRevision: 'number',
  minCreateRevision: 'number',
  maxCreateRevision: 'number',
};

export const RANGE_OPTIONS: OptionTypes<RangeOptions> = { ...READ_SHAPE, pageSize: 'number', ...READ_OPTIONS };
export const PUT_SHAPE: OptionTypes<PutShape> = { ttlMs: 'number', lease: 'custom', previous: 'boolean' };
export const DELETE_SHAPE: OptionTypes<DeleteShape> = { previous: 'boolean' };
const TXN_FIELDS: OptionTypes<Txn> = { compares: 'custom', success: 'custom', failure: 'custom' };

/**
 * Builds the operations of a transaction, for `store.txn()` and `store.commit()`. Nothing is sent until the transaction
 * is committed.
 */
export const op: {
  get(keys: Selection | Bytes, shape?: ReadShape): RangeRequest;
  count(keys: Selection | Bytes): RangeRequest;
  put(key: Bytes, value: Bytes, shape?: PutShape): PutRequest;
  delete(keys: DeleteSelection | Bytes, shape?: DeleteShape): DeleteRequest;
  txn(txn: Txn): TxnRequest;
} = {
  get(keys, given, array?: unknown) {
    const shape = unlessMapped(given, array);
    checkOptions('op.get()', shape, READ_SHAPE);
    return rangeRequest(toKeyRange(keys), shape ?? {}, false);
  },
  count(keys, surplus?: unknown, array?: unknown) {
    refuseOptions('op.count()', surplus, array);
    return rangeRequest(toKeyRange(keys), {}, true);
  },
  put(key, value, shape) {
    checkOptions('op.put()', shape, PUT_SHAPE);
    return putRequest(key, value, shape);
  },
  delete(keys, given, array?: unknown) {
    const shape = unlessMapped(given, array);
    checkOptions('op.delete()', shape, DELETE_SHAPE);
    return deleteRequest(keys, shape);
  },
  txn(txn) {
    // The argument may be a request that this function has built, which also has a `type`.
    if (!(isObject<TxnRequest>(txn) && txn.type === 'txn')) checkOptions('a transaction', txn ?? null, TXN_FIELDS);
    const { compares = [], success = [], failure = [] } = txn;
    checkConditions(`a transaction's "compares"`, compares);
    checkOperations(`a transaction's "success" branch`, success);
    checkOperations(`a transaction's "failure" branch`, failure);
    // The caller may reuse its arrays before the request is sent.
    return { type: 'txn', compares: compares.slice(), success: success.slice(), failure: failure.slice() };
  },
};

export function putRequest(key: Bytes, value: Bytes, shape: PutShape = {}): PutRequest {
  const { lease = 0n, previous = false, ttlMs } = shape;
  const put: PutRequest = {
    type: 'put',
    key: toKey(key),
    value: toBytes(value, 'a value'),
    lease: leaseId(lease),
    previous,
    ignoreValue: false,
    ignoreLease: false,
  };
  return ttlMs === undefined ? put : expiring(put, ttlMs);
}

export function deleteRequest(keys: DeleteSelection | Bytes, shape: DeleteShape = {}): DeleteRequest {
  const { key, end } = toDeletedRange(keys);
  return { type: 'delete', key, end, previous: shape.previous ?? false };
}

function expiring(put: PutRequest, ttlMs: number): ExpiringPut {
  if (put.lease === 0n) return { ...put, ttlMs: validTtl(ttlMs) };
  throw new InvalidArgumentError('put options "ttlMs" and "lease" cannot be combined: pass only one');
}

export function leaseId(lease: bigint | Pick<Lease, 'id'>): bigint {
  const id = typeof lease === 'bigint' ? lease : lease?.id;
  if (typeof id === 'bigint') return id;
  throw new InvalidArgumentError(
    `lease must be a Lease from store.lease() or its id as a bigint: got ${describe(lease)}`,
  );
}

export function rangeRequest(range: KeyRange, shape: ReadShape, countOnly: boolean): RangeRequest {
  const { sortBy = 'key', order = sortBy === 'key' ? 'none' : 'ascend', keysOnly = false } = shape;
  return {
    type: 'range',
    key: range.key,
    end: range.end,
    limit: upperLimit(shape.limit, 'limit'),
    revision: wholeNumber(shape.revision, 'revision'),
    order,
    sortBy,
    stale: false,
    keysOnly,
    countOnly,
    minModRevision: wholeNumber(shape.minModRevision, 'minModRevision'),
    maxModRevision: upperLimit(shape.maxModRevision, 'maxModRevision'),
    minCreateRevision: wholeNumber(shape.minCreateRevision, 'minCreateRevision'),
    maxCreateRevision: upperLimit(shape.maxCreateRevision, 'maxCreateRevision'),
    uncounted: false,
  };
}

/**
 * Validates a non-negative integer, such as a revision. Returns 0 for undefined. `what` names the argument
 * in the error.
 */
export function wholeNumber(value: number | undefined, what: string): number {
  if (value === undefined) return 0;
  if (Number.isSafeInteger(value) && value >= 0) return value;
  throw new InvalidArgumentError(`${what} must be a non-negative integer: got ${describe(value)}`);
}

/**
 * Validates a maximum, and returns 0 if there is none, as in etcd's requests. A caller's 0 is refused, because it
 * could mean either nothing or everything.
 */
export function upperLimit(value: number | undefined, what: string): number {
  if (value === undefined) return 0;
  if (value === 0) throw new InvalidArgumentError(`${what} must be at least 1: got 0. For no limit, leave it out`);
  return positive(value, what);
}

/** Validates an integer that must be at least 1. `what` names the argument in the error. */
export function positive(value: number, what: string): number {
  if (Number.isSafeInteger(value) && value > 0) return value;
  throw new InvalidArgumentError(`${what} must be a positive integer: got ${describe(value)}`);
}

/**
 * The left-hand side of a comparison. Each method takes the right-hand side and returns a condition for a transaction.
 */
export interface Comparison<V> {
  equals(value: V): Compare;
  notEquals(value: V): Compare;
  greaterThan(value: V): Compare;
  lessThan(value: V): Compare;
}

/**
 * Builds the conditions of a transaction. A condition on a range of keys holds if it holds for every key in the range.
 *
 * A missing key, or a range that contains no keys, is compared as one key whose version, create revision, mod revision
 * and lease are 0. So `compare.version(keys).equals(0)` tests that no such key exists. A `value` comparison with a
 * missing key or an empty range is always false, even `notEquals`.
 */
export const compare: {
  version(keys: Selection | Bytes): Comparison<number>;
  createRevision(keys: Selection | Bytes): Comparison<number>;
  modRevision(keys: Selection | Bytes): Comparison<number>;
  value(keys: Selection | Bytes): Comparison<Bytes>;
  lease(keys: Selection | Bytes): Comparison<bigint>;
} = {
  version: (keys) => comparison(keys, 'version', (version: number) => ({ version: operand(version, 'version') })),
  createRevision: (keys) =>
    comparison(keys, 'create', (revision: number) => ({ createRevision: operand(revision, 'revision') })),
  modRevision: (keys) =>
    comparison(keys, 'mod', (revision: number) => ({ modRevision: operand(revision, 'revision') })),
  value: (keys) => comparison(keys, 'value', (value: Bytes) => ({ value: toBytes(value, 'a value') })),
  lease: (keys) => comparison(keys, 'lease', (lease: bigint) => ({ lease: leaseId(lease) })),
};

/**
 * Validates a comparison's operand. It has no default: as 0, an unset fencing token would pass exactly when its lock is
 * gone.
 */
function operand(value: number, what: string): number {
  if (value !== undefined) return wholeNumber(value, what);
  throw new InvalidArgumentError(`a condition's ${what} must not be undefined: for a missing key, compare with 0`);
}

function comparison<V>(
  keys: Selection | Bytes,
  target: Compare['target'],
  fieldsOf: (value: V) => Partial<Compare>,
): Comparison<V> {
  const { key, end } = toKeyRange(keys);
  const withRelation =
    (relation: Compare['relation']) =>
    (given: V): Compare => {
      const { version = 0, createRevision = 0, modRevision = 0, value = NO_BYTES, lease = 0n } = fieldsOf(given);
      return { relation, target, key, version, createRevision, modRevision, value, lease, end };
    };
  return {
    equals: withRelation('equal'),
    notEquals: withRelation('notEqual'),
    greaterThan: withRelation('greater'),
    lessThan: withRelation('less'),
  };
}
