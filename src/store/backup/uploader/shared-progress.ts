/**
 * Shares an uploader's progress through shared memory, so that the application's thread can read it during exit, when
 * it receives no more messages.
 */

export interface Progress {
  /** A restore has every change up to this revision. */
  readonly revision: number;
  /** Whether the backup is currently failing, so that new changes do not become restorable. */
  readonly isFailing: boolean;
}

const [STATE, REVISION, IS_AWAITED, WORDS] = [0, 1, 2, 3];
const [NO_UPLOADER, WORKING, FAILING] = [0n, 1n, 2n];

export function createProgressMemory(): SharedArrayBuffer {
  return new SharedArrayBuffer(WORDS * BigInt64Array.BYTES_PER_ELEMENT);
}

export class SharedProgress {
  readonly #words: BigInt64Array;

  constructor(memory: SharedArrayBuffer) {
    this.#words = new BigInt64Array(memory);
  }

  /** Returns the progress, or null while this process runs no uploader. */
  read(): Progress | null {
    const state = Atomics.load(this.#words, STATE);
    if (state === NO_UPLOADER) return null;
    return { revision: Number(Atomics.load(this.#words, REVISION)), isFailing: state === FAILING };
  }

  write(progress: Progress | null): void {
    if (progress !== null) Atomics.store(this.#words, REVISION, BigInt(progress.revision));
    const state = progress?.isFailing ? FAILING : WORKING;
    Atomics.store(this.#words, STATE, progress === null ? NO_UPLOADER : state);
  }

  /** Whether the process is waiting only for the next upload before it exits. */
  get isAwaited(): boolean {
    return Atomics.load(this.#words, IS_AWAITED) === 1n;
  }

  set isAwaited(isAwaited: boolean) {
    Atomics.store(this.#words, IS_AWAITED, isAwaited ? 1n : 0n);
  }
}
