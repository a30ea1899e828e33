import type { Outcome } from '../../../replication/state-machine.ts';
import type { MemoryLimits } from '../../../runtimes/host/machine-memory.ts';
import type { StoreRequest } from '../../api/command_pb.ts';
import type { StoreResult } from '../../machine/outcome.ts';
import { isUnevaluated } from '../../machine/txn/read-only.ts';
import { isReadOnly } from '../../machine/validate.ts';
import type { ResponseSize } from '../../sharding/pages.ts';
import type { LargeResponse } from '../../sharding/router/large-response.ts';
import type { RouterReply } from '../../sharding/router/read.ts';
import type { CallOptions } from '../api.ts';
import type { MemoryPlan } from '../memory/plan.ts';
import type { JobRunner } from './keyspace.ts';
import { exceedsHalfOfSetting, exceedsThirdOfMachine, hasTooManyKeys, responseBytes } from './response-size.ts';
import type { TimeSlicer } from './time-slicer.ts';

/** The memory to reserve for each attempt before the last. */
const ATTEMPT_BYTES = [16 * 1024 * 1024, 128 * 1024 * 1024];
/** Minimum timeout of an attempt. */
const TIMEOUT_MS_MIN = 60_000;
/**
 * Limit on a response's total memory, including per-key objects, as a multiple of the limit on its key and value bytes.
 */
const MEMORY_FACTOR = 1.25;
/**
 * Heap budget per key. A key's objects take a little over half of this in V8's heap, and nearly all of it including
 * garbage.
 */
const HEAP_BYTES_PER_KEY = 512;
/**
 * Fraction of the machine's memory that the heap may fill. In a small container, V8's own limit leaves too little free.
 */
const HEAP_SHARE_MAX = 0.6;

export interface ShardedMemory extends MemoryPlan {
  /** Returns the process's actual memory limits, which can change at any time in a container. */
  readonly readLimits: () => MemoryLimits;
}

/**
 * Fetches large responses from the shards. Their size is unknown in advance, so each attempt reserves memory for some
 * size, and the next one follows if the response does not fit. The last attempt reserves the whole budget, and refuses a
 * response that would endanger the process.
 */
export class ShardedResponses {
  readonly #jobs: JobRunner;
  readonly #slicer: TimeSlicer;
  readonly #memory: ShardedMemory;

  constructor(jobs: JobRunner, slicer: TimeSlicer, memory: ShardedMemory) {
    this.#jobs = jobs;
    this.#slicer = slicer;
    this.#memory = memory;
  }

  /**
   * @throws OverloadedError  if no memory becomes available in time
   * @throws ResponseTooLargeError
   */
  async fetch(request: StoreRequest, outcome: Outcome, options: CallOptions): Promise<StoreResult> {
    const { signal, ended, timeoutMs = 0 } = options;
    const jobOptions = { ...options, timeoutMs: Math.max(TIMEOUT_MS_MIN, timeoutMs) };
    // The store became sharded before the core had evaluated the compares of this read.
    if (isUnevaluated(outcome) && isReadOnly(request)) {
      const reply = await this.#jobs.runJob<RouterReply>({ type: 'tell', request, outcome }, jobOptions);
      return reply.type === 'unfinished' ? this.fetch(request, reply.outcome, options) : reply;
    }
    const attempt = <Reply extends RouterReply>(bytes: number, run: () => Promise<Reply>): Promise<Reply> =>
      this.#slicer.fetch(bytes, run, signal, ended && { ended, bytesOf: responseBytes });
    const { responsesBytes } = this.#memory;
    for (const bytesMax of ATTEMPT_BYTES.filter((bytes) => bytes < responsesBytes)) {
      const job = { type: 'tell', request, outcome, bytesMax } as const;
      const reply = await attempt(bytesMax, () => this.#jobs.runJob<RouterReply>(job, jobOptions));
      if (reply.type !== 'unfinished') return reply;
    }
    return attempt(responsesBytes, () => this.#fetchUpToLimit(request, outcome, jobOptions));
  }

  async #fetchUpToLimit(request: StoreRequest, outcome: Outcome, options: CallOptions): Promise<StoreResult> {
    const sizeMax = this.#sizeMax();
    const reply = await this.#jobs.runJob<LargeResponse>({ type: 'largeResponse', request, outcome, sizeMax }, options);
    if (reply === 'tooManyKeys') throw hasTooManyKeys();
    if (reply !== 'tooManyBytes') return reply;
    const { bytes } = sizeMax;
    throw bytes > this.#memory.responseBytesMax ? exceedsThirdOfMachine(bytes) : exceedsHalfOfSetting(bytes);
  }

  #sizeMax(): ResponseSize {
    const { machineBytes, heapBytes } = this.#memory.readLimits();
    const bytes = Math.max(this.#memory.responseBytesMax, Math.floor(machineBytes / 3));
    const keys = Math.min(heapBytes, HEAP_SHARE_MAX * machineBytes) / HEAP_BYTES_PER_KEY;
    return { bytes, estimatedBytes: MEMORY_FACTOR * bytes, keys };
  }
}
