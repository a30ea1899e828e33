import type { Timing } from '../options.ts';

/** Maximum timeout, as a multiple of `retryMs`. */
const RETRIES_MAX = 32;
/** The timeout is this multiple of the longest recent response time. */
const RESPONSE_TIMES = 2;
/** Decay factor applied to the response time estimate with each new sample. */
const FADING = 0.9;
/** Backoff factors for a link that may still be carrying the response, and for an idle link. */
const BACKOFF = { busy: 2, idle: 1.25 };
/** Maximum total backoff on an idle link, where waiting longer cannot help. */
const IDLE_BACKOFF_MAX = 4;

/**
 * The retransmission timeout of catch-up. A catch-up takes many round trips, one after the other, so on a lossy link it
 * spends most of its time in this timeout. On a slow link, a timeout that is too short sends large pages twice. So the
 * timeout starts at `retryMs`, follows the measured response times, and backs off when it expires, as in RFC 6298.
 */
export class FetchTimeout {
  /** Longest recent time from a request to one of its pages, or null until one is measured. */
  responseMs: number | null = null;
  backoff = 1;
  /** Send time of the latest request, or null between catch-ups. */
  sinceMs: number | null = null;
  /** Whether the request was resent. The response time is then ambiguous, so the sample may only raise `responseMs`. */
  isResent = false;
  hasExpired = false;

  lengthMs({ heartbeatMs, retryMs }: Timing): number {
    const { responseMs } = this;
    const baseMs =
      responseMs === null ? retryMs : Math.max(Math.min(heartbeatMs, retryMs), RESPONSE_TIMES * responseMs);
    return Math.min(baseMs * this.backoff, retryMs * RETRIES_MAX);
  }

  onRequest(nowMs: number): void {
    this.sinceMs = nowMs;
    this.isResent = this.hasExpired;
    this.hasExpired = false;
  }

  onPage(nowMs: number, timing: Timing): void {
    if (this.sinceMs === null) return; // a late page of an earlier catch-up has no request to be measured against
    const waitedMs = nowMs - this.sinceMs;
    if (!this.isResent) {
      this.responseMs = Math.max(waitedMs, FADING * (this.responseMs ?? 0));
      this.backoff = 1;
    } else if (waitedMs > (this.responseMs ?? timing.retryMs)) {
      this.responseMs = waitedMs;
    }
  }

  /**
   * @param isLinkIdle  whether heartbeats from the source are arriving on time. A large page in transit would delay them,
   *   so the request or its response was probably lost.
   */
  onExpired(isLinkIdle: boolean, timing: Timing): void {
    this.hasExpired = true;
    this.isResent = true;
    // A single node pause inflates the estimate, which decays only when pages arrive. So reset it, as RFC 6298, section
    // 5, does.
    if (isLinkIdle && this.responseMs !== null && this.responseMs > timing.retryMs) this.responseMs = null;
    if (isLinkIdle) this.backoff = Math.min(this.backoff * BACKOFF.idle, IDLE_BACKOFF_MAX);
    else if (this.lengthMs(timing) < timing.retryMs * RETRIES_MAX) this.backoff *= BACKOFF.busy;
  }

  /** Ends a catch-up. The measured response time is kept for the next. */
  onFinished(): void {
    this.backoff = 1;
    this.sinceMs = null;
    this.hasExpired = false;
    this.isResent = false;
  }
}
