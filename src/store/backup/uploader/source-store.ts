import { CLOCK_ID } from '../../api/deadline.ts';
import { KeyValue, RangeRequest, TxnRequest } from '../../api/kv_pb.ts';
import { type DeadlineClock, LeaseTimeToLiveRequest } from '../../api/lease_pb.ts';
import type { MemberStatus, RetentionPolicy } from '../../api/member-status.ts';
import { type Event, WatchCreate, type WatchResponse } from '../../api/watch_pb.ts';
import { EVERYTHING } from '../../machine/requests.ts';
import type { StoreClock } from '../continuous/format.ts';
import type { RestoreRecord } from '../file/restore-source.ts';

/**
 * The store that an uploader backs up: a member in this thread, or Coterie or etcd over the network. No method writes
 * to the store, or keeps an embedding process alive. Any method may fail, and the uploader then starts again.
 */
export interface SourceStore {
  /** Reads the store's current revision and metadata, linearizably. */
  readHead(signal: AbortSignal, options?: HeadOptions): Promise<StoreHead>;
  /**
   * Watches all keys from a revision on, with fragments and without previous values. etcd may have dropped the changes of
   * the revision at which it compacted, so a watch from there must end with `compactRevision` too.
   */
  watch(startRevision: number, signal: AbortSignal): ChangeStream;
  /** Returns the TTL with which a lease was granted, in seconds, or null if the lease has ended. */
  readLeaseTtl(id: bigint, signal: AbortSignal): Promise<number | null>;
  /** Takes a snapshot that contains every write acknowledged before the call. */
  takeSnapshot(signal: AbortSignal): Promise<Snapshot>;
}

export interface HeadOptions {
  /** Whether `authVersion` may be a few seconds old, if reading it is expensive. Default: false. */
  readonly allowsCachedAuth?: boolean;
}

export interface StoreHead {
  readonly clusterId: bigint;
  readonly revision: number;
  /**
   * Version of the users and roles, which changes whenever they do. All members of a store return the same version for
   * the same users.
   */
  readonly authVersion: string;
  /** Whether `authVersion` was read before this call, so that the users may have changed since. */
  readonly isAuthCached: boolean;
  /** The store's retention setting, or null. It may be a few seconds old, but is not older than the last snapshot. */
  readonly retention: RetentionPolicy | null;
  /** The store's replicated clock, or null if no key has had a deadline. */
  readonly clock: StoreClock | null;
}

/**
 * Request that reads the store's replicated clock. It is not sent to a sharded store, which has no deadlines and would
 * need its lease group to answer.
 */
export const READ_CLOCK: LeaseTimeToLiveRequest = LeaseTimeToLiveRequest.of({ id: CLOCK_ID });

/**
 * Returns the store's clock from the response to `READ_CLOCK` and the status.
 * @param status  if `answer` is null, it must have been read afterwards, because the store may just have been sharded
 */
export function clockOf(
  answer: DeadlineClock | null,
  { deadlinesConvertedAtMs }: Pick<MemberStatus, 'deadlinesConvertedAtMs'>,
): StoreClock | null {
  if (deadlinesConvertedAtMs !== undefined) return { timeMs: deadlinesConvertedAtMs, isStopped: true };
  return answer?.isUsed ? { timeMs: answer.timeMs, isStopped: false } : null;
}

export function retentionSettingOf(
  status: Pick<MemberStatus, 'keepHistory' | 'hasRetentionSetting'>,
): RetentionPolicy | null {
  return status.hasRetentionSetting ? (status.keepHistory ?? null) : null;
}

/**
 * A watch of all keys. It ends when its signal aborts, and after a response with `compactRevision`. A response that has
 * no events, and is neither `created` nor a fragment, must guarantee that all changes up to its `revision` have been
 * delivered.
 */
export interface ChangeStream extends AsyncIterable<WatchResponse> {
  /**
   * Asks for a response that reaches `revision`, which the store has reported, even if it has no changes. Shards skip
   * revisions, and a restored store starts at one without changes. A source may ignore this for etcd, where only the
   * first revision and that of a compaction can lack changes.
   */
  requestProgress(revision: number): void;
}

/** Time after which a silent watch that is behind the store is reopened. */
export const WATCH_SILENCE_MS_MAX = 30_000;

export interface Snapshot {
  readonly revision: number;
  /** The replicated time of the snapshot, or null if it has no deadlines. */
  readonly clockMs: number | null;
  /**
   * The leases, the users, the retention setting, and the latest version of each existing key, without history. They
   * can be read only once.
   */
  readonly records: AsyncIterable<RestoreRecord>;
  release(): Promise<void>;
}

/** Request that returns the current revision without reading a key, so that it needs no shard. */
export const READ_REVISION: TxnRequest = TxnRequest.of({
  failure: [RangeRequest.of({ key: EVERYTHING.key, keysOnly: true })],
});

export function watchAllFrom(startRevision: number): WatchCreate {
  return WatchCreate.of({ ...EVERYTHING, startRevision, fragment: true });
}

/** Returns the change as a backup stores it. A deletion has only its key and revision. */
export function changeOf({ type, kv }: Event): KeyValue {
  if (kv === null) throw new Error('the store sent a watch event without a key');
  return type === 'put' ? kv : KeyValue.of({ key: kv.key, modRevision: kv.modRevision });
}

/**
 * Returns the revision up to which this response confirms that every change was delivered, or 0 if it confirms none.
 */
export function reachedBy({ events, created, canceled, fragment, revision }: WatchResponse): number {
  if (fragment || canceled) return 0;
  return events.at(-1)?.kv?.modRevision ?? (created ? 0 : revision);
}
