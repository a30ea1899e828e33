/**
 * Reads the state of the queues, or of the crons, for `/metrics`. Anyone who can connect may scrape, so the work is
 * bounded: it starts only on a scrape, one collection runs at a time, and a collection makes a limited number of small
 * reads.
 */
import { concatBytes } from '../../../kernel/data/concat-bytes.ts';
import { type RangeRequest, type RangeResponse, TxnRequest } from '../../api/kv_pb.ts';
import { isRefused } from '../../api/refusal.ts';
import type { Member } from '../api.ts';

export interface InNamespace {
  /** The namespace prefix of a queue or cron, or '' outside any namespace. */
  readonly namespace: string;
}

export type Sample<Found> = Found & {
  /** False if a read failed, a limit was reached, or the scrape could not wait for the collection. */
  readonly isComplete: boolean;
};

/** Reads several ranges at one revision. */
export type ReadKeys = (ranges: readonly RangeRequest[]) => Promise<readonly RangeResponse[]>;

export interface NamespaceReader extends InNamespace {
  readonly read: ReadKeys;
}

/** What a sampler collects. */
export interface Collector<Found> {
  empty(): Found;
  /**
   * Appends to `found`, so that partial results survive a failure. Returns whether the result is complete.
   * @param namespaces  the first entry covers the keys outside any namespace, which the listed namespaces must not
   * crowd out
   */
  collect(namespaces: readonly NamespaceReader[], found: Found): Promise<boolean>;
}

export type SampledMember = Pick<Member, 'call' | 'catchUp' | 'hasLeader' | 'isSharded' | 'environment'>;

/** Limits on the names and reads of one collection, across all namespaces. */
export const NAMES_MAX = 1_000;
const READS_MAX = 4_000;
export const NAMESPACES_PER_BATCH = 8;
const CATCH_UP_TIMEOUT_MS = 250;
const READ_TIMEOUT_MS = 2_000;
const SCRAPE_WAIT_MS = 2_000;
/** A collection with more reads than this is reused for `REUSE_MS`. Any other is cheap enough for every scrape. */
const CHEAP_READS_MAX = 100;
const REUSE_MS = 10_000;
/** A scrape that cannot wait for a collection gets the previous one, unless that is older than this. */
const AGE_MS_MAX = 120_000;

export class Sampler<Found extends object> {
  readonly #collector: Collector<Found>;
  readonly #member: SampledMember;
  readonly #namespaces: readonly string[];
  readonly #nothing: Sample<Found>;
  #collecting: Promise<Sample<Found>> | null = null;
  #last: { readonly sample: Sample<Found>; readonly atMs: number; readonly reads: number };

  /** @param namespaces  distinct prefixes of the namespaces to read, in addition to the keys outside any namespace */
  constructor(collector: Collector<Found>, member: SampledMember, namespaces: readonly string[] = []) {
    this.#collector = collector;
    this.#member = member;
    this.#namespaces = namespaces;
    this.#nothing = { ...collector.empty(), isComplete: false };
    this.#last = { sample: this.#nothing, atMs: Number.NEGATIVE_INFINITY, reads: 0 };
  }

  /** Waits at most `SCRAPE_WAIT_MS`, and never rejects. */
  async sample(): Promise<Sample<Found>> {
    const { environment, hasLeader, isSharded } = this.#member;
    if (isSharded && !hasLeader) return this.#nothing;
    const { sample, atMs, reads } = this.#last;
    const ageMs = environment.realNow() - atMs;
    if (reads > CHEAP_READS_MAX && ageMs < REUSE_MS) return sample;
    this.#collecting ??= this.#collect().finally(() => {
      this.#collecting = null;
    });
    const timeout = Promise.withResolvers<Sample<Found>>();
    const fallback = ageMs < AGE_MS_MAX ? { ...sample, isComplete: false } : this.#nothing;
    const cancelTimer = environment.setTimer(SCRAPE_WAIT_MS, () => timeout.resolve(fallback));
    return Promise.race([this.#collecting, timeout.promise]).finally(cancelTimer);
  }

  async #collect(): Promise<Sample<Found>> {
    const member = this.#member;
    const found = this.#collector.empty();
    let reads = 0;
    const read: ReadKeys = async (ranges) => {
      reads += 1;
      if (reads > READS_MAX) throw new Error(`a collection may make at most ${READS_MAX} reads`);
      await member.environment.yieldToEventLoop();
      // Stale reads need no quorum, unless the store is sharded.
      const txn = TxnRequest.of({ success: ranges.map((range) => ({ ...range, stale: true })) });
      const response = await member.call(txn, { timeoutMs: READ_TIMEOUT_MS });
      if (isRefused(response)) throw new Error(response.message);
      return response.responses.filter((each) => each.type === 'range');
    };
    const isComplete = await this.#readNamespaces(read, found).catch(() => false);
    const sample = { ...found, isComplete };
    this.#last = { sample, atMs: member.environment.realNow(), reads };
    return sample;
  }

  async #readNamespaces(read: ReadKeys, found: Found): Promise<boolean> {
    if (this.#member.hasLeader) await this.#member.catchUp(CATCH_UP_TIMEOUT_MS);
    const readers = ['', ...this.#namespaces].map((namespace) => ({
      namespace,
      read: inNamespace(read, Buffer.from(namespace)),
    }));
    return this.#collector.collect(readers, found);
  }
}

/**
 * Runs `action` for `batchSize` items at a time, and returns whether it returned true for all. An item that cannot be
 * read, as when its shard is down, does not hide the others.
 */
export async function tryEach<Item>(
  items: readonly Item[],
  batchSize: number,
  action: (item: Item) => Promise<boolean>,
): Promise<boolean> {
  const results: boolean[] = [];
  for (let at = 0; at < items.length; at += batchSize) {
    const batch = items.slice(at, at + batchSize);
    results.push(...(await Promise.all(batch.map((item) => action(item).catch(() => false)))));
  }
  return !results.includes(false);
}

/**
 * Scopes reads to a namespace. The ranges of a queue or cron are never open-ended, so prefixing both bounds is enough.
 */
function inNamespace(read: ReadKeys, prefix: Uint8Array): ReadKeys {
  const prefixed = (key: Uint8Array): Uint8Array => (key.length === 0 ? key : concatBytes([prefix, key]));
  return async (ranges) => {
    const results = await read(
      ranges.map((range) => ({ ...range, key: prefixed(range.key), end: prefixed(range.end) })),
    );
    return results.map((result) => ({
      ...result,
      kvs: result.kvs.map((kv) => ({ ...kv, key: kv.key.subarray(prefix.length) })),
    }));
  };
}
