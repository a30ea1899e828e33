import type { Lease } from '../lease.ts';
import type { Store } from '../store.ts';
import { untilAnswered } from './until-answered.ts';

/**
 * Takes leases that nobody keeps alive: a key that is put with the current one goes after `seconds`, or up to half as
 * long again.
 */
export class BriefLeases {
  readonly #store: Store;
  readonly #seconds: number;
  #current: Promise<Lease> | null = null;
  /** It is a time of day, which goes on while a machine sleeps. */
  #untilMs = 0;

  constructor(store: Store, seconds: number) {
    this.#store = store;
    this.#seconds = seconds;
  }

  async current(): Promise<Lease> {
    const { clock } = this.#store;
    const nowMs = clock.date().getTime();
    if (this.#current === null || nowMs >= this.#untilMs || (await this.#current).signal.aborted) {
      this.#current = this.#take();
      this.#untilMs = nowMs + this.#seconds * 500;
    }
    return this.#current;
  }

  #take(): Promise<Lease> {
    const ttlSeconds = Math.ceil(1.5 * this.#seconds);
    const taking = untilAnswered(this.#store.clock, undefined, () =>
      this.#store.lease(ttlSeconds, { keepAlive: false }),
    );
    taking.catch(() => {
      this.#current = null;
    });
    return taking;
  }
}
