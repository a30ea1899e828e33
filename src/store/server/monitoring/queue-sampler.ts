/**
 * Reads the state of the queues for `/metrics`. Anyone who can connect may scrape, so the work is bounded: it starts
 * only on a scrape, one collection runs at a time, and a collection makes a limited number of small reads.
 */
import { concatBytes } from '../../../kernel/data/concat-bytes.ts';
import {
  findNames,
  type QueueStatus,
  type QueueTotals,
  type ReadRanges,
  readQueue,
} from '../../api/calls/queue-stats.ts';
import { TxnRequest } from '../../api/kv_pb.ts';
import { isRefused } from '../../api/refusal.ts';
import type { Member } from '../api.ts';

export interface InNamespace {
  /** The prefix of the queue's namespace, or '' if it is in none. */
  readonly namespace: string;
}

export interface QueueSample {
  readonly queues: readonly (QueueStatus & InNamespace)[];
  readonly totals: readonly (QueueTotals & InNamespace)[];
  /** False if a read failed, a limit was reached, or the scrape could not wait for the collection. */
  readonly isComplete: boolean;
}

interface Found {
  readonly queues: (QueueStatus & InNamespace)[];
  readonly totals: (QueueTotals & InNamespace)[];
}

type Source = Pick<Member, 'call' | 'catchUp' | 'hasLeader' | 'isSharded' | 'environment'>;

/** Both limits apply to all namespaces together. */
const QUEUES_MAX = 1_000;
const READS_MAX = 4_000;
const NAMESPACES_PER_BATCH = 8;
const CATCH_UP_TIMEOUT_MS = 250;
const READ_TIMEOUT_MS = 2_000;
const SCRAPE_WAIT_MS = 2_000;
/** A collection with more reads than this is reused for `REUSE_MS`. Any other is cheap enough for every scrape. */
const CHEAP_READS_MAX = 100;
const REUSE_MS = 10_000;
/** A scrape that cannot wait for a collection gets the previous one, unless that is older than this. */
const AGE_MS_MAX = 120_000;
const NOTHING: QueueSample = { queues: [], totals: [], isComplete: false };

export class QueueSampler {
  readonly #member: Source;
  readonly #namespaces: readonly string[];
  #collecting: Promise<QueueSample> | null = null;
  #last = { sample: NOTHING, atMs: Number.NEGATIVE_INFINITY, reads: 0 };

  /** @param namespaces  distinct prefixes whose queues are read too */
  constructor(member: Source, namespaces: readonly string[] = []) {
    this.#member = member;
    this.#namespaces = namespaces;
  }

  /** Waits at most `SCRAPE_WAIT_MS`, and never rejects. */
  async sample(): Promise<QueueSample> {
    const { environment, hasLeader, isSharded } = this.#member;
    if (isSharded && !hasLeader) return NOTHING;
    const { sample, atMs, reads } = this.#last;
    const ageMs = environment.realNow() - atMs;
    if (reads > CHEAP_READS_MAX && ageMs < REUSE_MS) return sample;
    this.#collecting ??= this.#collect().finally(() => {
      this.#collecting = null;
    });
    const timeout = Promise.withResolvers<QueueSample>();
    const fallback = ageMs < AGE_MS_MAX ? { ...sample, isComplete: false } : NOTHING;
    const cancelTimer = environment.setTimer(SCRAPE_WAIT_MS, () => timeout.resolve(fallback));
    return Promise.race([this.#collecting, timeout.promise]).finally(cancelTimer);
  }

  async #collect(): Promise<QueueSample> {
    const member = this.#member;
    const found: Found = { queues: [], totals: [] };
    let reads = 0;
    const read: ReadRanges = async (ranges) => {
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

  /** A namespace that cannot be read, as when its shard is down, does not hide the others. Returns whether all were read. */
  async #readNamespaces(read: ReadRanges, found: Found): Promise<boolean> {
    if (this.#member.hasLeader) await this.#member.catchUp(CATCH_UP_TIMEOUT_MS);
    const readOne = (namespace: string): Promise<boolean> => readQueues(read, namespace, found).catch(() => false);
    // The queues outside namespaces come first, so that listing a namespace never displaces them.
    const results = [await readOne('')];
    for (let at = 0; at < this.#namespaces.length; at += NAMESPACES_PER_BATCH) {
      const batch = this.#namespaces.slice(at, at + NAMESPACES_PER_BATCH);
      results.push(...(await Promise.all(batch.map(readOne))));
    }
    return !results.includes(false);
  }
}

/** Appends to the lists, so that a failure keeps what was read. Returns false if there are too many queues. */
async function readQueues(readStore: ReadRanges, namespace: string, { queues, totals }: Found): Promise<boolean> {
  const read = inNamespace(readStore, Buffer.from(namespace));
  for await (const names of findNames(read, 'queue')) {
    for (const queue of await Promise.all(names.map((name) => readQueue(read, name, Date.now)))) {
      if (queue.totals !== null && totals.length < QUEUES_MAX) totals.push({ ...queue.totals, namespace });
      if (queue.status === null) continue;
      if (queues.length === QUEUES_MAX) return false;
      queues.push({ ...queue.status, namespace });
    }
  }
  return true;
}

/** The ranges of a queue are never open-ended, so both bounds only need the prefix. */
function inNamespace(read: ReadRanges, prefix: Uint8Array): ReadRanges {
  const prefixed = (key: Uint8Array): Uint8Array => (key.length === 0 ? key : concatBytes([prefix, key]));
  return async (ranges) => {
    const results = await read(
      ranges.map((range) => ({ ...range, key: prefixed(range.key), end: prefixed(range.end) })),
    );
    return results.map((result) => ({
      ...result,
      kvs: result.kvs.map(({ key, version }) => ({ key: key.subarray(prefix.length), version })),
    }));
  };
}
