/** Serializes the writes of one job, so that each write sees the outcome of the earlier ones. */
export class WriteQueue {
  /** Resolves when the last write has succeeded or failed. Null before the first. */
  #last: Promise<unknown> | null = null;
  /** Resolves when all the work that was passed to `expect` has settled. Null before the first. */
  #expected: Promise<unknown> | null = null;
  #endings = 0;

  /** Whether a write that would end the attempt is queued or in flight. */
  get isEnding(): boolean {
    return this.#endings > 0;
  }

  /** Enqueues a write. Never calls `write` synchronously. */
  add(write: () => Promise<void>): Promise<void> {
    const written = (this.#last ?? Promise.resolve()).then(write);
    this.#last = written.catch(() => {});
    return written;
  }

  /**
   * Enqueues a write that ends the attempt.
   * @param write  is called synchronously if it is the job's first write, and must not throw synchronously
   */
  addEnding(write: () => Promise<void>): Promise<void> {
    this.#endings += 1;
    // Enqueue before calling `write`, because it may abort the job's signal, whose listeners can add another write.
    const previous = this.#last;
    const settled = Promise.withResolvers<void>();
    this.#last = settled.promise;
    const written = previous === null ? write() : previous.then(write);
    const onSettled = (): void => {
      this.#endings -= 1;
      settled.resolve();
    };
    written.then(onSettled, onSettled);
    return written;
  }

  /** Calls `call` as soon as `isEnding` is false. */
  afterEndings(call: () => void): void {
    if (this.isEnding) void this.#last?.then(() => this.afterEndings(call));
    else call();
  }

  /** Makes `settled` also wait for work that may still enqueue a write. */
  expect(work: Promise<unknown>): void {
    this.#expected = Promise.allSettled([this.#expected, work]);
  }

  /** Resolves when the writes have succeeded or failed. Null if there is nothing to wait for. */
  settled(): Promise<unknown> | null {
    return this.#expected === null ? this.#last : this.#expected.then(() => this.#last);
  }
}
