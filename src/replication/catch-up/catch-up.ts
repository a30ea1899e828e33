/**
 * Catch-up: brings a lagging replica up to date, from a peer's log or with an incremental snapshot.
 *   1. A replica that learns of chosen slots for which it has no matching votes sends `fetch`.
 *   2. If the peer's log still has those slots, it replies with a page of values (`learn`).
 *   3. Otherwise the peer pins its last flushed state and offers it (`snapshot`).
 *   4. The receiver requests the rows range by range (`fetchRows`), and writes them directly into its storage.
 *   5. The metadata, which is everything except rows and derived data, comes last in one message and completes the
 *      snapshot.
 *   6. The receiver loads the state, and continues with the log.
 *
 * Rows are immutable and are written in key order, so only missing rows are sent:
 *
 *     receiver   k1 k2 k4 k5 k7            below `removedBelow` = k5, keys are compared, and k2 is deleted
 *     snapshot   k1    k4 k5 k7 k8 k9 …    from k5 on, having a row implies having all earlier rows
 *
 * Invariant: while `receiving !== null`, the storage is not the state of any slot. The replica still votes, but does
 * not execute, serve reads, lead or offer snapshots. A marker row keeps this true across a crash.
 *
 * Received rows are flushed periodically, so they are not sent again after a crash or a switch to a newer snapshot.
 * After a lost message, the next heartbeat restarts the fetch. A damaged row that has interrupted a command, or that
 * `row-repair.ts` cannot replace, is repaired by deleting it and receiving a snapshot.
 */

import type { Address, NodeId } from '../../kernel/address.ts';
import { assert } from '../../kernel/assert.ts';
import { encode } from '../../kernel/data/encode.ts';
import { decodeRow } from '../../kernel/data/stored.ts';
import { hasWaitedForDisk, shouldEndRemotePage } from '../../kernel/disk-waits.ts';
import { entriesWithDamage } from '../../kernel/storage/damaged-entries.ts';
import { afterPrefix, type DamagedRowError, MAX_KEY, type View } from '../../kernel/storage/storage.ts';
import { compareBallots } from '../ballot.ts';
import { type Learner, pinnedThrough } from '../learner.ts';
import { chosenValues, NO_SLOT, type Slot, slotAfter } from '../log.ts';
import type { Entry, Fetch, FetchRows, Learn, Snapshot, SnapshotRows, Value } from '../messages.ts';
import type { Replica } from '../replica.ts';
import { EARLY, Role } from '../role.ts';
import { slotV4 } from '../schema.ts';
import type { StateMachine } from '../state-machine.ts';
import { FetchTimeout } from './fetch-timeout.ts';

/** A snapshot that this replica serves. It stays pinned in the storage until the requests for it stop. */
interface Offer {
  readonly slot: Slot;
  requestedAtMs: number;
}

/**
 * Progress in receiving the snapshot of `slot`. All rows with keys below `next` have been received, and `next === END`
 * means that the snapshot is complete.
 */
interface TransferProgress extends Omit<Snapshot, 'type'> {
  readonly next: string;
  /**
   * Lowest key of a local row that was deleted as damaged during the transfer. The transfer may already be past that
   * key, so it goes back to it after the last row.
   */
  readonly recheckFrom?: string;
}

export const OFFER = 'snapshot';
/** Sentinel key above all rows. A `fetchRows` request whose range ends at this key asks for the snapshot's metadata. */
const END = MAX_KEY;
/** Key of the row that marks the storage as an incomplete snapshot. Its value is the snapshot's slot. */
const RECEIVING_ROW = 'r';
/**
 * Key of a marker row, present while damaged rows have been deleted and not yet restored. Any row may then be missing,
 * so the snapshot transfer compares all keys instead of only appending newer rows.
 */
const DAMAGED_ROW = 'rd';
/** Maximum number of pages of rows that are scanned for one message. */
const PAGES_COMPARED_MAX = 8;

