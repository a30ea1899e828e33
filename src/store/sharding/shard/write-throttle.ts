import type { Address } from '../../../kernel/address.ts';
import { Part } from '../../../kernel/process.ts';
import { OFFER } from '../../../replication/catch-up/catch-up.ts';
import { NO_SLOT, type Slot } from '../../../replication/log.ts';
import type { PaxosMessage } from '../../../replication/messages.ts';
import { EARLY } from '../../../replication/role.ts';
import { ROWS } from '../../machine/mvcc/row.ts';
import { exceedsCompareLimit } from '../../machine/txn/compare-limit.ts';
import { rowCostBytes } from '../limits.ts';
import type { CreditQuery, GroupQuery, QueryReplies } from '../messages.ts';
import { CopyProgress, CREDIT_PAGES } from './copy-progress.ts';
import type { GroupReplica } from './replica.ts';

/**
 * A write is admitted only if the credit is this many times its size, or at least `CREDIT_PAGES.behind` pages. So
 * scarce credit goes to smaller writes.
 */
const HEADROOM_FACTOR = 64;
/**
 * Credit, in pages, that a router gets in advance while credit is plentiful, so that small writes do not each need a
 * query.
 */
const ADVANCE_PAGES = 1 / 4;
/**
 * Time after which an admitted write's reserved credit is released. A write that has added no rows by then probably
 * never will, as when its compare fails.
 */
const RESERVATION_MS = 500;
/** Interval at which the throttled writes are checked against the credit again. */
const REVIEW_MS = 10;
/** A waiting query is dropped after this time. A router that still needs the reply has resent the query by then. */
const QUERY_TIMEOUT_MS = 1_500;
/**
 * Time for which a move's copy must be behind the writes, or make no progress at all, before the move is reported as
 * not catching up.
 */
const LOSING_MS = { behind: 3_000, stalled: 60_000 };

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
 * The group's leader holds writes back only while a copy is behind (`copy-progress.ts`), and never for a balancing move,
 * which the placer abandons instead. A router asks for credit before it sends a write to such a group
 * (`router/write-credits.ts`), so a write that waits too long is known not to have been executed. Safety does not depend
 * on any of this.
 */
export class WriteThrottle extends Part<PaxosMessage> {
  static readonly laterClasses: readonly object[] = [CopyProgress];
  /** The copy of a split or merge, or null if there is none. */
  transfer: CopyProgress | null = null;
  /** The copy to the learners that have yet to catch up, or null if there are none. It tracks the fastest learner. */
  move: CopyProgress | null = null;
  /** Identifies the current move by its plan version and its learners. The measurement restarts when it changes. */
  moveName = '';
  /** The group's size at the last update. */
  bytes = 0;
  rows = 0;
  chosen: Slot = NO_SLOT;
  /** Size of the admitted writes that have yet to be executed. */
  reservedBytes = 0;
  reservedSinceMs = 0;
  reviewedAtMs = 0;
  /** Credit queries of the throttled writes, by client and id, oldest first. */
  readonly waiting: Map<string, WaitingWrite> = new Map();

  isMoveLosing(): boolean {
    if (this.move === null) return false;
    const [{ behindSinceMs, advancedAtMs }, nowMs] = [this.move, this.now()];
    return nowMs - (behindSinceMs ?? nowMs) > LOSING_MS.behind || nowMs - advancedAtMs > LOSING_MS.stalled;
  }

  /** Records that a split or merge has requested a page of rows. */
  onRowsQuery({ from, epoch }: GroupQuery & { type: 'rows' }, { machine: { shardingLimits } }: GroupReplica): void {
    if (epoch !== null) return; // a query with an epoch comes from a backup, not from a split or merge
    this.transfer ??= new CopyProgress(shardingLimits.historyPageBytesMax, rowCostBytes(shardingLimits), this.now());
    this.transfer.onRowsRequest(from, this.now());
  }

  /** Records that a learner has requested a page of the log, or several pages of a snapshot. */
  onCatchUp(message: PaxosMessage & { type: 'fetch' | 'fetchRows' }, { acceptor }: GroupReplica): void {
    if (message.type === 'fetch') this.move?.onLogRequest(message.from, acceptor.log, this.now());
    else if (message.from.startsWith(ROWS)) this.move?.onRowsRequest(message.from, this.now());
  }

