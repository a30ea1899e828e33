/**
 * "Session Guarantees for Weakly Consistent Replicated Data" (Terry and others, 1994), implemented with version vectors.
 * Any replica accepts writes, and anti-entropy spreads them. A session keeps a read vector and a write vector, and a
 * replica serves it only if the replica's own vector dominates those that the chosen guarantees name:
 *
 *              read vector           write vector
 *   a read     monotonic reads       read your writes
 *   a write    writes follow reads   monotonic writes
 *
 * A replica that is behind does not respond, and the session retries.
 */

import type { Address } from '../../kernel/address.ts';
import { assert } from '../../kernel/assert.ts';
import { Process } from '../../kernel/process.ts';

/** A set of writes: for each replica, the number of writes that it accepted. */
export type Vector = ReadonlyMap<Address, number>;

export function dominates(known: Vector, needed: Vector): boolean {
  return [...needed].every(([replica, count]) => (known.get(replica) ?? 0) >= count);
}

function merged(a: Vector, b: Vector): Vector {
  return new Map([...a, ...[...b].map(([at, count]) => [at, Math.max(count, a.get(at) ?? 0)] as const)]);
}

/** A client that restarts begins a new session, so a request is identified by its incarnation too. */
interface RequestId {
  readonly life: number;
  readonly number: number;
}

type Message =
  | { readonly type: 'read' | 'write'; readonly id: RequestId; readonly needed: Vector }
  | { readonly type: 'done'; readonly id: RequestId; readonly known: Vector }
  | { readonly type: 'sync'; readonly known: Vector };

const ANTI_ENTROPY_MS = 200;
const RETRY_MS = 100;

export class Replica extends Process<Message, 'sync', Vector> {
  /** The writes that this replica has. @internal */
  known: Vector = new Map();
  /** @internal */
  readonly others: readonly Address[];

  constructor(others: readonly Address[]) {
    super();
    this.others = others;
  }

  override onRecord(known: Vector): void {
    this.known = known;
  }

  override onStart(): void {
    this.setTimer('sync', ANTI_ENTROPY_MS);
  }

  override onTimer(): void {
    for (const other of this.others) this.send(other, { type: 'sync', known: this.known });
    this.setTimer('sync', ANTI_ENTROPY_MS);
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'sync') this.known = merged(this.known, message.known);
    else if (message.type !== 'done') this.serve(from, message.type, message.id, message.needed);
  }

  private serve(session: Address, type: Done['type'], id: RequestId, needed: Vector): void {
    if (!dominates(this.known, needed)) return;
    if (type === 'write') {
      this.known = new Map([...this.known, [this.self, (this.known.get(this.self) ?? 0) + 1]]);
      // Only writes are logged. What a crash loses of other replicas' writes, anti-entropy restores.
      this.persist(this.known);
    }
    this.send(session, { type: 'done', id, known: this.known });
  }
}

/** The guarantees that a session requests. Each can be chosen independently. */
export interface Guarantees {
  /** A read sees the session's earlier writes. */
  readonly readYourWrites: boolean;
  /** A read sees every write that an earlier read saw. */
  readonly monotonicReads: boolean;
  /** At every replica, a write is ordered after the writes that the session had read. */
  readonly writesFollowReads: boolean;
  /** At every replica, a write is ordered after the session's earlier writes. */
  readonly monotonicWrites: boolean;
}

/** A completed operation, with the replica's vector just after it. */
export interface Done {
  readonly type: 'read' | 'write';
  readonly known: Vector;
}

/** A client that alternates writes and reads, and moves to the next replica for each operation. */
export class Session extends Process<Message, 'retry'> {
  done: Done[] = [];
  read: Vector = new Map();
  written: Vector = new Map();
  readonly replicas: readonly Address[];
  readonly guarantees: Guarantees;
  readonly operations: number;
  readonly life: number;

  constructor(replicas: readonly Address[], guarantees: Guarantees, operations: number, life: number) {
    super();
    this.replicas = replicas;
    this.guarantees = guarantees;
    this.operations = operations;
    this.life = life;
  }

  override onStart(): void {
    this.request();
  }

  override onTimer(): void {
    this.request();
  }

  override onMessage(_from: Address, message: Message): void {
    if (message.type !== 'done' || message.id.life !== this.life || message.id.number !== this.done.length) return;
    const type = this.nextType();
    this.done.push({ type, known: message.known });
    if (type === 'read') this.read = merged(this.read, message.known);
    else this.written = merged(this.written, message.known);
    this.cancelTimer('retry');
    this.request();
  }

  private request(): void {
    const number = this.done.length;
    if (number === this.operations) return;
    const replica = this.replicas[number % this.replicas.length];
    assert(replica !== undefined, 'a session has at least one replica');
    this.send(replica, { type: this.nextType(), id: { life: this.life, number }, needed: this.needed() });
    this.setTimer('retry', RETRY_MS);
  }

  private nextType(): Done['type'] {
    return this.done.length % 2 === 0 ? 'write' : 'read';
  }

  private needed(): Vector {
    const { readYourWrites, monotonicReads, writesFollowReads, monotonicWrites } = this.guarantees;
    const isRead = this.nextType() === 'read';
    const reads = (isRead ? monotonicReads : writesFollowReads) ? this.read : new Map();
    const writes = (isRead ? readYourWrites : monotonicWrites) ? this.written : new Map();
    return merged(reads, writes);
  }
}
