/**
 * The rule by which session clients, candidates, leaders and routers resend a request. It is TCP's (RFC 6298), extended
 * to messages of any size:
 *
 *     timeout = max(retryMs, 2 × expected response time) × 2^doublings
 *
 * - Small and large exchanges are measured separately. The size of an exchange is that of its request and its reply.
 * - Until a large exchange has been measured, the link is assumed to be slow.
 * - Each timeout doubles the next. A resent request gives no sample, because its reply may answer either copy. Later
 *   requests inherit the backoff until there is a sample, or a link that has become slow would never be measured (Karn).
 *
 * On a fast network `retryMs` dominates, so a first retry is no later than with a fixed timer.
 */

/** From this size on, the response time is assumed to depend on the bandwidth. */
const LARGE_BYTES = 16 * 1024;
/** The speed of an unmeasured link: 8 Mbit/s. */
const SLOW_MS_PER_BYTE = 0.001;
/**
 * An unmeasured link is assumed to be as slow as 1 Mbit/s, for a wait of up to a second. Earlier retransmissions would
 * congest it before it is measured.
 */
const CAUTIOUS = { msPerByte: 0.008, msMax: 1_000 };
/** Slowest link speed that a request's timeout allows for when nothing is queued ahead of it: 0.5 Mbit/s. */
const SLOWEST_MS_PER_BYTE = 0.016;
/** A command crosses a link to the leader, and then one to a follower. */
const LINKS_PER_COMMAND = 2;
const TRANSIT_MS_MAX = 5_000;
/** The timeout is this multiple of the expected response time. */
const RESPONSE_TIMES = 2;
/** Decay factor applied to the longest response time of small exchanges with each new sample. */
const FADING = 0.9;
/** Weight of a new sample in the averages of large exchanges. */
const GAIN = 0.5;
const DOUBLINGS_MAX = { small: 2, large: 4 };
/** Time after a large exchange during which further large exchanges are expected. */
const MEMORY_MS = 10_000;

/** Retransmission state of a request in flight. */
export interface Transmission {
  /** Size of the request, and of its reply if that is known in advance. */
  readonly bytes: number;
  /** Send time of the latest copy. */
  sentAtMs: number;
  isResent: boolean;
  /** Number of times that the request's timeout has been doubled. */
  doublings: number;
}

export function isLarge(bytes: number): boolean {
  return bytes >= LARGE_BYTES;
}

function sizeClassOf(bytes: number): 'small' | 'large' {
  return isLarge(bytes) ? 'large' : 'small';
}

/** Returns the time that these bytes are assumed to take on a link that has not been measured. */
export function unmeasuredMs(bytes: number): number {
  return Math.max(bytes * SLOW_MS_PER_BYTE, Math.min(bytes * CAUTIOUS.msPerByte, CAUTIOUS.msMax));
}

/** Returns the time in which even the slowest link carries these bytes. */
export function slowestTransferMs(bytes: number): number {
  return bytes * SLOWEST_MS_PER_BYTE;
}

/** Adaptive retransmission timeout of one sender, for one peer or group. */
export class RetryTimeout {
  /** Longest recent response time of a small exchange. */
  smallMs = 0;
  /** Average size and response time of recent large exchanges, or null until one is measured. */
  large: { readonly bytes: number; readonly ms: number } | null = null;
  /** The backoff that requests inherit until the next sample. */
  readonly doublings = { small: 0, large: 0 };
  /** The largest recent reply, or null if none has been large. */
  largeReply: { readonly bytes: number; readonly atMs: number } | null = null;
  /** The large exchange that ended last. Requests that were sent after it may have waited for it. */
  progress: { readonly sentAtMs: number; readonly answeredAtMs: number } | null = null;
  readonly retryMs: number;

  constructor(retryMs: number) {
    this.retryMs = retryMs;
  }

  /** Returns the expected response time of an exchange of this size. */
  expectedMs(bytes: number): number {
    const { large, smallMs } = this;
    if (!isLarge(bytes)) return smallMs;
    if (large === null) return smallMs + unmeasuredMs(bytes);
    // The measured time includes the latency, so it overstates what further bytes cost on a long link.
    const msPerByte = Math.min(large.ms / large.bytes, SLOW_MS_PER_BYTE);
    return large.ms + Math.max(0, bytes - large.bytes) * msPerByte;
  }

  /** Returns the measured response time of large exchanges, or 0 if none has ended recently. */
  recentLargeMs(nowMs: number): number {
    const { large, progress } = this;
    return large !== null && progress !== null && nowMs - progress.answeredAtMs < MEMORY_MS ? large.ms : 0;
  }

  /** Returns the timeout of an exchange of this size, with at least the backoff that it inherits. */
  lengthMs(bytes: number, doublings = 0): number {
    return this.baseMs(bytes) * 2 ** Math.max(doublings, this.inheritedDoublings(bytes));
  }

  private baseMs(bytes: number): number {
    return Math.max(this.retryMs, RESPONSE_TIMES * Math.max(this.smallMs, this.expectedMs(bytes)));
  }

