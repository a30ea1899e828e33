import type { OptionTypes } from '../../../../kernel/options.ts';
/** The options that all calls share, and those of `get`, `count` and `increment`. */

/** Options that every call accepts. */
export interface CallOptions {
  /**
   * Cancels the call, which then rejects with the signal's reason. A write that was already sent may still be applied.
   */
  readonly signal?: AbortSignal | undefined;
}

/** Options that every read accepts. */
export interface ReadOptions extends CallOptions {
  /**
   * Default: `linearizable`, which sees every write acknowledged before the read began. A `stale` read is served from
   * one member's local state: it needs no quorum, but may miss recent writes. etcd calls this `serializable`.
   */
  readonly consistency?: 'linearizable' | 'stale' | undefined;
}

export interface GetOptions extends ReadOptions {
  /** Revision to read at. Default: the latest. */
  readonly revision?: number | undefined;
}

export interface CountOptions extends ReadOptions {
  /** Revision to count at. Default: the latest. */
  readonly revision?: number | undefined;
}

export interface IncrementOptions extends CallOptions {
  /** TTL of the key if this call creates it, as in `put`. An existing key keeps the TTL that it has. Default: no TTL. */
  readonly ttlMs?: number | undefined;
}

export const CALL_OPTIONS: OptionTypes<CallOptions> = { signal: 'signal' };
export const READ_OPTIONS: OptionTypes<ReadOptions> = { consistency: ['linearizable', 'stale'], signal: 'signal' };
export const GET_OPTIONS: OptionTypes<GetOptions> = { revision: 'number', ...READ_OPTIONS };
