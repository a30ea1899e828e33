/**
 * Log compaction with snapshots, as in section 7 of "In Search of an Understandable Consensus Algorithm" (Ongaro and
 * Ousterhout, 2014), under a leader that never changes.
 *   1. The leader replicates its log. An entry is committed, and executed, once a majority stores it.
 *   2. On its own schedule, each server replaces the entries that it has executed with a snapshot of its state.
 *   3. If a follower needs entries that the leader has discarded, the leader sends its snapshot.
 * A server that crashes recovers its snapshot and the entries after it.
 */
import type { Address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';
import { requireCount } from '../bounds.ts';
import { EMPTY_STATE, execute, type KeyValueState, type Reply, type Request } from '../key-value.ts';
import { KeyValueClients, type Workload } from '../key-value-clients.ts';

/** The state after the entries up to `index`: the values, and the reply to each client's latest write. */
export interface Snapshot {
  readonly type: 'snapshot';
  readonly index: number;
  readonly state: KeyValueState;
}

interface Append {
  readonly type: 'append';
  /** The index of the entry before `entries`. */
  readonly previous: number;
  readonly entries: readonly Request[];
  readonly committed: number;
}

type Message = Request | Reply | Append | Snapshot | { readonly type: 'stored'; readonly index: number };

const HEARTBEAT_MS = 150;

export abstract class Server extends Process<Message, 'heartbeat', Snapshot | Request> {
  snapshot: Snapshot = { type: 'snapshot', index: 0, state: EMPTY_STATE };
  /** The entries after the snapshot. Entry i is log[i - snapshot.index - 1]. */
  log: Request[] = [];
  /** The index of the last entry that `state` reflects. Invariant: snapshot.index <= applied <= lastIndex(). */
  applied = 0;
  state: KeyValueState = EMPTY_STATE;
  /** The number of executed entries in the log at which the server takes a snapshot. */
  readonly snapshotEvery: number;

  constructor(snapshotEvery: number) {
    super();
    requireCount('snapshotEvery', snapshotEvery, 1);
    this.snapshotEvery = snapshotEvery;
  }

  override onRecord(record: Snapshot | Request): void {
    if (record.type === 'request') {
      this.log.push(record);
    } else {
      this.snapshot = record;
      this.applied = record.index;
      this.state = record.state;
    }
  }

  protected append(entry: Request): void {
    this.persist(entry);
    this.log.push(entry);
  }

  /** Executes the entries up to `committed`. Returns their replies, by index. */
  protected apply(committed: number): ReadonlyMap<number, Reply> {
    const replies = new Map<number, Reply>();
    for (const entry of this.entriesAfter(this.applied)) {
      if (this.applied >= committed) break;
      const [state, reply] = execute(this.state, entry);
      this.state = state;
      this.applied += 1;
      replies.set(this.applied, reply);
    }
    if (this.applied - this.snapshot.index >= this.snapshotEvery)
      this.replaceLog({ type: 'snapshot', index: this.applied, state: this.state }, this.entriesAfter(this.applied));
    return replies;
  }

  /** One checkpoint replaces all records, so it must repeat the entries that the snapshot does not cover. */
  protected replaceLog(snapshot: Snapshot, later: Request[]): void {
    this.checkpoint([snapshot, ...later]);
    this.onRecord(snapshot);
    this.log = later;
  }

  protected entriesAfter(index: number): Request[] {
    return this.log.slice(index - this.snapshot.index);
  }

  protected lastIndex(): number {
    return this.snapshot.index + this.log.length;
  }
}

export class Leader extends Server {
  /** The index up to which each follower is known to store the log. */
  matchIndex: Map<Address, number>;
  /** Where to send the reply to each index. */
  waiting: Map<number, Address> = new Map();

  constructor(followers: readonly Address[], snapshotEvery: number) {
    super(snapshotEvery);
    requireCount('followers', followers.length, 1);
    this.matchIndex = new Map(followers.map((follower) => [follower, 0]));
  }

  override onStart(): void {
    this.setTimer('heartbeat', HEARTBEAT_MS);
  }

  override onTimer(): void {
    this.replicateToAll();
    this.setTimer('heartbeat', HEARTBEAT_MS);
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'request') this.onRequest(from, message);
    else if (message.type === 'stored') this.onStored(from, message.index);
  }

  /** A retry enters the log again. The state machine recognizes it by the client's latest reply. */
  private onRequest(from: Address, request: Request): void {
    this.append(request);
    this.waiting.set(this.lastIndex(), from);
    this.replicateToAll();
  }

  private onStored(follower: Address, index: number): void {
    if (index <= (this.matchIndex.get(follower) ?? 0)) return;
    this.matchIndex.set(follower, index);
    for (const [applied, reply] of this.apply(this.committed())) {
      const client = this.waiting.get(applied);
      this.waiting.delete(applied);
      if (client !== undefined) this.send(client, reply);
    }
    if (index < this.lastIndex()) this.replicate(follower, index);
  }

  private replicateToAll(): void {
    for (const [follower, index] of this.matchIndex) this.replicate(follower, index);
  }

  private replicate(follower: Address, previous: number): void {
    if (previous < this.snapshot.index) this.send(follower, this.snapshot);
    else
      this.send(follower, { type: 'append', previous, entries: this.entriesAfter(previous), committed: this.applied });
  }

  /** Returns the highest index that a majority stores. The leader itself has every entry. */
  private committed(): number {
    const descending = [...this.matchIndex.values()].sort((a, b) => b - a);
    return Math.min(...descending.slice(0, Math.ceil(descending.length / 2)));
  }
}

export class Follower extends Server {
  override onMessage(leader: Address, message: Message): void {
    if (message.type === 'append') this.onAppend(message);
    else if (message.type === 'snapshot') this.onSnapshot(message);
    this.send(leader, { type: 'stored', index: this.lastIndex() });
  }

  private onAppend({ previous, entries, committed }: Append): void {
    for (const [offset, entry] of entries.entries()) if (previous + offset === this.lastIndex()) this.append(entry);
    this.apply(committed);
  }

  private onSnapshot(snapshot: Snapshot): void {
    if (this.needs(snapshot)) this.replaceLog(snapshot, []);
  }

  protected needs(snapshot: Snapshot): boolean {
    return snapshot.index > this.lastIndex();
  }
}

export class Clients extends KeyValueClients<Request> {
  readonly leader: Address;

  constructor(leader: Address, workload: Workload) {
    super(workload);
    this.leader = leader;
  }

  protected override submit(request: Request): void {
    this.send(this.leader, request);
  }

  protected override forgetServer(): void {}

  protected override onRouting(): void {}
}
