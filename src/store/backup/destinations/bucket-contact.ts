/** Records for all threads whether a bucket has ever answered, so that an exit need not wait for one that never will. */
import { unfakedSleep } from '../../../runtimes/host/time.ts';

const FIRST_ANSWER_MS_MAX = 3_000;
const [UNASKED, ASKED, SILENT, ANSWERED] = [0, 1, 2, 3];
const [STATE, FAILURE_BYTES, WORDS] = [0, 1, 2];
const FAILURE_AT = WORDS * Int32Array.BYTES_PER_ELEMENT;
const MEMORY_BYTES = 256;

/** By the bucket's URL. */
const latestMemories = new Map<string, SharedArrayBuffer>();

/** For a store that opens. An answer to an earlier store counts, but its silence does not, because that may be over. */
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

  /** Whether no request has been answered, three seconds after the first one had looked up the bucket's name. */
  get isSilent(): boolean {
    return Atomics.load(this.#words, STATE) === SILENT;
  }

  /** Why the first connection failed, or null. An exit may come before the uploader has warned of that. */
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

  /** Any status counts, as soon as the response begins. */
  onResponse(): void {
    Atomics.store(this.#words, STATE, ANSWERED);
  }
}
