/**
 * Reads the state of the queues for `/metrics`. Anyone who can connect may scrape, so the work is bounded: it starts
 * only on a scrape, one collection runs at a time, and a collection makes a limited number of small reads.
 */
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

export interface QueueSample {
  readonly queues: readonly QueueStatus[];
  readonly totals: readonly QueueTotals[];
  /** False if a read failed, a limit was reached, or the scrape could not wait for the collection. */
  readonly isComplete: boolean;
}

type Source = Pick<Member, 'call' | 'catchUp' | 'hasLeader' | 'isSharded' | 'environment'>;

const QUEUES_MAX = 1_000;
const READS_MAX = 4_000;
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
  #collecting: Promise<QueueSample> | null = null;
  #last = { sample: NOTHING, atMs: Number.NEGATIVE_INFINITY, reads: 0 };

  constructor(member: Source) {
    this.#member = member;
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
    const queues: QueueStatus[] = [];
    const totals: QueueTotals[] = [];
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
    const isComplete = await this.#readQueues(read, queues, totals).catch(() => false);
    const sample = { queues, totals, isComplete };
    this.#last = { sample, atMs: member.environment.realNow(), reads };
    return sample;
  }

  /** Appends to the lists, so that a failure keeps what was read. Returns false if there are too many queues. */
  async #readQueues(read: ReadRanges, queues: QueueStatus[], totals: QueueTotals[]): Promise<boolean> {
    if (this.#member.hasLeader) await this.#member.catchUp(CATCH_UP_TIMEOUT_MS);
    for await (const names of findNames(read, 'queue')) {
      for (const queue of await Promise.all(names.map((name) => readQueue(read, name, Date.now)))) {
        if (queue.totals !== null && totals.length < QUEUES_MAX) totals.push(queue.totals);
        if (queue.status === null) continue;
        if (queues.length === QUEUES_MAX) return false;
        queues.push(queue.status);
      }
    }
    return true;
  }
}