export class CatchUp extends Role {
  /** The peer from which this replica is fetching, or null if no fetch is in flight. */
  source: NodeId | null = null;
  readonly timeout: FetchTimeout = new FetchTimeout();
  /** Null while the storage holds a valid state. Otherwise the replica needs a snapshot of this slot or a later one. */
  receiving: Slot | null = null;
  /**
   * Progress of the snapshot transfer, or null until a peer offers a snapshot. It is not persisted: after a restart it
   * is recomputed from the stored rows.
   */
  position: TransferProgress | null = null;
  offer: Offer | null = null;
  /**
   * Fetch to start once stepwise execution ends: the source peer and the last slot to fetch. Null if none is pending.
   * @internal
   */
  nextFetch: { readonly source: NodeId; readonly chosen: Slot } | null = null;
  /** Whether the snapshot transfer has no request in flight, because it waits for a flush. */
  isPaused = false;
  /**
   * Set if `receiving` is due to a damaged row. `unloaded`: the storage is complete, but the state machine cannot load it
   * until a row of metadata is repaired. `invalid`: the row is deleted, and only a snapshot helps.
   */
  damage: 'unloaded' | 'invalid' | null = null;

  /** Detects a snapshot transfer that a crash interrupted. */
  recover({ learner }: Replica): void {
    const row = learner.storage.get(RECEIVING_ROW);
    if (row !== undefined) this.receiving = decodeRow(slotV4, RECEIVING_ROW, row);
    if (learner.storage.get(DAMAGED_ROW) !== undefined) this.damage = 'invalid';
  }

  /**
   * Defers loading the state until a damaged metadata row, found at start-up before any execution, is repaired.
   * Rethrows the error if the repair needs a snapshot.
   */
  postponeLoad(error: DamagedRowError, replica: Replica): void {
    const { chosen, machine } = replica.learner;
    const isMetadata = !error.row.startsWith(machine.rows) && !error.row.startsWith(machine.derived);
    if (!isMetadata || chosen === NO_SLOT || replica.isAlone) throw error;
    replica.repair.begin(error.row, replica);
    if (!replica.repair.pending.has(error.row)) throw error;
    this.receiving = chosen;
    this.damage = 'unloaded';
  }

  resumeLoad(replica: Replica): void {
    this.receiving = null;
    this.damage = null;
    replica.learner.recover(replica);
  }

  /**
   * Tells a lagging replica the last chosen slot, without sending values. That prompts it to fetch what it is missing.
   */
  announceChosen(to: Address, known: Slot, { acceptor, learner }: Replica): void {
    const { chosen } = learner;
    this.send(to, { type: 'learn', ballot: acceptor.promised, from: slotAfter(known), values: [], chosen });
  }

  fetchFrom(source: NodeId, replica: Replica): void {
    if (this.damage === 'unloaded') return;
    if (this.receiving === null && this.isOverfull(replica)) return this.finishFetch(); // a later heartbeat restarts it
    this.source = source;
    this.isPaused = false;
    if (this.position !== null) return this.fetchRows(source, this.position, replica);
    const from = this.receiving ?? slotAfter(replica.learner.chosen);
    this.send(this.peer(source), { type: 'fetch', from, needsSnapshot: this.receiving !== null }, EARLY);
    this.timeout.onRequest(this.now());
    this.awaitResponse(replica);
  }

  private awaitResponse({ timing }: Replica): void {
    this.setTimer('fetch', this.timeout.lengthMs(timing));
  }

  /** The response was lost or the peer is down. The leader's next heartbeat restarts the fetch. */
  onFetchTimer({ detector, election, timing }: Replica): void {
    const isLinkIdle = this.source === election.leader && this.now() - detector.heardAtMs <= 2 * timing.heartbeatMs;
    this.source = null;
    this.timeout.onExpired(isLinkIdle, timing);
  }

  private finishFetch(): void {
    this.source = null;
    this.timeout.onFinished();
    this.cancelTimer('fetch');
  }

