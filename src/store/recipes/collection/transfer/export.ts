/** Reads the entries of a collection as JSON Lines, without its schema. */

import { deadlineOf } from '../../../api/deadline.ts';
import type { DeadlineClock } from '../../../api/lease_pb.ts';
import { isWaiter } from '../../../api/lock-keys.ts';
import { toBytes, toText } from '../../../client/kv/bytes.ts';
import type { KeyValue } from '../../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import type { CallOptions } from '../../../client/kv/options/call-options.ts';
import { scan } from '../../../client/kv/scan.ts';
import { formatEntryLine, toLineText } from './entry-line.ts';
import { reservedFor } from './reserved-keys.ts';

/** Bounds the size of a response when large values follow small ones. */
const PAGE_KEYS_MAX = 128;
const CHUNK_BYTES = 1 << 20;
const CHUNK_KEYS_MAX = 512;
/**
 * Maximum number of cached lease expiry times, equal to a store's lease limit. A long export may see more leases over
 * time.
 */
const REMEMBERED_LEASES_MAX = 100_000;

export interface ExportSource extends Pick<KeyValueStore, 'range' | 'clock'> {
  /** Resolves with a lease's remaining TTL in whole seconds, or a negative number if the lease no longer exists. */
  secondsLeft(lease: bigint): Promise<number>;
  /** Reads the store's clock for per-key TTL deadlines. Resolves with null if the store does not support deadlines. */
  readClock(): Promise<DeadlineClock | null>;
}

export interface ExportOptions extends CallOptions {
  /** Receives a chunk of whole lines. The export awaits it for backpressure, and so buffers only one chunk. */
  write(lines: string, soFar: ExportResult): Promise<void>;
  /** Called for each key that is left out because its value is not JSON. */
  onNotJson(key: string): void;
}

export interface ExportResult {
  exported: number;
  /** Number of exported entries that have a TTL or a lease. */
  withTtl: number;
  /** Number of keys that are left out because their values are not JSON. */
  notJson: number;
  /** Number of keys that are left out because they belong to locks, queues and the like. */
  reserved: number;
  /**
   * Whether all entries were read at one revision. False if a compaction forced the export to continue at a later one.
   */
  isSnapshot: boolean;
}

export async function exportEntries(
  store: ExportSource,
  prefix: string,
  options: ExportOptions,
): Promise<ExportResult> {
  const result: ExportResult = { exported: 0, withTtl: 0, notJson: 0, reserved: 0, isSnapshot: true };
  const prefixLength = toBytes(prefix, 'a prefix').length;
  const expiryTimes = new ExpiryTimes(store);
  const toLine = (kv: KeyValue): string => {
    const key = kv.key.subarray(prefixLength);
    const text = toLineText(kv.value);
    // The key of a real entry may also end in its lease's id, as in a service registry.
    if (reservedFor(kv.keyText) !== null || (text === null && isWaiter(kv))) {
      result.reserved += 1;
      return '';
    }
    if (text === null) {
      result.notJson += 1;
      options.onNotJson(toText(key));
      return '';
    }
    result.exported += 1;
    if (kv.lease !== 0n) result.withTtl += 1;
    return formatEntryLine({ key, text, expiresAtMs: expiryTimes.of(kv) });
  };
  const kvs = scan(store, { prefix }, { pageSize: PAGE_KEYS_MAX, signal: options.signal }, () => {
    result.isSnapshot = false;
  });
  for await (const chunk of inChunks(kvs)) {
    await expiryTimes.fetch(chunk);
    await options.write(chunk.map(toLine).join(''), result);
  }
  return result;
}

async function* inChunks(kvs: AsyncIterable<KeyValue>): AsyncGenerator<KeyValue[]> {
  const chunk: KeyValue[] = [];
  let bytes = 0;
  for await (const kv of kvs) {
    chunk.push(kv);
    bytes += kv.key.length + kv.value.length;
    if (bytes < CHUNK_BYTES && chunk.length < CHUNK_KEYS_MAX) continue;
    yield chunk.splice(0);
    bytes = 0;
  }
  if (chunk.length > 0) yield chunk;
}

/** The wall-clock times at which keys expire, with one request for each lease, and one for all deadlines. */
class ExpiryTimes {
  readonly #store: ExportSource;
  /** Resolves with the wall clock minus the store's clock, or with null if the store has no deadlines. */
  readonly #clockQuery: Promise<number | null>;
  #clockOffsetMs: number | null = null;
  readonly #leaseEndsMs = new Map<bigint, number>();

  constructor(store: ExportSource) {
    this.#store = store;
    // Read the clock before the first key, because `shards grow` disables it.
    this.#clockQuery = store.readClock().then((clock) => clock && store.clock.date().getTime() - clock.timeMs);
    this.#clockQuery.catch(() => {}); // a failure matters only if a key has a deadline
  }

  async fetch(kvs: readonly KeyValue[]): Promise<void> {
    if (this.#leaseEndsMs.size > REMEMBERED_LEASES_MAX) this.#leaseEndsMs.clear();
    if (kvs.some(({ lease }) => deadlineOf(lease) !== null)) this.#clockOffsetMs = await this.#clockQuery;
    const unknown = new Set(kvs.flatMap((kv) => (kv.lease !== 0n && this.of(kv) === null ? kv.lease : [])));
    await Promise.all(
      Array.from(unknown, async (id) => {
        // Add a second, because the store rounds down. For an expired lease, the expiry time becomes now.
        const seconds = (await this.#store.secondsLeft(id)) + 1;
        this.#leaseEndsMs.set(id, this.#store.clock.date().getTime() + seconds * 1_000);
      }),
    );
  }

  /** Returns the wall-clock time at which a key expires, or null for a key without a lease. */
  of({ lease }: KeyValue): number | null {
    const deadlineMs = deadlineOf(lease);
    if (deadlineMs !== null && this.#clockOffsetMs !== null) return deadlineMs + this.#clockOffsetMs;
    return this.#leaseEndsMs.get(lease) ?? null;
  }
}
