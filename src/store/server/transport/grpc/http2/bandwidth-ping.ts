/** The payload of the ping with which gRPC for Go sizes its window (`bdpPing` in its bdp_estimator.go). */
export const GO_BANDWIDTH_PING: Buffer = Buffer.of(2, 4, 16, 16, 9, 14, 7, 7);
/**
 * Maximum delay of the ping's acknowledgement. It is far below any keepalive timeout, and Go's client uses a separate
 * ping for keepalives anyway.
 */
export const PING_DELAY_MS_MAX = 100;
/**
 * Maximum number of bytes sent while the acknowledgement is delayed. The client enlarges its window if two thirds of
 * it, at first 43 kB, arrive before the acknowledgement. This limit is well below that, so that the delay alone
 * enlarges no window.
 */
export const PING_DELAY_BYTES_MAX: number = 16 * 1024;

/**
 * Delays the acknowledgement of Go's bandwidth ping while a connection carries little data.
 *
 * Go's client follows each response with that ping and a window update, unless its last ping is unacknowledged. With one
 * request at a time, prompt acknowledgements would double the client's writes and this member's reads.
 */
export class BandwidthPing {
  readonly #acknowledge: () => void;
  /** Timer of the delayed acknowledgement, or null if none is pending. */
  #timer: NodeJS.Timeout | null = null;
  /** Bytes of DATA frames since the last acknowledgement. */
  #sentBytes = 0;

  constructor(acknowledge: () => void) {
    this.#acknowledge = acknowledge;
  }

  onPing(): void {
    this.#release();
    this.#timer = setTimeout(() => this.#release(), PING_DELAY_MS_MAX).unref();
    // During a large transfer, the client must measure the true round trip.
    if (this.#sentBytes >= PING_DELAY_BYTES_MAX) this.#release();
  }

  /** Called before a DATA frame is queued. */
  beforeData(bytes: number): void {
    if (this.#sentBytes + bytes >= PING_DELAY_BYTES_MAX) this.#release();
    this.#sentBytes += bytes;
  }

  #release(): void {
    if (this.#timer === null) return;
    clearTimeout(this.#timer);
    this.#timer = null;
    this.#sentBytes = 0;
    this.#acknowledge();
  }
}