  /**
   * Answers a lagging peer: with chosen values if the log still has the first slot that it needs, or else with a
   * snapshot offer.
   */
  onFetch(from: Address, { from: first, needsSnapshot }: Fetch, replica: Replica): void {
    const { learner, acceptor } = replica;
    if (first > learner.chosen) return;
    if (!needsSnapshot && first > acceptor.log.base) this.sendValues(from, first, replica);
    else if (needsSnapshot || this.receiving === null) this.offerSnapshot(from, first, replica);
  }

  private sendValues(to: Address, first: Slot, { acceptor, learner, limits }: Replica): void {
    const { chosen } = learner;
    const values = chosenValues(acceptor.log, first, chosen, limits.pageBytesMax);
    this.send(to, { type: 'learn', ballot: acceptor.promised, from: first, values, chosen });
  }

  /**
   * Stores and executes chosen values fetched from a peer. They are stored as votes at the sender's ballot or the
   * locally promised ballot, whichever is higher. This is safe because each value was chosen at that ballot or a lower
   * one, so no other value can be proposed at that ballot.
   */
  onLearn({ ballot, from: first, values, chosen }: Learn, source: NodeId, replica: Replica): void {
    const { acceptor, learner } = replica;
    if (this.receiving !== null && this.source !== null) return; // ignore log values while a snapshot is being fetched
    // Ignore duplicate pages. If each one requested the next page, they would multiply (the Sorcerer's Apprentice
    // Syndrome, RFC 1123, 4.2.3.1).
    const isCopy = values.length > 0 && slotAfter(first, values.length - 1) <= learner.chosen;
    if (isCopy && this.source !== null && learner.lacks(chosen)) return;
    const at = compareBallots(ballot, acceptor.promised) < 0 ? acceptor.promised : ballot;
    values.forEach((value, index) => {
      const slot = slotAfter(first, index);
      if (slot > learner.chosen) acceptor.vote({ slot, ballot: at, value }, replica);
    });
    learner.executeThrough(slotAfter(first, values.length - 1), at, replica);
    if (values.length > 0 && !isCopy && learner.chosen < chosen) {
      this.timeout.onPage(this.now(), replica.timing);
      this.source = null;
      this.cancelTimer('fetch');
    } else this.finishFetch();
    // Fetch the remaining chosen slots, even those for which this replica has votes. A local vote is known to be the
    // chosen value only if its ballot is that of the leader that announced the slot, and this sender may not be a
    // leader.
    this.fetchMissing(source, chosen, replica);
  }

  /** Fetches the missing slots up to `chosen`, once those that this replica has are executed. @internal */
  fetchMissing(source: NodeId, chosen: Slot, replica: Replica): void {
    this.nextFetch = replica.learner.isExecuting ? { source, chosen } : null;
    if (this.source === null && replica.learner.lacks(chosen)) this.fetchFrom(source, replica);
  }

  /** Starts the deferred fetch, if there is one. Called after each execution step. @internal */
  continueFetching(replica: Replica): void {
    if (this.nextFetch !== null) this.fetchMissing(this.nextFetch.source, this.nextFetch.chosen, replica);
  }

  // ------------------------------------------------------------------------------------------ sending a snapshot

  /**
   * Offers the last flushed state to a peer as a snapshot. If that state is older than slot `least`, starts a flush
   * instead, and the peer will retry.
   */
  private offerSnapshot(to: Address, least: Slot, { learner }: Replica): void {
    const { storage, machine, lowWater } = learner;
    if ((this.receiving !== null && this.damage !== 'unloaded') || learner.adopting) return;
    if (lowWater < least || lowWater === NO_SLOT) return this.setTimer('flush', 0);
    if (this.offer === null || this.offer.slot < lowWater) {
      storage.pin(OFFER);
      // The pinned state may come from a flush whose `flushed` message has not arrived yet, so read its slot from the
      // storage.
      const slot = pinnedThrough(storage, OFFER);
      assert(slot !== null, () => `the storage was flushed through slot ${lowWater}, so it must record its last slot`);
      this.offer = { slot, requestedAtMs: this.now() };
    }
    const view = storage.pinned(OFFER);
    if (view === undefined) return;
    this.send(to, { type: 'snapshot', slot: this.offer.slot, removedBelow: machine.removedBelow(view) }, EARLY);
  }

