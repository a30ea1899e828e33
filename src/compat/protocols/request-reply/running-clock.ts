/**
 * A clock that counts only time during which the process was running. The bound on network delay does not cover
 * datagrams that sit in the socket buffer of a paused process: they are handled late, after overdue timers. Cache
 * expiry therefore uses this clock, which advances by at most `beatMs` during a pause of any length.
 */
export class RunningClock {
  ms = 0;
  lastMs: number | null = null;
  readonly beatMs: number;

  /**
   * @param beatMs  maximum interval at which the owner calls `read` while it has deadlines on this clock. Any time
   *   beyond that between two calls is treated as a pause of the process.
   */
  constructor(beatMs: number) {
    this.beatMs = beatMs;
  }

  /** Returns the running time, given the node's current time. */
  read(nowMs: number): number {
    if (this.lastMs !== null) this.ms += Math.min(nowMs - this.lastMs, this.beatMs);
    this.lastMs = nowMs;
    return this.ms;
  }
}
