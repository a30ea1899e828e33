/** The asynchronous calls of a transaction's body, for which the commit waits even if the body does not. */

/** A promise that knows whether anyone has awaited it, or has attached a handler. */
class ObservedPromise<T> extends Promise<T> {
  isObserved = false;

  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  // biome-ignore lint/suspicious/noThenProperty: it overrides the method of a promise
  override then<A = T, B = never>(
    onValue?: ((value: T) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.isObserved = true;
    return super.then(onValue, onError);
  }
}

export class PendingWork {
  readonly #running = new Set<Promise<void>>();
  readonly #failures: { readonly error: unknown; isHandled(): boolean }[] = [];
  #hasBodyReturned = false;

  /** Returns the promise to give to the body. */
  add<T>(work: Promise<T>): Promise<T> {
    // Until it fails, only the body subscribes to `given`. Otherwise the error's stack would not reach the body.
    let resolve: (value: T) => void = () => {};
    let reject: (error: unknown) => void = () => {};
    const given = new ObservedPromise<T>((...settlers) => {
      [resolve, reject] = settlers;
    });
    const onError = (error: unknown): void => {
      const isInTime = !this.#hasBodyReturned;
      this.#failures.push({ error, isHandled: () => isInTime && given.isObserved });
      const { isObserved } = given;
      given.catch(() => {});
      given.isObserved = isObserved;
      reject(error);
    };
    const settled: Promise<void> = work.then(resolve, onError).then(() => void this.#running.delete(settled));
    this.#running.add(settled);
    return given;
  }

  /** Waits for all work. Rejects with the first error that the body cannot have caught. */
  async finish(): Promise<void> {
    this.#hasBodyReturned = true;
    while (this.#running.size > 0) await Promise.all(this.#running);
    const failure = this.#failures.find(({ isHandled }) => !isHandled());
    if (failure !== undefined) throw failure.error;
  }
}