  /**
   * Answers a snapshot receiver's request for a key range with the rows that it is missing and the keys that it must
   * delete. The last request of a transfer is answered with the snapshot's metadata instead.
   */
  onFetchRows(receiver: Address, { slot, from, to, held }: FetchRows, replica: Replica): void {
    const { learner, limits } = replica;
    // A replica that could not load its state may be quarantined without knowing it. So it serves only metadata, which
    // the receiver verifies.
    if (this.damage === 'unloaded' && (from.startsWith(learner.machine.rows) || to === END)) return;
    const view = learner.storage.pinned(OFFER);
    if (this.offer?.slot !== slot || view === undefined) return this.offerSnapshot(receiver, slot, replica);
    this.offer.requestedAtMs = this.now();
    if (to === END) {
      const entries = metadataEntries(learner.machine, view);
      return this.send(receiver, { type: 'snapshotRows', slot, from, to, entries, removed: [], more: false }, EARLY);
    }
    const surplus = new Set(held);
    let next = from;
    for (let page = 1; next < to; page += 1) {
      const { end, entries } = missingRows(view, next, to, surplus, limits.pageBytesMax);
      const removed = [...surplus].filter((key) => key < end);
      for (const key of removed) surplus.delete(key);
      const more = end < to && page < limits.pagesPerFetch && !hasWaitedForDisk();
      this.send(receiver, { type: 'snapshotRows', slot, from: next, to: end, entries, removed, more }, EARLY);
      if (!more) return;
      next = end;
    }
  }

  /** Unpins a snapshot that no peer has requested for a flush interval. */
  onFlushTimer({ learner, limits }: Replica): void {
    if (this.offer === null || this.now() - this.offer.requestedAtMs <= limits.flushMs) return;
    this.withdrawOffer(learner);
  }

  withdrawOffer({ storage }: Learner): void {
    storage.unpin(OFFER);
    this.offer = null;
  }

  // ---------------------------------------------------------------------------------------- receiving a snapshot

  /** Starts to receive a snapshot, or switches to a newer one. Rows that were already received are kept. */
  onSnapshot({ slot, removedBelow }: Snapshot, source: NodeId, replica: Replica): void {
    const { learner } = replica;
    if (this.isFullyReceived || (this.receiving === null ? !learner.lacks(slot) : slot < this.receiving)) return;
    if (this.receiving === null) this.output({ type: 'lagging' }, EARLY);
    if (slot !== this.position?.slot) {
      this.receiving = slot;
      learner.storage.set(RECEIVING_ROW, encode(slot));
      const { rows } = learner.machine;
      const comparedBelow = learner.storage.get(DAMAGED_ROW) === undefined ? removedBelow : afterPrefix(rows);
      this.position = { slot, removedBelow: comparedBelow, next: this.firstMissing(rows, comparedBelow, learner) };
    }
    this.fetchFrom(source, replica);
  }

  /** Deletes a damaged row, and marks the state as invalid until a snapshot from a peer has restored the row. */
  replaceRow(row: string, { learner }: Replica): void {
    const { storage } = learner;
    storage.delete(row);
    const { position } = this;
    if (position === null || storage.get(DAMAGED_ROW) === undefined) this.position = null;
    else if (row.startsWith(learner.machine.rows)) {
      const { recheckFrom = row } = position;
      this.moveTo(position.next, { ...position, recheckFrom: row < recheckFrom ? row : recheckFrom }, learner);
    }
    storage.set(DAMAGED_ROW, encode(true));
    this.damage = 'invalid';
    learner.commandsExecuted = null;
    learner.backlog = null;
    this.receiving = Math.max(this.receiving ?? NO_SLOT, learner.chosen) as Slot;
    storage.set(RECEIVING_ROW, encode(this.receiving));
    this.withdrawOffer(learner);
    this.finishFetch(); // the leader's next heartbeat starts the transfer
    this.output({ type: 'damaged', row }, EARLY);
  }

