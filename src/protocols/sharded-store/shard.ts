import type { Address } from '../../kernel/address.ts';
import {
  type Attempt,
  type Entry,
  type Message,
  type Of,
  type Order,
  type Partitioning,
  partitionOf,
} from './messages.ts';
import {
  branch,
  isOlder,
  overlap,
  type Receipt,
  type Row,
  readSet,
  type Transaction,
  type Versions,
  versionOf,
  writeSet,
} from './transaction.ts';

export interface Vote {
  readonly attempt: Attempt;
  readonly number: number;
  readonly saw: Versions;
  /** Until then it holds its locks. */
  isCommitted: boolean;
}

/**
 * The state machine of a group executes entries, and returns the answers. The rules are in docs/internals/sharding-protocol.md.
 * Safety rests on one fact: from its prepare to its commit nothing touches a transaction's keys, and its revision lies
 * between the numbers of these two entries.
 */
export class Shard {
  rows: Row[] = [];
  /** The last entry that was executed had this number and this ballot. */
  number = 0;
  ballot = 1;
  votes: Map<string, Vote> = new Map();
  /** These attempts will never be prepared here, */
  refusals: Map<string, { readonly began: number; readonly rival?: Attempt }> = new Map();
  /** nor will any that began below this position. */
  horizon = 0;
  receipts: Receipt[] = [];
  /** A new group is closed: its epoch is 0, which no map has. */
  epoch: number;
  partitions: readonly number[];
  members: readonly string[] = ['n1', 'n2', 'n3'];
  leaving: string | null = null;
  isRetired = false;
  readonly group: Address;
  readonly partitioning: Partitioning;

  constructor(group: Address, partitioning: Partitioning, partitions: readonly number[]) {
    this.group = group;
    this.partitioning = partitioning;
    this.partitions = partitions;
    this.epoch = partitions.length === 0 ? 0 : 1;
  }

  /** Rules 2 and 16: an entry that was overtaken, by a number or by a leader, is skipped. */
  admits({ number, ballot }: Entry): boolean {
    return number > this.number && ballot >= this.ballot;
  }

  execute({ number, ballot, order }: Entry): Message | 'waits' | void {
    this.number = number;
    this.ballot = ballot;
    if (this.mustWait(order)) return 'waits';
    switch (order.type) {
      case 'write':
        return this.settled(order.attempt) ?? this.write(order.attempt);
      case 'prepare':
        return this.voteOn(order.attempt) ?? this.settled(order.attempt) ?? this.prepare(order.attempt);
      case 'inquire':
        return this.voteOn(order.attempt) ?? this.refuse(order.attempt);
      case 'commit':
        return this.commit(order);
      case 'drop':
        this.drop(order.attempt);
        return { type: 'dropped', id: order.attempt.id };
      case 'horizon':
        return this.forgetRefusals(order.position);
      case 'copy':
        return this.copy(order);
      case 'cede':
        return this.cede(order);
      case 'open':
        return this.open(order);
      case 'handOff':
        return this.handOff(order);
      case 'openMerged':
        return this.openMerged(order);
      case 'retire':
        return this.retire();
      case 'release':
        return this.release(order);
      case 'attach':
        return this.attach(order);
      case 'move':
        return this.add(order);
      case 'remove':
        return this.remove(order.member);
      case 'noop':
        return;
      default:
        return order satisfies never;
    }
  }

  /** Rules 7 and 8: a write holds no lock, and may wait for anybody; a prepare waits only for younger ones. */
  mustWait(order: Order): boolean {
    if (order.type === 'retire') return !this.mayRetire();
    if (order.type !== 'write' && order.type !== 'prepare') return false;
    const rivals = this.rivalsOf(order.attempt);
    return (
      rivals.length > 0 && (order.type === 'write' || rivals.every((rival) => this.waitsFor(order.attempt, rival)))
    );
  }

  protected waitsFor(attempt: Attempt, rival: Attempt): boolean {
    return isOlder(attempt, rival);
  }

  /** Rule 9: a vote stands, whatever has become of epoch and horizon since. */
  protected voteOn({ id }: Attempt): Message | null {
    const vote = this.votes.get(id);
    return vote === undefined ? null : { type: 'prepared', id, number: vote.number, saw: vote.saw };
  }

  /** Answers an attempt that may not run here, now or ever. */
  private settled(attempt: Attempt): Message | null {
    const { id, began, shares } = attempt;
    const receipt = this.receiptOf(attempt);
    if (receipt !== undefined) return { type: 'written', id, receipt };
    const isMeant = shares.some(({ group, epoch }) => group === this.group && this.isCurrent(epoch));
    return !isMeant || this.refusals.has(id) || began < this.horizon ? this.refuse(attempt) : null;
  }