  /** Updates the progress of each copy. It reads rows from the storage. */
  update(replica: GroupReplica): void {
    const { isLeader, learner, machine } = replica;
    const { bytes, rows } = machine.versions;
    const written = { bytes: bytes - this.bytes, rows: rows - this.rows };
    // A learner also receives the commands that add no rows, such as a failed compare-and-swap.
    const { log } = replica.acceptor;
    const hasLogged = this.move !== null && learner.chosen > this.chosen;
    const loggedBytes = hasLogged ? log.bytesAbove(this.chosen) - log.bytesAbove(learner.chosen) : 0;
    [this.bytes, this.rows, this.chosen] = [bytes, rows, learner.chosen];
    if (!isLeader || machine.splitState.phase !== 'held') this.transfer = null;
    const { learners, plan } = learner.membership;
    const moveName = isLeader && learners.length > 0 ? `${plan} ${learners}` : '';
    if (moveName !== this.moveName)
      this.move = moveName === '' ? null : new CopyProgress(machine.shardingLimits.historyPageBytesMax, 0, this.now());
    this.moveName = moveName;
    for (const node of learners) {
      const progress = replica.leader.term?.progress.get(node);
      if (progress !== undefined) this.move?.onHeartbeatAck(progress, this.now());
    }
    this.transfer?.update(written, learner.storage, this.now());
    this.move?.update(
      { ...written, bytes: Math.max(written.bytes, loggedBytes) },
      learner.storage.pinned(OFFER) ?? learner.storage,
      this.now(),
    );
    this.reservedBytes -= Math.max(0, written.bytes + written.rows * rowCostBytes(machine.shardingLimits));
    if (this.reservedBytes <= 0 || this.now() - this.reservedSinceMs > RESERVATION_MS)
      [this.reservedBytes, this.reservedSinceMs] = [0, this.now()];
  }

  onQuery(client: Address, id: number, query: CreditQuery, replica: GroupReplica): void {
    const write = { client, id, query, atMs: this.now() };
    const { shard, versions } = replica.machine;
    const { compared: spans, valueCompares = 0 } = query;
    if (spans !== undefined && query.epoch === shard.epoch)
      return this.reply(write, exceedsCompareLimit({ spans, valueCompares }, versions) ? 'tooManyOperations' : 0);
    if (this.waiting.size === 0) this.reviewedAtMs = Number.NEGATIVE_INFINITY;
    this.waiting.set(`${client} ${id}`, write);
    this.admit(replica);
  }

  /**
   * Grants credit to the waiting writes, oldest first, skipping those that need more than is available. Also removes
   * expired and outdated requests.
   */
  admit({ machine, reconfiguration: { plan } }: GroupReplica): void {
    const nowMs = this.now();
    if (nowMs - this.reviewedAtMs < REVIEW_MS) return;
    this.reviewedAtMs = nowMs;
    const pageBytes = machine.shardingLimits.historyPageBytesMax;
    const copies = [this.transfer, plan?.isOptional ? null : this.move];
    const creditBytes = Math.min(
      ...copies.flatMap((copy) => (copy === null || copy.isStalled(nowMs) ? [] : copy.creditBytes)),
    );
    for (const [key, write] of this.waiting) {
      const { epoch, bytes } = write.query;
      const credit = creditBytes - this.reservedBytes;
      if (epoch !== machine.shard.epoch) this.reply(write, 'outdated');
      else if (nowMs - write.atMs <= QUERY_TIMEOUT_MS) {
        if (credit < Math.min(HEADROOM_FACTOR * bytes, CREDIT_PAGES.behind * pageBytes)) continue;
        this.reservedBytes += bytes;
        this.reply(write, credit >= CREDIT_PAGES.gaining * pageBytes ? ADVANCE_PAGES * pageBytes : 0);
      }
      this.waiting.delete(key);
    }
  }

  private reply({ client, id }: WaitingWrite, reply: QueryReplies['credit']): void {
    this.send(client, { type: 'readReply', id, reply }, EARLY);
  }
}
