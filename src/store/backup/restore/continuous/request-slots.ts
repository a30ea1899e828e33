/** Maximum number of requests that a restore has in flight. */
export const REQUESTS_MAX = 128;

/** Limits the requests in flight. A request that waits for its retry holds no slot, and so delays no other. */
export class RequestSlots {
  #free = REQUESTS_MAX;
  readonly #waiting: (() => void)[] = [];

  async run<T>(request: () => Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free -= 1;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      return await request();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#free += 1;
      else next();
    }
  }
}