  protected receiptOf({ transaction }: Attempt): Receipt | undefined {
    return this.receipts.find((receipt) => receipt.transaction.id === transaction.id);
  }

  private write(attempt: Attempt): Message {
    const receipt = { transaction: attempt.transaction, revision: this.number, saw: this.read(attempt) };
    this.apply(attempt, receipt);
    return { type: 'written', id: attempt.id, receipt };
  }

  private prepare(attempt: Attempt): Message {
    const rival = this.rivalsOf(attempt).find((each) => !this.waitsFor(attempt, each));
    if (rival !== undefined) return this.refuse(attempt, rival);
    const vote = { number: this.number, saw: this.read(attempt) };
    this.votes.set(attempt.id, { attempt, ...vote, isCommitted: false });
    return { type: 'prepared', id: attempt.id, ...vote };
  }

  /** Rule 10: whoever hears of a refusal counts on it. */
  protected refuse({ id, began }: Attempt, rival?: Attempt): Message {
    if (began >= this.horizon) this.refusals.set(id, { began, ...(rival && { rival }) });
    return { type: 'refused', id, horizon: this.horizon };
  }

  protected commit({ id, receipt }: Of<'commit'>): Message {
    const vote = this.votes.get(id);
    if (vote?.isCommitted === false) {
      const [key, next] = this.unwritten(vote.attempt, receipt);
      if (receipt.transaction.isLarge && key !== undefined && next !== undefined)
        return this.commitPart(vote, { key, revision: receipt.revision });
      this.apply(vote.attempt, receipt);
      vote.isCommitted = true;
    }
    return { type: 'committed', id };
  }

  /** Rule 9: the locks stay until the last key is written, and the coordinator repeats the commit. */
  protected commitPart({ attempt }: Vote, row: Row): Message {
    this.rows.push(row);
    return { type: 'partlyCommitted', id: attempt.id };
  }

  private unwritten(attempt: Attempt, { transaction, revision, saw }: Receipt): readonly string[] {
    const keys = this.own(attempt, branch(transaction, saw));
    return transaction.isLarge ? keys.filter((key) => versionOf(key, this.rows, revision) !== revision) : keys;
  }

  /** A prepare that is still on its way must be refused: its locks would be nobody's, and turn the next attempt away. */
  protected drop(attempt: Attempt): void {
    if (!this.votes.delete(attempt.id)) this.refuse(attempt);
  }

  protected forgetRefusals(position: number): void {
    this.horizon = Math.max(this.horizon, position);
    for (const [id, { began }] of this.refusals) if (began < this.horizon) this.refusals.delete(id);
  }

  protected read(attempt: Attempt): Versions {
    const keys = this.own(attempt, readSet(attempt.transaction));
    return Object.fromEntries(keys.map((key) => [key, versionOf(key, this.rows)]));
  }

  protected apply(attempt: Attempt, receipt: Receipt): void {
    for (const key of this.unwritten(attempt, receipt)) this.rows.push({ key, revision: receipt.revision });
    this.receipts.push(receipt);
  }

  /** Takes step 1 of a split, in the new group, while the source serves. */
  private copy({ split, rows, through }: Of<'copy'>): Message {
    this.take(rows);
    return { type: 'cede', split, copied: through };
  }

  /** Takes step 2 of a split, in the source: nothing begins on these keys any more; what is prepared finishes here. */
  private cede({ split }: Of<'cede'>): void {
    if (this.isLate(split.epoch)) return;
    this.epoch = Math.max(this.epoch, split.epoch);
    this.partitions = this.partitions.filter((partition) => partition !== split.partition);
  }

  /** Takes step 3 of a split, in the new group. */
  protected open({ split, rows, receipts }: Of<'open'>): Message {
    if (this.epoch === 0) {
      this.take(rows);
      this.receipts.push(...receipts);
      this.partitions = [split.partition];
      this.epoch = split.epoch;
    }
    return { type: 'opened', split };
  }

  /** Step 1 of a merge, in each source. As in a split, prepared transactions still finish here. */
  protected handOff({ merge }: Of<'handOff'>): void {
    if (this.isLate(merge.epoch)) return;
    this.epoch = Math.max(this.epoch, merge.epoch);
    this.partitions = [];
  }

