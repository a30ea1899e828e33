import type { NodeId } from '../../kernel/address.ts';
import { assert } from '../../kernel/assert.ts';
import { RetryTimeout, type Transmission } from '../flow-control/retry-timeout.ts';
import { type Slot, slotAfter } from '../log.ts';

/** Number of retry timeouts that a candidate waits for a large page of votes, which leaves time for a retry. */
const PAGE_TIMEOUTS = 1.5;
/** First slot number used for probes. No log ever reaches it. */
export const FIRST_PROBE: Slot = (2 ** 52) as Slot;

interface PageRequest extends Transmission {
  /** Number of the last probe sent before this request was last transmitted. */
  lastProbe: Slot;
}

/**
 * Times a candidate's requests for large pages of votes. Each repeated request is answered with the whole page, so the
 * candidate sends probes instead. A probe is a `prepare` from a slot beyond any log, which numbers it. Acceptors of every
 * version answer with an empty page. If that answer overtakes the real page, the page was lost.
 */
export class PageRequests {
  static readonly laterClasses: readonly object[] = [RetryTimeout];
  /** The unanswered requests, by voter. */
  readonly requests: Map<NodeId, PageRequest> = new Map();
  /** The size of the first page of each voter that has reported a large one with its pre-vote. */
  readonly firstPageBytes: Map<NodeId, number> = new Map();
  /** Retry timeouts by voter. They are kept after a failed ballot, so that the next campaign allows more time. */
  readonly timeouts: Map<NodeId, RetryTimeout> = new Map();
  lastProbe: Slot = FIRST_PROBE;

  /**
   * Estimates the size of a voter's first page of votes. A voter that has not reported it is assumed to have the same
   * votes as the others.
   */
  expectedFirstPageBytes(voter: NodeId, ownBytes: number): number {
    return this.firstPageBytes.get(voter) ?? Math.max(ownBytes, ...this.firstPageBytes.values());
  }

  /** Records a request for a page of about `bytes`, and returns for how long the candidate should wait for it. */
  begin(voter: NodeId, bytes: number, retryMs: number, nowMs: number): number {
    const timeout = this.timeouts.get(voter) ?? new RetryTimeout(retryMs);
    this.timeouts.set(voter, timeout);
    this.requests.set(voter, {
      bytes,
      sentAtMs: nowMs,
      isResent: false,
      doublings: timeout.inheritedDoublings(bytes),
      lastProbe: this.lastProbe,
    });
    return Math.ceil(PAGE_TIMEOUTS * timeout.lengthMs(bytes));
  }

  nextProbe(): Slot {
    this.lastProbe = slotAfter(this.lastProbe);
    return this.lastProbe;
  }

  /** Returns whether the request to a voter has timed out, and if so records that it is repeated. */
  tryRepeat(voter: NodeId, nowMs: number): boolean {
    const request = this.requests.get(voter);
    if (request === undefined || !this.timeoutOf(voter).isOverdue(request, nowMs)) return false;
    this.timeoutOf(voter).onTimeout(request);
    this.noteRepeated(voter, request, nowMs);
    return true;
  }

  /**
   * Returns whether the page from slot `first` answers a probe sent after the page request, which means that the real
   * page was lost. If so, records a retry.
   */
  tryRepeatOvertaken(voter: NodeId, first: Slot, nowMs: number): boolean {
    const request = this.requests.get(voter);
    if (request === undefined || first <= request.lastProbe) return false;
    this.noteRepeated(voter, request, nowMs);
    return true;
  }

  private noteRepeated(voter: NodeId, request: PageRequest, nowMs: number): void {
    this.timeoutOf(voter).onSent(request, true, nowMs);
    request.lastProbe = this.lastProbe;
  }

  onPage(voter: NodeId, bytes: number, nowMs: number): void {
    const request = this.requests.get(voter);
    this.requests.delete(voter);
    if (request !== undefined) this.timeoutOf(voter).onReply({ ...request, bytes }, 0, nowMs);
  }

  onCampaignEnded(): void {
    this.requests.clear();
    this.firstPageBytes.clear();
  }

  /** Resets the timeouts, so that the backoff for a dead voter does not carry over to the next election. */
  onLeaderFound(): void {
    this.onCampaignEnded();
    this.timeouts.clear();
  }

  private timeoutOf(voter: NodeId): RetryTimeout {
    const timeout = this.timeouts.get(voter);
    assert(timeout !== undefined, () => `the request to ${voter} must have a timeout`);
    return timeout;
  }
}