  private moveTo(next: string, position: TransferProgress, { machine }: Learner): void {
    const { recheckFrom, ...rest } = position;
    const startsOver = recheckFrom !== undefined && next === afterPrefix(machine.rows);
    this.position = startsOver ? { ...rest, next: recheckFrom } : { ...position, next };
  }

  /**
   * Returns the first key from `next` on whose row may be missing locally. No row at or above `removedBelow` was ever
   * deleted, so in that range the local rows have no gaps and the transfer can skip past the last one.
   */
  protected firstMissing(next: string, removedBelow: string, { storage, machine }: Learner): string {
    if (next < removedBelow) return next;
    const [last] = storage.entries(next, afterPrefix(machine.rows), 'descending');
    return last === undefined ? next : keyAfter(last[0]);
  }

  /**
   * Requests the next key range of the snapshot, listing the keys in it that this replica already has. If too many
   * received rows are waiting for a running flush, pauses the transfer instead, to bound memory use.
   */
  private fetchRows(source: NodeId, { slot, removedBelow, next }: TransferProgress, replica: Replica): void {
    if (this.isFullyReceived) return this.adopt(replica);
    const { learner, limits } = replica;
    const endOfRows = afterPrefix(learner.machine.rows);
    if (learner.flushing && (next === endOfRows || learner.bytesSinceFlush >= limits.flushBytes)) {
      return this.pause();
    }
    const held: string[] = [];
    let to = next === endOfRows ? END : endOfRows;
    let bytes = 0;
    for (const entry of next < removedBelow ? learner.storage.entries(next, endOfRows) : []) {
      held.push(entry[0]);
      bytes += sizeOfEntry(entry);
      const isFull = held.length >= limits.comparedRowsMax || bytes >= PAGES_COMPARED_MAX * limits.pageBytesMax;
      if (!isFull && !shouldEndRemotePage(held.length)) continue;
      to = keyAfter(entry[0]);
      break;
    }
    this.send(this.peer(source), { type: 'fetchRows', slot, from: next, to, held }, EARLY);
    this.timeout.onRequest(this.now());
    this.awaitResponse(replica);
  }

  /** Stops the transfer until `onFlushed`. */
  private pause(): void {
    this.isPaused = true;
    this.cancelTimer('fetch');
  }

  onSnapshotRows({ slot, from, to, entries, removed, more }: SnapshotRows, source: NodeId, replica: Replica): void {
    const { position } = this;
    const { learner } = replica;
    if (position?.slot !== slot || from < position.next) return;
    if (from > position.next) return more ? undefined : this.fetchFrom(source, replica); // an earlier page is lost or late
    if (to === END) {
      return learner.flushing ? this.pause() : this.complete(position, entries, replica);
    }
    for (const key of removed) learner.storage.delete(key);
    for (const [key, row] of entries) learner.storage.set(key, row);
    this.moveTo(this.firstMissing(to, position.removedBelow, learner), position, learner);
    this.timeout.onPage(this.now(), replica.timing);
    learner.noteWritten(
      entries.reduce((bytes, entry) => bytes + sizeOfEntry(entry), 0),
      replica,
    );
    if (more) this.awaitResponse(replica);
    else this.fetchFrom(source, replica);
  }

  /**
   * Replaces the local metadata with the snapshot's, which makes the storage the valid state of the snapshot's slot.
   */
  private complete(position: TransferProgress, entries: readonly Entry[], replica: Replica): void {
    const { storage, machine } = replica.learner;
    for (const [key] of metadataEntries(machine, storage)) storage.delete(key); // this also deletes the marker rows
    for (const [key, value] of entries) storage.set(key, value);
    this.position = { ...position, next: END };
    this.cancelTimer('fetch');
    this.adopt(replica);
  }

  /** Returns whether all rows of a snapshot have arrived, but not yet its metadata. */
  lacksOnlyMetadata({ machine }: Learner): boolean {
    return this.position?.next === afterPrefix(machine.rows);
  }

  /** Whether the whole snapshot has arrived, and the state machine is loading it. */
  private get isFullyReceived(): boolean {
    return this.position?.next === END;
  }

