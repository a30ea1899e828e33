/**
 * "A √N Algorithm for Mutual Exclusion in Decentralized Systems" (Maekawa, 1985). A node must lock every member of its
 * quorum. Any two quorums intersect, and a member is locked for one request at a time.
 *   1. The node sends a timestamped `request` to its quorum. A member that is free replies `locked`. Otherwise it
 *      queues the request.
 *   2. If the queued request precedes the locking one, the member sends `inquire` to the lock's owner. An owner that
 *      has not entered yet replies `relinquish`, and the member locks for the earliest request. This prevents deadlock.
 *   3. The node enters when its whole quorum is locked, and sends `release` when it leaves.
 * Channels must be reliable and FIFO. A crashed node blocks every node whose quorum contains it.
 */
import type { Address } from '../../kernel/address.ts';
import { Contender, precedes, type Request } from '../contender.ts';

interface Message {
  readonly type: 'request' | 'locked' | 'inquire' | 'relinquish' | 'release';
  /** Timestamp of the request that the message refers to. */
  readonly time: number;
}

/** Plays both roles: it requests the critical section, and it arbitrates among the requests of others. */
export class Member extends Contender<Message> {
  /** Highest timestamp sent or received. @internal */
  clock = 0;
  /** Timestamp of this node's request, or 0 if it is not requesting. @internal */
  requested = 0;
  /** Quorum members that are locked for this node's request. @internal */
  locks: Set<Address> = new Set();
  /** The request for which this node is locked, or null if it is free. @internal */
  lockedFor: Request | null = null;
  /** Whether `inquire` has been sent for `lockedFor`. @internal */
  hasInquired = false;
  /** Requests that wait to lock this node. @internal */
  waiting: Request[] = [];
  /** @internal */
  readonly quorum: readonly Address[];

  constructor(turns: number, quorum: readonly Address[]) {
    super(turns);
    this.quorum = quorum;
  }

  override onMessage(from: Address, { type, time }: Message): void {
    this.clock = Math.max(this.clock, time);
    switch (type) {
      case 'request':
        this.waiting.push({ from, time });
        if (this.lockedFor === null) this.lockForEarliest();
        else this.inquire(this.lockedFor);
        break;
      case 'locked':
        this.locks.add(from);
        if (this.locks.size === this.quorum.length) this.enter();
        break;
      case 'inquire':
        // In both cases `release` answers the inquiry: it will be sent, or is already in flight.
        if (this.isInside || time !== this.requested) return;
        this.locks.delete(from);
        this.send(from, { type: 'relinquish', time });
        break;
      case 'relinquish':
        this.waiting.push({ from, time });
        this.lockForEarliest();
        break;
      case 'release':
        this.lockForEarliest();
        break;
      default:
        return type satisfies never;
    }
  }

  protected ask(): void {
    this.clock += 1;
    this.requested = this.clock;
    for (const member of this.quorum) this.send(member, { type: 'request', time: this.requested });
  }

  protected leave(): void {
    for (const member of this.quorum) this.send(member, { type: 'release', time: this.requested });
    this.requested = 0;
    this.locks.clear();
  }

  protected inquire(owner: Request): void {
    if (this.hasInquired || !this.waiting.some((request) => precedes(request, owner))) return;
    this.hasInquired = true;
    this.send(owner.from, { type: 'inquire', time: owner.time });
  }

  private lockForEarliest(): void {
    this.waiting.sort((a, b) => (precedes(a, b) ? -1 : 1));
    this.lockedFor = this.waiting.shift() ?? null;
    this.hasInquired = false;
    if (this.lockedFor !== null) this.send(this.lockedFor.from, { type: 'locked', time: this.lockedFor.time });
  }
}
