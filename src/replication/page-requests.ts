import type { NodeId } from '../kernel/address.ts';
import { assert } from '../kernel/assert.ts';
import { RetryTimeout, type Transmission } from './retry-timeout.ts';

/** A candidate waits for a large page for this many retry timeouts, so that a second request has a chance. */
const PAGE_TIMEOUTS = 1.5;

/** Times a candidate's requests for large pages of votes. Each repeated request is answered with the whole page. */
export class PageRequests {
  static readonly laterClasses: readonly object[] = [RetryTimeout];
  /** The unanswered requests, by voter. */
  readonly requests: Map<NodeId, Transmission> = new Map();
  /** The size of the first page of each voter that has reported a large one with its pre-vote. */
  readonly firstPageBytes: Map<NodeId, number> = new Map();
  /** Measurements by voter. They outlast a failed ballot, so that the next one allows more time. */
  readonly timeouts: Map<NodeId, RetryTimeout> = new Map();

  /** A voter that has not reported the size of its first page probably has the same votes as the others. */
  expectedFirstPageBytes(voter: NodeId, ownBytes: number): number {
    return this.firstPageBytes.get(voter) ?? Math.max(ownBytes, ...this.firstPageBytes.values());
  }

  /** Records a request for a page of about `bytes`, and returns for how long the candidate should wait for it. */
  begin(voter: NodeId, bytes: number, retryMs: number, nowMs: number): number {
    const timeout = this.timeouts.get(voter) ?? new RetryTimeout(retryMs);
    this.timeouts.set(voter, timeout);
    this.requests.set(voter, { bytes, sentAtMs: nowMs, isResent: false, doublings: timeout.inheritedDoublings(bytes) });
    return Math.ceil(PAGE_TIMEOUTS * timeout.lengthMs(bytes));
  }

  /** Returns whether the request to a voter may be repeated now, and if so records that. A small page always may. */
  tryRepeat(voter: NodeId, nowMs: number): boolean {
    const request = this.requests.get(voter);
    if (request === undefined) return true;
    const timeout = this.timeoutOf(voter);
    if (!timeout.isOverdue(request, nowMs)) return false;
    timeout.onTimeout(request);
    timeout.onSent(request, true, nowMs);
    return true;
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

  /** The backoff towards a dead voter must not outlast the election. */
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
