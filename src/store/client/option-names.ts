/**
 * The option names that each method of `Store` accepts, used to warn about unknown options. The lists for queues, crons
 * and the other helpers in `recipes/` are in their own files.
 */
import type { DeleteOptions, PutOptions } from './kv/conditional-writes.ts';
import type { LeaseOptions } from './kv/lease.ts';
import type { DeleteShape, PutShape, ReadShape, Txn } from './kv/operations.ts';
import type { OptionNames } from './kv/unknown-options.ts';
import type { WatchOptions } from './kv/watch.ts';
import type { CallOptions, GetOptions, RangeOptions, ReadOptions } from './store.ts';

export const CALL_OPTIONS: OptionNames<CallOptions> = { signal: true };
export const READ_OPTIONS: OptionNames<ReadOptions> = { consistency: true, signal: true };
export const GET_OPTIONS: OptionNames<GetOptions> = { revision: true, ...READ_OPTIONS };
export const PUT_OPTIONS: OptionNames<PutShape & CallOptions> = {
  ttlMs: true,
  lease: true,
  previous: true,
  signal: true,
};
export const DELETE_OPTIONS: OptionNames<DeleteShape & CallOptions> = { previous: true, signal: true };
export const STORE_PUT_OPTIONS: OptionNames<PutOptions> = { ...PUT_OPTIONS, if: true, ifAbsent: true };
export const STORE_DELETE_OPTIONS: OptionNames<DeleteOptions> = { ...DELETE_OPTIONS, if: true };
export const WATCH_OPTIONS: OptionNames<WatchOptions> = { initial: true, revision: true, previous: true, signal: true };
export const LEASE_OPTIONS: OptionNames<LeaseOptions> = { keepAlive: true, signal: true };
export const TXN_FIELDS: OptionNames<Txn> = { compares: true, success: true, failure: true };

export const READ_SHAPE: OptionNames<ReadShape> = {
  revision: true,
  limit: true,
  order: true,
  sortBy: true,
  keysOnly: true,
  minModRevision: true,
  maxModRevision: true,
  minCreateRevision: true,
  maxCreateRevision: true,
};

export const RANGE_OPTIONS: OptionNames<RangeOptions> = { ...READ_SHAPE, pageSize: true, ...READ_OPTIONS };
