/**
 * Counts finished jobs, in total and per minute. The versions of `_totals/KIND/N` and `_totals/minutes/MINUTE/KIND/N`
 * are the number of times that N jobs of that kind finished together, so workers count without a read or a conflict.
 *
 * A cross-shard transaction locks the keys that it writes, so completions that shared one counter would be serialized.
 * Completions with writes of their own, which may cross shards, use a striped counter: `…/completed/1/STRIPE`.
 */
import type { Operation } from '../../../api/kv_pb.ts';
import { preferredWorker } from '../../../api/queue-keys.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { op } from '../../../client/kv/operations.ts';
import { keysRead } from '../../../client/kv/results.ts';
import { firstKeys } from '../batches.ts';
import type { JobKeys } from './job-keys.ts';

export const MINUTE_MS = 60_000;
export const MINUTES_KEPT = 60;
/**
 * Number of stripes of the completion counter. All counter keys together must stay within `TOTAL_KEYS_MAX` of
 * `queue-stats.ts`.
 */
export const STRIPES = 16;

type Kind = 'completed' | 'failed';
export type MinuteCounts = Readonly<Record<Kind, number>>;

function minutePrefix(keys: JobKeys, timeMs: number): string {
  return `${keys.minutes}${new Date(timeMs).toISOString().slice(0, 16)}Z/`;
}

/** Builds the counter writes for finished jobs. Each worker has its own instance. */
export class ThroughputCounter {
  readonly #keys: JobKeys;
  /**
   * The minute of the latest count, and its key prefix. The first count in each minute deletes the expired minutes'
   * keys.
   */
  #minute = { number: Number.NaN, prefix: '' };
  #stripe: number;

  constructor(keys: JobKeys, worker: string) {
    this.#keys = keys;
    this.#stripe = preferredWorker(worker, STRIPES);
  }

  /** Returns the next counter stripe. A worker cycles through the stripes, starting from a hash of its name. */
  nextStripe(): number {
    this.#stripe = (this.#stripe + 1) % STRIPES;
    return this.#stripe;
  }

  /** Returns the writes that add `jobs` finished jobs to the counters. */
  count(kind: Kind, jobs: number, nowMs: number, stripe: number | null = null): Operation[] {
    const number = Math.floor(nowMs / MINUTE_MS);
    const isNewMinute = number !== this.#minute.number;
    if (isNewMinute) this.#minute = { number, prefix: minutePrefix(this.#keys, nowMs) };
    const counter = stripe === null ? `${kind}/${jobs}` : `${kind}/${jobs}/${stripe}`;
    const puts = [op.put(this.#keys.totals + counter, ''), op.put(this.#minute.prefix + counter, '')];
    if (!isNewMinute) return puts;
    const to = minutePrefix(this.#keys, nowMs - MINUTES_KEPT * MINUTE_MS);
    return [...puts, op.delete({ from: this.#keys.minutes, to })];
  }
}

export interface Throughput {
  /** Counts per minute, oldest first, ending with the current minute. Null for a minute without data. */
  readonly minutes: readonly (MinuteCounts | null)[];
  /** Start time of the first element of `minutes`. */
  readonly startMs: number;
  /** Whether the read hit its key limit, so that the oldest minutes are null. */
  readonly isCut: boolean;
}

/** Reads the counts of the last `length` minutes from at most `keysMax` keys. */
export async function readThroughput(
  store: KeyValueStore,
  keys: JobKeys,
  length: number,
  keysMax: number,
): Promise<Throughput> {
  const startMs = (Math.floor(store.clock.date().getTime() / MINUTE_MS) - length + 1) * MINUTE_MS;
  const from = minutePrefix(keys, startMs);
  const { results } = await store.commit({
    success: [
      // Read one minute ahead: counts of a worker whose clock is slightly fast are added to the current minute.
      firstKeys({ from, to: minutePrefix(keys, startMs + (length + 1) * MINUTE_MS) }, keysMax, {
        keysOnly: true,
        order: 'descend',
      }),
      firstKeys({ prefix: keys.minutes }, 1, { keysOnly: true }),
      firstKeys({ from: keys.totals, to: keys.minutes }, 1, { keysOnly: true, sortBy: 'create' }),
    ],
  });
  const [counters = [], [oldest] = [], [oldestTotal] = []] = results.map(keysRead);
  const minutes = Array.from({ length }, () => ({ completed: 0, failed: 0 }));
  let first = length;
  for (const { keyText, version } of counters) {
    const [time = '', kind, jobs] = keyText.slice(keys.minutes.length).split('/');
    const at = Math.min((Date.parse(time) - startMs) / MINUTE_MS, length - 1);
    const minute = minutes[at];
    if (minute === undefined || (kind !== 'completed' && kind !== 'failed')) continue;
    minute[kind] += (Number(jobs) || 0) * version;
    first = Math.min(first, at);
  }
  // Counting began before this period if an older count exists, or if a total has outlived the count written with it.
  const hasOlderTotal = oldestTotal !== undefined && oldestTotal.createRevision < firstRevision(counters);
  const beganBefore = oldest !== undefined && (oldest.keyText < from || hasOlderTotal);
  const isCut = counters.length === keysMax;
  if (isCut) first += 1;
  else if (beganBefore) first = 0;
  return { minutes: minutes.map((counts, at) => (at < first ? null : counts)), startMs, isCut };
}

function firstRevision(counters: readonly { readonly createRevision: number }[]): number {
  return counters.length === 0 ? 0 : Math.min(...counters.map(({ createRevision }) => createRevision));
}
