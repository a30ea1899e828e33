/**
 * Records, across threads, whether a bucket has ever responded, so that process exit need not wait for an unreachable
 * bucket.
 */
import { unfakedSleep } from '../../../runtimes/host/time.ts';

const FIRST_ANSWER_MS_MAX = 3_000;
const [UNASKED, ASKED, SILENT, ANSWERED] = [0, 1, 2, 3];
const [STATE, FAILURE_BYTES, WORDS] = [0, 1, 2];
const FAILURE_AT = WORDS * Int32Array.BYTES_PER_ELEMENT;
const MEMORY_BYTES = 256;

/** The latest shared contact state, by bucket URL. */
const latestMemories = new Map<string, SharedArrayBuffer>();

/**
 * Returns the shared contact state for a store that is opening. A response to an earlier store carries over, but a
 * timeout does not, because that outage may be over.
 */
export function contactMemoryFor(url: string): SharedArrayBuffer {
  const earlier = latestMemories.get(url);
  if (earlier !== undefined && new BucketContact(earlier).hasAnswered) return earlier;
  const memory = new SharedArrayBuffer(MEMORY_BYTES);
  latestMemories.set(url, memory);
  return memory;
}

export class BucketContact {
  readonly #words: Int32Array;
  readonly #failureText: Buffer;

  constructor(memory: SharedArrayBuffer) {
    this.#words = new Int32Array(memory);
    this.#failureText = Buffer.from(memory, FAILURE_AT);
  }

  get hasAnswered(): boolean {
    return Atomics.load(this.#words, STATE) === ANSWERED;
  }

  /**
   * Whether the bucket is unresponsive: no response has arrived within three seconds of the first request's DNS lookup.
   */
  get isSilent(): boolean {
    return Atomics.load(this.#words, STATE) === SILENT;
  }

  /**
   * Why the first connection failed, or null. It is kept because the process may exit before the uploader has warned of
   * it.
   */
  get failure(): string | null {
    return this.#failureText.toString('utf8', 0, Atomics.load(this.#words, FAILURE_BYTES)) || null;
  }

  onRequest(): void {
    if (Atomics.compareExchange(this.#words, STATE, UNASKED, ASKED) !== UNASKED) return;
    void unfakedSleep(FIRST_ANSWER_MS_MAX).then(() => Atomics.compareExchange(this.#words, STATE, ASKED, SILENT));
  }

  onFailure(why: string): void {
    if (this.failure === null) Atomics.store(this.#words, FAILURE_BYTES, this.#failureText.write(why));
  }

  /** Records that a response has begun, whatever its status. */
  onResponse(): void {
    Atomics.store(this.#words, STATE, ANSWERED);
  }
}
