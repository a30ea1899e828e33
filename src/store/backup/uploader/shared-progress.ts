/** Lets an application's thread read its uploader's progress even while it exits, when it receives no more messages. */

export interface Progress {
  /** A restore has every change up to this revision. */
  readonly revision: number;
  /** Whether further changes cannot be made restorable just now. */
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

  /** Returns null while this process runs no uploader. */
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

  /** Whether only the next upload keeps the process from exiting. */
  get isAwaited(): boolean {
    return Atomics.load(this.#words, IS_AWAITED) === 1n;
  }

  set isAwaited(isAwaited: boolean) {
    Atomics.store(this.#words, IS_AWAITED, isAwaited ? 1n : 0n);
  }
}
