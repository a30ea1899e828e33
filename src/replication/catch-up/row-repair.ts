/**
 * Repairs a damaged row that a read has found, while the replica keeps serving. The row stays in the storage, so every
 * read of it fails until it is overwritten, also after a restart.
 *   1. The replica asks its peers for a snapshot (`fetch`). Only those with a complete state offer one.
 *   2. From each offer it requests that one row (`fetchRows`).
 *   3. It stores a copy that matches the damaged row's checksum. So the peer's position in the log and the age of its
 *      reply do not matter, even for metadata, which changes in place.
 *
 * After one retry, the checksum is presumed damaged too. Any copy of an immutable row (`StateMachine.rows`) is then
 * accepted. If the leader has no acceptable copy, a follower discards its state for the leader's (`catch-up.ts`), and a
 * leader first hands over. Without any reply the replica only retries, because no peer could send a snapshot either.
 */
import type { NodeId } from '../../kernel/address.ts';
import { catchDamage, DamagedRowError, type View } from '../../kernel/storage/storage.ts';
import { NO_SLOT, type Slot, slotAfter } from '../log.ts';
import type { Snapshot, SnapshotRows } from '../messages.ts';
import type { Replica } from '../replica.ts';
import { EARLY, Role } from '../role.ts';
import { keyAfter } from './catch-up.ts';

const RETRY_MS = 500;
/** How long after a request an offer still counts as its reply. */
const LATE_OFFER_MS = 10_000;
/** Maximum number of rows under repair at once. Other damaged rows are repaired when they are next read. */
const PENDING_ROWS_MAX = 16;

interface PendingRow {
  /** Last flushed slot when the damage was found. An older snapshot may not have the row yet. */
  readonly slot: Slot;
  /** When a peer first replied without a matching copy, or null if none has. */
  mismatchAtMs: number | null;
}

/** Thrown on an attempt to start a new cluster from a replica that has stopped because of a damaged row. */
export class DamagedStateError extends Error {
  constructor(node: NodeId) {
    super(
      `cannot start a new cluster from ${node}: a row of its data is damaged. Use another member, or 'coterie member salvage'`,
    );
  }
}

export class RowRepair extends Role {
  readonly pending: Map<string, PendingRow> = new Map();
  askedAtMs: number = Number.NEGATIVE_INFINITY;

  /**
   * Returns whether snapshot offers may be replies to a repair request. A slow peer's offer can arrive after the
   * repair, and must not start a snapshot transfer.
   */
  expectsOffers(): boolean {
    return this.pending.size > 0 || this.now() - this.askedAtMs < LATE_OFFER_MS;
  }

  /** Runs `read`, which must not change the replicated state. Returns false if it needs a row that is being repaired. */
  tryRead(read: () => void, replica: Replica): boolean {
    try {
      read();
      return true;
    } catch (error) {
      if (!(error instanceof DamagedRowError) || error.isLost || error.row.startsWith(replica.learner.machine.derived))
        throw error;
      this.begin(error.row, replica);
      return false;
    }
  }

  begin(row: string, replica: Replica): void {
    const { storage, lowWater, chosen } = replica.learner;
    // The reader used a pinned view, which has the damaged row until its repair or deletion is flushed.
    if (damageOf(storage, row) === null) return this.setTimer('flush', 0);
    const isNew = !this.pending.has(row) && this.pending.size < PENDING_ROWS_MAX;
    if (isNew) {
      this.pending.set(row, {
        slot: lowWater === NO_SLOT ? chosen : lowWater,
        mismatchAtMs: null,
      });
      this.output({ type: 'damaged', row }, EARLY);
    }
    if (isNew || this.now() - this.askedAtMs > RETRY_MS) this.setTimer('repair', 0);
  }

  onRepairTimer(replica: Replica): void {
    const { catchUp, learner, node } = replica;
    this.forgetOverwritten(learner.storage);
    if (this.pending.size === 0) return;
    this.askedAtMs = this.now();
    this.setTimer('repair', RETRY_MS);
    // Skip the peer that this replica is catching up from: catch-up would mistake its offer for the reply to its own
    // request.
    for (const peer of replica.participants())
      if (peer !== node && peer !== catchUp.source) this.requestOffer(peer, slotAfter(NO_SLOT));
  }

  private forgetOverwritten(storage: View): void {
    for (const row of this.pending.keys()) if (damageOf(storage, row) === null) this.pending.delete(row);
  }

  private requestOffer(peer: NodeId, from: Slot): void {
    this.send(this.peer(peer), { type: 'fetch', from, needsSnapshot: true }, EARLY);
  }

  onSnapshot({ slot }: Snapshot, source: NodeId): void {
    for (const row of this.pending.keys())
      this.send(this.peer(source), { type: 'fetchRows', slot, from: row, to: keyAfter(row), held: [] }, EARLY);
  }

  onSnapshotRows({ slot, from: row, entries }: SnapshotRows, source: NodeId, replica: Replica): void {
    const { storage, machine } = replica.learner;
    this.forgetOverwritten(storage);
    const pending = this.pending.get(row);
    if (pending === undefined) return;
    pending.mismatchAtMs ??= this.now();
    const isRetry = this.now() - pending.mismatchAtMs >= RETRY_MS / 2;
    const copy = entries.find(([key]) => key === row)?.[1];
    const damage = damageOf(storage, row);
    if (
      copy !== undefined &&
      damage !== null &&
      (damage.isOriginal?.(copy) || (isRetry && row.startsWith(machine.rows)))
    )
      return this.restore(row, copy, replica);
    if (slot < pending.slot) return this.requestOffer(source, pending.slot); // makes the peer flush
    if (!isRetry) return;
    if (replica.isLeader) replica.leader.transferLeadership(replica, source);
    else if (source === replica.election.leader) replica.replaceRow(row);
  }

  private restore(row: string, copy: Uint8Array, replica: Replica): void {
    const { catchUp, learner } = replica;
    this.pending.delete(row);
    learner.storage.set(row, copy);
    learner.noteWritten(row.length + copy.length, replica);
    if (catchUp.damage === 'unloaded') catchUp.resumeLoad(replica);
    this.setTimer('flush', 0);
    if (this.pending.size === 0 && catchUp.receiving === null) this.output({ type: 'caughtUp' }, EARLY);
  }
}

export function damageOf(storage: View, row: string): DamagedRowError | null {
  const found = catchDamage(
    () => storage.get(row),
    (error) => error,
  );
  return found instanceof DamagedRowError ? found : null;
}
