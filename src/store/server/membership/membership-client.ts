import type { Address } from '../../../kernel/address.ts';
import { Process } from '../../../kernel/process.ts';
import type { MembershipChange } from '../../../replication/membership/membership.ts';
import type { PaxosMessage } from '../../../replication/messages.ts';
import { requestIdBase } from '../../../replication/request-ids.ts';
import { NO_ANSWER, refusalCode } from './change-refusal.ts';

/** Process name of the membership client. Peers send their replies to it, so it cannot change. */
export const MEMBERSHIP_CLIENT = 'operator';

const RETRY_MS_MIN = 100;
const RETRY_MS_MAX = 1_000;
/**
 * Request id of the membership change with which this member publishes its own addresses at startup. That request is
 * retried without a timeout.
 */
const ANNOUNCEMENT_ID = 0;

export interface ChangeRequest {
  readonly type: 'ask';
  readonly id: number;
  readonly change: MembershipChange;
  readonly timeoutMs: number;
}

/** The local replica has learned of a leader, so pending changes need not wait for the retry timer. */
export interface LeaderFound {
  readonly type: 'leaderFound';
}

export interface ChangeResult {
  readonly id: number;
  /** Why the change was refused, or null if it was applied. */
  readonly refused: string | null;
  /** Number of times the change was sent. A retry may be refused because an earlier attempt succeeded. */
  readonly attempts: number;
  /** True if no leader gave a final reply in time. */
  readonly isTimedOut: boolean;
}

interface PendingChange {
  readonly change: MembershipChange;
  readonly deadlineMs: number;
  attempts: number;
  lastRefusal: string;
}

type Input = PaxosMessage | ChangeRequest | LeaderFound;

/**
 * Submits membership changes to the core, and retries them until they are applied, finally refused, or time out.
 * At every start it also writes this member's current addresses into the replicated membership.
 */
export class MembershipClient extends Process<Input, 'retry', never, ChangeResult> {
  readonly replica: Address;
  /** Offset added to each request id, which differs for each incarnation. */
  readonly idBase: number;
  readonly pending: Map<number, PendingChange> = new Map();

  constructor(replica: Address, incarnation: number, announcement: MembershipChange) {
    super();
    this.replica = replica;
    this.idBase = requestIdBase(incarnation);
    this.add(ANNOUNCEMENT_ID, announcement, Number.POSITIVE_INFINITY);
  }

  override onStart(): void {
    this.sendPending();
  }

  override onTimer(): void {
    this.sendPending();
  }

  override onMessage(_from: Address, message: Input): void {
    if (message.type === 'membershipChanged') return this.onReply(message.id - this.idBase, message.refused);
    if (message.type === 'ask') this.add(message.id, message.change, this.now() + message.timeoutMs);
    if (message.type === 'ask' || message.type === 'leaderFound') this.sendPending();
  }

  private add(id: number, change: MembershipChange, deadlineMs: number): void {
    this.pending.set(id, { change, deadlineMs, attempts: 0, lastRefusal: NO_ANSWER });
  }

  private sendPending(): void {
    for (const [id, pending] of this.pending) {
      if (this.now() > pending.deadlineMs) {
        this.finish({ id, refused: pending.lastRefusal, attempts: pending.attempts, isTimedOut: true });
      } else {
        pending.attempts += 1;
        this.send(this.replica, {
          type: 'changeMembership',
          client: this.self,
          id: this.idBase + id,
          change: pending.change,
        });
      }
    }
    if (this.pending.size > 0) this.setTimer('retry', RETRY_MS_MIN, RETRY_MS_MAX);
  }

  private onReply(id: number, refused: string | null): void {
    const pending = this.pending.get(id);
    if (pending === undefined) return;
    if (refused !== null && (id === ANNOUNCEMENT_ID || refusalCode(refused) === 'retryable'))
      pending.lastRefusal = refused;
    else this.finish({ id, refused, attempts: pending.attempts, isTimedOut: false });
  }

  private finish(result: ChangeResult): void {
    this.pending.delete(result.id);
    this.output(result);
  }
}
