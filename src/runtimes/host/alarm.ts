import { EventQueue } from '../../kernel/event-queue.ts';
import type { PendingTimer, Time } from '../../kernel/timers.ts';

const TIMEOUT_MS_MAX = 2 ** 31 - 1;

/**
 * Keeps this machine's time for a node's timers, in milliseconds. Node's own timers may fire up to a millisecond early,
 * and know no more than 24 days; a lease must rely on more.
 */
export class Alarm implements Time {
  readonly #now: () => number;
  readonly #keepProcess: boolean;
  readonly #looks = new EventQueue<PendingTimer>();
  #timeout: NodeJS.Timeout | null = null;
  #immediate: NodeJS.Immediate | null = null;
  /** Something is looked at now that was due at this time: so timers come in order, however late this is. */
  #looksAtMs: number | null = null;
  /** The timeout wakes then; infinity if there is none. */
  #wakesAtMs = Number.POSITIVE_INFINITY;

  /** @param keepProcess  whether the process goes on for a timer that is set */
  constructor(now: () => number, keepProcess: boolean) {
    this.#now = now;
    this.#keepProcess = keepProcess;
  }

  now(): number {
    return this.#looksAtMs ?? this.#now();
  }

  draw(minMs: number, maxMs: number): number {
    return minMs + Math.random() * (maxMs - minMs);
  }

  whenShows(now: number): number {
    return now;
  }

  /** A timer that is due at once waits for everything that has arrived by now, sockets included. */
  at(atMs: number, armed: PendingTimer): void {
    this.#looks.push(atMs, armed);
    if (atMs <= this.now()) this.#immediate ??= setImmediate(() => this.#wake());
    else this.#sleep();
  }

  close(): void {
    if (this.#timeout !== null) clearTimeout(this.#timeout);
    if (this.#immediate !== null) clearImmediate(this.#immediate);
    this.#wakesAtMs = Number.NEGATIVE_INFINITY;
  }

  #sleep(): void {
    if (this.#looks.nextAt >= this.#wakesAtMs) return;
    this.#dropCancelled();
    const { nextAt } = this.#looks;
    if (nextAt >= this.#wakesAtMs) return;
    if (this.#timeout !== null) clearTimeout(this.#timeout);
    this.#wakesAtMs = nextAt;
    const wake = (): void => {
      this.#timeout = null;
      this.#wakesAtMs = Number.POSITIVE_INFINITY;
      this.#wake();
    };
    this.#timeout = setTimeout(wake, Math.min(TIMEOUT_MS_MAX, Math.max(1, Math.ceil(nextAt - this.now()))));
    if (!this.#keepProcess) this.#timeout.unref();
  }

  /** Most timers are cancelled long before their time: to wake for each would cost more than what it guarded. */
  #dropCancelled(): void {
    while (this.#looks.next !== undefined && this.#looks.next.looksAt !== this.#looks.nextAt) this.#looks.pop();
  }

  #wake(): void {
    this.#immediate = null;
    const now = this.#now();
    while (this.#looks.nextAt <= now) {
      const { nextAt } = this.#looks;
      this.#looksAtMs = nextAt;
      this.#looks.pop()?.happen(nextAt);
    }
    this.#looksAtMs = null;
    this.#sleep();
  }
}