  inheritedDoublings(bytes: number): number {
    return this.doublings[sizeClassOf(bytes)];
  }

  /** Returns whether a spurious retransmission of a request of this size would noticeably delay its link. */
  isExpensive(bytes: number, nowMs: number): boolean {
    const exchangeBytes = this.withReply(bytes, nowMs);
    return isLarge(exchangeBytes) && this.lengthMs(exchangeBytes) > this.retryMs;
  }

  /**
   * Returns whether a request is due to be resent. A request that queues behind large ones gets as much time as they do,
   * and its timer restarts when one of them is answered.
   *
   * @param aheadBytes  size of the largest unanswered request that was sent before it
   * @param isQueueShort  whether no queue can explain a long wait, as when a later message has been answered. Backoff
   *   beyond what the request's size explains would then just use up the deadline on a lossy network.
   */
  isOverdue(
    { bytes, sentAtMs, doublings }: Transmission,
    nowMs: number,
    aheadBytes = 0,
    isQueueShort = false,
  ): boolean {
    const { progress } = this;
    const restartedAtMs = progress !== null && progress.sentAtMs <= sentAtMs ? progress.answeredAtMs : sentAtMs;
    const waitedMs = nowMs - Math.max(sentAtMs, restartedAtMs);
    const exchangeBytes = this.withReply(Math.max(bytes, aheadBytes), nowMs);
    if (waitedMs >= this.lengthMs(exchangeBytes, doublings)) return true;
    if (!isQueueShort || !isLarge(exchangeBytes)) return false;
    // A link that has carried a later message needs no extra caution.
    const usualMs = Math.max(this.retryMs, RESPONSE_TIMES * (this.smallMs + exchangeBytes * SLOW_MS_PER_BYTE));
    if (this.large === null && waitedMs >= usualMs * 2 ** Math.max(doublings, this.doublings.large)) return true;
    return waitedMs >= Math.max(this.baseMs(exchangeBytes), 2 * this.retryMs) + slowestTransferMs(exchangeBytes);
  }

  /**
   * Returns whether a large command could still be in transit on the slowest supported link, and so may not be lost.
   */
  mayBeInTransit({ bytes, sentAtMs }: Transmission, nowMs: number): boolean {
    const transitMs = Math.min(TRANSIT_MS_MAX, LINKS_PER_COMMAND * slowestTransferMs(bytes));
    return nowMs - sentAtMs < transitMs && this.isExpensive(bytes, nowMs);
  }

  /** Records that a copy of the request has been sent. */
  onSent(transmission: Transmission, isResent: boolean, nowMs: number): void {
    transmission.sentAtMs = nowMs;
    transmission.isResent = isResent;
    if (!isResent) transmission.doublings = this.inheritedDoublings(transmission.bytes);
  }

  /**
   * Doubles the request's timeout. Other large requests inherit the backoff at once, because their retransmissions
   * would add to the congestion.
   */
  onTimeout(transmission: Transmission): void {
    const sizeClass = sizeClassOf(transmission.bytes);
    transmission.doublings = Math.min(transmission.doublings + 1, DOUBLINGS_MAX[sizeClass]);
    if (sizeClass === 'large') this.doublings.large = Math.max(this.doublings.large, transmission.doublings);
  }

  onReply(transmission: Transmission, replyBytes: number, nowMs: number): void {
    const { sentAtMs, isResent, doublings } = transmission;
    const bytes = transmission.bytes + replyBytes;
    if (isLarge(replyBytes) && replyBytes >= this.withReply(0, nowMs))
      this.largeReply = { bytes: replyBytes, atMs: nowMs };
    if (isLarge(bytes)) this.progress = { sentAtMs, answeredAtMs: nowMs };
    if (!isResent) this.addSample(bytes, nowMs - sentAtMs);
    else if (doublings > this.inheritedDoublings(bytes)) this.doublings[sizeClassOf(bytes)] += 1;
  }

  /** Ends the backoff, because an outage or a change of leader has explained the timeouts. */
  resetBackoff(transmissions: Iterable<Transmission>): void {
    this.doublings.small = 0;
    this.doublings.large = 0;
    for (const transmission of transmissions) transmission.doublings = 0;
  }

  private addSample(bytes: number, waitedMs: number): void {
    // The sender itself may have been paused, so one sample can at most double the timeout.
    const ms = Math.min(waitedMs, this.lengthMs(bytes));
    this.doublings[sizeClassOf(bytes)] = 0;
    if (isLarge(bytes)) {
      const before = this.large ?? { bytes, ms };
      this.large = { bytes: before.bytes + GAIN * (bytes - before.bytes), ms: before.ms + GAIN * (ms - before.ms) };
    } else {
      this.smallMs = Math.max(ms, FADING * this.smallMs);
    }
  }

  /** Adds the expected size of the reply, which is that of the largest recent one, to the size of a request. */
  private withReply(bytes: number, nowMs: number): number {
    const { largeReply } = this;
    return largeReply !== null && nowMs - largeReply.atMs < MEMORY_MS ? bytes + largeReply.bytes : bytes;
  }
}
