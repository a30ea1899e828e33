import type { Address } from '../../../kernel/address.ts';
import { Part } from '../../../kernel/process.ts';
import type { PaxosMessage } from '../../../replication/messages.ts';
import { EARLY } from '../../../replication/role.ts';
import { rowCostBytes } from '../limits.ts';
import type { CreditQuery, GroupQuery, QueryReplies } from '../messages.ts';
import type { GroupMachine } from './machine.ts';
import type { GroupReplica } from './replica.ts';

/** Writes may add this share of what a copy has read, so each pass of the copy is at most half as long as the last. */
const WRITE_SHARE = 1 / 2;
/** Bounds on the credit, in pages. Unused credit becomes backlog at the handoff, and a large debt stops writes. */
const CREDIT_PAGES = { max: 2, min: -4 };
/** While credit is plentiful, a router gets this many pages in advance, so that small writes need no query each. */
const ADVANCE_PAGES = 1 / 4;
/** A copy that has read nothing for this time waits for something other than the writers, which then run freely. */
const STALLED_MS = 2_000;
/** So does a copy that has asked for the same page for this time. Until then, the page may just be on a slow link. */
const REPEATED_MS_MAX = 10_000;
/** Without credit, writes still get one page in this time, so that a slow round of the copy does not stop them. */
const TRICKLE_MS_PER_PAGE = 2_000;
/** A waiting query is dropped after this time. A router that still needs the reply has resent the query by then. */
const QUERY_TIMEOUT_MS = 1_500;

interface WaitingWrite {
  readonly client: Address;
  readonly id: number;
  readonly query: CreditQuery;
  readonly atMs: number;
}

/**
 * Backpressure for a group that is being copied: by a split or merge, or to a new replica. The copy would never end if
 * writes added rows as fast as it reads them.
 *
 * This is a token bucket on the group's leader, which the copy fills as it reads. A router asks for credit before it
 * sends a write to such a group (`router/write-credits.ts`), so a write that waits too long is known not to have been
 * executed. Writers that need less than their share never wait. Safety does not depend on any of this.
 */
export class WriteThrottle extends Part<PaxosMessage> {
  /** Size of the group (see `sizeOf`) up to which writes are admitted. */
  allowedBytes = 0;
  /** Size that the group has once the admitted writes are executed. A write may add more than it has asked for. */
  admittedBytes = 0;
  copiedAtMs: number = Number.NEGATIVE_INFINITY;
  admittedAtMs = 0;
  /** Start of the page that the copy last read. A repeated request for it earns no credit. */
  lastPage = '';
  lastPageSinceMs = 0;
  /** By client and id, oldest first. */
  readonly waiting: Map<string, WaitingWrite> = new Map();

  /** A split or merge reads a page. Both sources of a merge contribute to one page of the new group. */
  onRowsQuery({ from, span }: GroupQuery & { type: 'rows' }, replica: GroupReplica): void {
    const { shard, shardingLimits } = replica.machine;
    this.onCopied(from, shardingLimits.historyPageBytesMax / (span.from === shard.from ? 2 : 1), replica);
  }

  /** A replica asks for a page of the log, or for several of a snapshot. */
  onCatchUp(message: PaxosMessage & { type: 'fetch' | 'fetchRows' }, replica: GroupReplica): void {
    const pages = message.type === 'fetch' ? 1 : replica.limits.pagesPerFetch;
    this.onCopied(String(message.from), pages * replica.machine.shardingLimits.historyPageBytesMax, replica);
  }

  private onCopied(page: string, bytes: number, replica: GroupReplica): void {
    const pageBytes = replica.machine.shardingLimits.historyPageBytesMax;
    if (page !== this.lastPage) this.lastPageSinceMs = this.now();
    else if (this.now() - this.lastPageSinceMs > REPEATED_MS_MAX) return;
    if (this.isActive(replica)) {
      const earned = page === this.lastPage ? 0 : WRITE_SHARE * bytes;
      const credit = Math.max(CREDIT_PAGES.min * pageBytes, this.credit(replica.machine)) + earned;
      this.allowedBytes = this.admittedBytes + Math.min(CREDIT_PAGES.max * pageBytes, credit);
    } else {
      this.admittedBytes = sizeOf(replica.machine);
      this.allowedBytes = this.admittedBytes + CREDIT_PAGES.max * pageBytes;
    }
    [this.lastPage, this.copiedAtMs] = [page, this.now()];
    this.admit(replica);
  }

  onQuery(client: Address, id: number, query: CreditQuery, replica: GroupReplica): void {
    this.waiting.set(`${client} ${id}`, { client, id, query, atMs: this.now() });
    this.admit(replica);
  }

  /** Answers the waiting queries in order, while there is credit. */
  admit(replica: GroupReplica): void {
    const { machine } = replica;
    const pageBytes = machine.shardingLimits.historyPageBytesMax;
    const isActive = this.isActive(replica);
    for (const [key, write] of this.waiting) {
      const credit = isActive ? this.credit(machine) : Number.POSITIVE_INFINITY;
      const isTrickleDue = this.now() - this.admittedAtMs >= (TRICKLE_MS_PER_PAGE * write.query.bytes) / pageBytes;
      if (write.query.epoch !== machine.shard.epoch) this.reply(write, 'outdated');
      else if (this.now() - write.atMs <= QUERY_TIMEOUT_MS) {
        if (credit <= 0 && !isTrickleDue) return;
        this.admittedBytes += write.query.bytes;
        this.admittedAtMs = this.now();
        const isPlentiful = this.waiting.size === 1 && credit - write.query.bytes >= 2 * ADVANCE_PAGES * pageBytes;
        this.reply(write, isPlentiful ? ADVANCE_PAGES * pageBytes : 0);
      }
      this.waiting.delete(key);
    }
  }

  private isActive({ machine, learner }: GroupReplica): boolean {
    const isCopied = machine.splitState.phase === 'held' || learner.membership.learners.length > 0;
    return isCopied && this.now() - this.copiedAtMs < STALLED_MS;
  }

  private credit(machine: GroupMachine): number {
    this.admittedBytes = Math.max(this.admittedBytes, sizeOf(machine));
    return this.allowedBytes - this.admittedBytes;
  }

  private reply({ client, id }: WaitingWrite, reply: QueryReplies['credit']): void {
    this.send(client, { type: 'readReply', id, reply }, EARLY);
  }
}

/** The effort of copying a group, in bytes. */
function sizeOf({ versions, shardingLimits }: GroupMachine): number {
  return versions.bytes + versions.rows * rowCostBytes(shardingLimits);
}