  /** Rule 24: the handoff of a canceled split or merge may arrive after the release. */
  protected isLate(epoch: number): boolean {
    return epoch < this.epoch;
  }

  /** The source still has all its rows, votes and deduplication records, so it only needs to serve again. */
  private release({ epoch, partitions }: Of<'release'>): void {
    if (epoch <= this.epoch) return;
    this.epoch = epoch;
    this.partitions = partitions;
  }

  /** Step 2 of a merge, in the new group. */
  protected openMerged({ merge, sources }: Of<'openMerged'>): Message {
    if (this.epoch === 0) {
      for (const { rows, receipts } of sources) {
        this.take(rows);
        this.receipts.push(...receipts);
      }
      this.partitions = merge.partitions;
      this.epoch = merge.epoch;
    }
    return { type: 'merged', merge };
  }

  /** Rule 21: recovery needs the vote of a committed transaction until every participant has committed. */
  protected mayRetire(): boolean {
    return this.votes.size === 0;
  }

  /**
   * Step 3 of a merge deletes a source's state. What remains refuses every attempt and acknowledges every commit and
   * drop. In the store, routers give these replies on behalf of the deleted group.
   */
  private retire(): void {
    this.isRetired = true;
    this.rows = [];
    this.receipts = [];
    this.votes.clear();
    this.refusals.clear();
  }

  /** A group that has a key with the lease may attach more keys without involving the lease group. */
  private attach({ key, isReferenced }: Of<'attach'>): Message | void {
    if (!this.partitions.includes(partitionOf(key, this.partitioning))) return;
    if (isReferenced || this.leasedKeys().length > 0) this.rows.push({ key, revision: this.number, isLeased: true });
    if (isReferenced) return { type: 'attached' };
  }

  /** Rule 25: in a later epoch, the group may have handed off a key that is attached to the lease. */
  isUnused({ epoch }: Of<'unused?'>): boolean {
    return this.isCurrent(epoch) && this.leasedKeys().length === 0;
  }

  leasedKeys(): readonly string[] {
    const rows = this.partitions.flatMap((partition) => this.rowsOf(partition));
    return rows.filter(({ isLeased }) => isLeased).map(({ key }) => key);
  }

  private take(rows: readonly Row[]): void {
    this.rows.push(...rows.filter(({ key, revision }) => versionOf(key, this.rows, revision) !== revision));
  }

  private add({ from, to }: Of<'move'>): void {
    if (this.leaving !== null || !this.members.includes(from) || this.members.includes(to)) return;
    this.members = [...this.members, to];
    this.leaving = from;
  }

  private remove(member: string): void {
    if (member !== this.leaving) return;
    this.members = this.members.filter((each) => each !== member);
    this.leaving = null;
  }

  /** Rule 11: no row will come at or below the watermark, if no entry will come at or below `complete`. */
  watermark(complete: number = this.number): number {
    return Math.min(complete, ...this.prepared().map(({ number }) => number - 1));
  }

  prepared(): readonly Vote[] {
    return [...this.votes.values()].filter(({ isCommitted }) => !isCommitted);
  }

  /** Returns those who hold a lock that the attempt needs. */
  rivalsOf(attempt: Attempt): readonly Attempt[] {
    const excludes = (one: Attempt, { transaction: other }: Attempt): boolean =>
      overlap(this.own(one, this.exclusive(one.transaction)), [...this.shared(other), ...this.exclusive(other)]);
    return this.prepared()
      .map((vote) => vote.attempt)
      .filter((held) => held.id !== attempt.id)
      .filter((held) => excludes(held, attempt) || excludes(attempt, held) || this.locksReceipt(held, attempt));
  }

  /** Rule 6: a transaction takes a shared lock on all that it compares or reads. */
  protected shared(transaction: Transaction): readonly string[] {
    return readSet(transaction);
  }

  /** Rule 6: it takes an exclusive lock on all that either branch writes. */
  exclusive(transaction: Transaction): readonly string[] {
    return writeSet(transaction);
  }

  protected locksReceipt(held: Attempt, attempt: Attempt): boolean {
    return held.transaction.id === attempt.transaction.id;
  }

  isCurrent(epoch: number): boolean {
    return epoch === this.epoch;
  }

  rowsOf(partition: number): readonly Row[] {
    return this.rows.filter(({ key }) => partitionOf(key, this.partitioning) === partition);
  }

  private own({ shares }: Attempt, keys: readonly string[]): readonly string[] {
    return shares.find(({ group }) => group === this.group)?.keys.filter((key) => keys.includes(key)) ?? [];
  }
}
