/** The delay is the shortest of this many response times. */
const SAMPLES = 4;
/** A request is not presumed lost before this multiple of the delay. */
const DELAYS = 3;
const TIMEOUT_MS_MAX = 4_000;

/**
 * The time that all recent requests have taken, counted from their first copies. `RetryTimeout` cannot measure a resent
 * request, so it learns nothing once queues make every request time out. A loss or a lock delays only some requests,
 * while a queue delays all, so the shortest response time distinguishes them.
 */
export class StandingDelay {
  readonly samplesMs: number[] = new Array(SAMPLES).fill(0);
  shortestMs = 0;
  answeredAtMs: number = Number.NEGATIVE_INFINITY;
  resetAtMs: number = Number.NEGATIVE_INFINITY;

  onReply(firstSentAtMs: number, nowMs: number): void {
    if (firstSentAtMs < this.resetAtMs) return;
    this.samplesMs.shift();
    this.samplesMs.push(nowMs - firstSentAtMs);
    this.shortestMs = Math.min(...this.samplesMs);
    this.answeredAtMs = nowMs;
  }

  /** Returns the minimum retry timeout that the measured queueing delay justifies, or 0 without recent replies. */
  timeoutMs(nowMs: number): number {
    return nowMs - this.answeredAtMs < TIMEOUT_MS_MAX ? Math.min(TIMEOUT_MS_MAX, DELAYS * this.shortestMs) : 0;
  }

  /**
   * Discards the samples, including those still to come from requests in flight, because a failure caused their delay.
   */
  reset(nowMs: number): void {
    this.resetAtMs = nowMs;
    this.samplesMs.fill(0);
    this.shortestMs = 0;
  }
}
