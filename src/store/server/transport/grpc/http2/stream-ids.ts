/** Number of reset streams that a connection remembers. */
const RESET_STREAMS_MAX = 1_024;
export const STREAM_ID_MAX: number = 2 ** 31 - 1;

/**
 * The state of a stream that is not open (RFC 9113, section 5.1):
 *
 * - `idle`: the client has not used its id yet. Even ids are always idle, because we never push.
 * - `skipped`: the client used a higher id without using this one.
 * - `reset`: we reset it, and must ignore the frames that the client sent before it learned of that.
 * - `closed`: the client ended or reset it, and so knows that it may send no more.
 */
export type InactiveState = 'idle' | 'skipped' | 'reset' | 'closed';

/** Tracks the state of one connection's stream ids, in bounded memory. */
export class StreamIds {
  /** The highest id that the client has used. */
  last = 0;
  /** The latest gap in the client's ids, with exclusive bounds. Ids in earlier gaps count as `closed`. */
  #gap = { after: 0, before: 0 };
  readonly #reset = new Set<number>();
  /** The highest id that was evicted from `#reset`. All ids up to it count as `reset`, which is the lenient state. */
  #evicted = 0;

  /** Whether the client has used the last id, and so can open no further stream. */
  get isExhausted(): boolean {
    return this.last === STREAM_ID_MAX;
  }

  onOpened(id: number): void {
    if (id > this.last + 2) this.#gap = { after: this.last, before: id };
    this.last = id;
  }

  onResetSent(id: number): void {
    this.#reset.add(id);
    for (const oldest of this.#reset) {
      if (this.#reset.size <= RESET_STREAMS_MAX) return;
      this.#reset.delete(oldest);
      this.#evicted = Math.max(this.#evicted, oldest);
    }
  }

  onResetReceived(id: number): void {
    this.#reset.delete(id);
  }

  isIdle(id: number): boolean {
    return id > this.last || id % 2 === 0;
  }

  /** Returns the state of a stream that is not open. */
  stateOf(id: number): InactiveState {
    if (this.isIdle(id)) return 'idle';
    if (id <= this.#evicted || this.#reset.has(id)) return 'reset';
    return id > this.#gap.after && id < this.#gap.before ? 'skipped' : 'closed';
  }
}