  /** Runs the next step of loading a fully received snapshot into the state machine. */
  adopt(replica: Replica): void {
    const { acceptor, learner } = replica;
    if (!this.isFullyReceived || learner.flushing) return; // `onFlushed` calls this again after the flush
    this.setTimer('execute', 0); // schedule the next step first: a damaged row makes `reload` throw
    if (!learner.machine.reload()) return;
    this.cancelTimer('execute');
    this.receiving = null;
    this.position = null;
    this.damage = null;
    this.finishFetch();
    this.output({ type: 'caughtUp' }, EARLY);
    learner.adoptSnapshot(replica);
    acceptor.promise(learner.chosenBallot);
    acceptor.log.dropThrough(learner.chosen);
  }

  /**
   * Returns whether the replica must stop voting to bound its memory. It cannot execute or truncate its log while it
   * receives a snapshot, so it stops once the log exceeds twice `retainedBytes`. A follower also stops while its flush or
   * its execution is far behind. Both end without help from a peer.
   */
  isOverfull({ acceptor: { log }, learner, limits, isLeader }: Replica): boolean {
    if (this.receiving !== null) return log.bytes > 2 * limits.retainedBytes;
    if (isLeader) return false;
    if (learner.isFlushFarBehind(limits)) return true;
    return (
      learner.backlog !== null && log.bytesAbove(learner.chosen) > limits.retainedBytes + 2 * limits.pipelineBytesMax
    );
  }

  /**
   * Returns whether the replica may vote for a proposed value. As at the leader, backpressure applies only to client
   * commands, because a lease renewal may be waiting for a value of another type. @internal
   */
  hasRoomFor({ type }: Value, replica: Replica): boolean {
    const isExempt = this.receiving === null && type !== 'commands' && type !== 'packed';
    return isExempt || !this.isOverfull(replica);
  }

  /**
   * Resumes a snapshot transfer that was waiting for the flush. A running transfer is not restarted, because it would
   * receive its pages twice.
   */
  onFlushed(replica: Replica): void {
    const isWaiting = this.isPaused || this.isFullyReceived;
    if (isWaiting && this.receiving !== null && this.source !== null) this.fetchFrom(this.source, replica);
  }
}

/**
 * Reads one page of the snapshot rows that the receiver lacks, and returns them with the key at which the page ends.
 * @param held  keys that the receiver has. Those found in the snapshot are removed from the set, which leaves the keys
 *   that the receiver must delete.
 */
function missingRows(
  view: View,
  from: string,
  to: string,
  held: Set<string>,
  bytesMax: number,
): { readonly end: string; readonly entries: readonly Entry[] } {
  const entries: Entry[] = [];
  let [rowsSeen, bytesSeen, bytesSent] = [0, 0, 0];
  for (const [key, value, damage] of entriesWithDamage(view, from, to)) {
    const entry: Entry = [key, value];
    rowsSeen += 1;
    bytesSeen += sizeOfEntry(entry);
    if (!held.delete(key)) {
      if (damage !== undefined) throw damage;
      entries.push(entry);
      bytesSent += sizeOfEntry(entry);
    }
    const isFull = bytesSent >= bytesMax || bytesSeen >= PAGES_COMPARED_MAX * bytesMax;
    if (isFull || shouldEndRemotePage(rowsSeen)) return { end: keyAfter(key), entries };
  }
  return { end: to, entries };
}

function metadataEntries({ rows, derived }: StateMachine, view: View): Entry[] {
  const [one, other] = rows < derived ? [rows, derived] : [derived, rows];
  const ranges = [
    ['', one],
    [afterPrefix(one), other],
    [afterPrefix(other), MAX_KEY],
  ] as const;
  return ranges.flatMap(([from, to]) => [...view.entries(from, to)]);
}

/** Returns the smallest key greater than `key`. */
export function keyAfter(key: string): string {
  return `${key}\0`;
}

function sizeOfEntry([key, value]: Entry): number {
  return key.length + value.length;
}
