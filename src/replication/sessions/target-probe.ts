/**
 * Detects that a session client's replica has gone silent, while the timeout of a large or backed-off request runs.
 *   1. A small probe is sent ahead of the request, so that it does not queue behind it.
 *   2. If the probe is overdue, all replicas are probed, at each retry interval.
 *   3. If another replica answers before the probed one, the client moves there.
 */
import type { Address } from '../../kernel/address.ts';
import { Part } from '../../kernel/process.ts';
import type { RetryTimeout, Transmission } from '../flow-control/retry-timeout.ts';
import type { Read } from '../messages.ts';

/** The id of the read that serves as a probe. */
export const PROBE_ID: number = Number.MAX_SAFE_INTEGER;

export class TargetProbe extends Part<Read> {
  /** The unanswered probe, or null. Its size is that of the largest command ahead of it. */
  pending: (Transmission & { readonly to: Address }) | null = null;
  readonly query: unknown;

  constructor(query: unknown) {
    super();
    this.query = query;
  }

  start(to: Address, aheadBytes: number): void {
    this.pending = { to, bytes: aheadBytes, sentAtMs: this.now(), isResent: false, doublings: 0 };
    this.sendTo(to);
  }

  cancel(): void {
    this.pending = null;
  }

  /**
   * Probes all replicas if the pending probe is overdue. That includes the target, which reveals a connection that an
   * outage has broken.
   */
  onRetryTimer(target: Address | null, replicas: readonly Address[], timeout: RetryTimeout): void {
    const { pending } = this;
    if (pending === null || pending.to !== target || !timeout.isOverdue(pending, this.now())) return;
    pending.isResent = true;
    for (const replica of replicas) this.sendTo(replica);
  }

  /** Returns whether the client should move from `target` to the replica that has answered. */
  onReply(from: Address, target: Address | null): boolean {
    const { pending } = this;
    if (pending === null) return false;
    const shouldMove = from !== pending.to && pending.isResent && pending.to === target;
    if (shouldMove || from === pending.to) this.pending = null;
    return shouldMove;
  }

  private sendTo(to: Address): void {
    this.send(to, { type: 'read', id: PROBE_ID, query: this.query, consistency: 'stale' });
  }
}
