import { type Address, Process } from '../../kernel/index.ts';

/** Counts, for each replica, the writes that came in there and that somebody knows of. */
export type Vector = ReadonlyMap<Address, number>;

export function covers(known: Vector, needed: Vector): boolean {
  return [...needed].every(([replica, count]) => (known.get(replica) ?? 0) >= count);
}

function merged(a: Vector, b: Vector): Vector {
  return new Map([...a, ...[...b].map(([at, count]) => [at, Math.max(count, a.get(at) ?? 0)] as const)]);
}

type Message =
  | { readonly type: 'read'; readonly number: number; readonly needed: Vector }
  | { readonly type: 'write'; readonly number: number; readonly needed: Vector }
  | { readonly type: 'done'; readonly number: number; readonly known: Vector }
  | { readonly type: 'news'; readonly known: Vector };

const NEWS_EVERY_MS = 200;

/** Takes writes whenever they come, and tells the others now and then; who needs to see more than it knows has to wait. */
export class Replica extends Process<Message, 'news'> {
  /** @internal */
  known: Vector = new Map();
  /** @internal */
  readonly others: readonly Address[];

  constructor(others: readonly Address[]) {
    super();
    this.others = others;
  }

  override onStart(): void {
    this.setTimer('news', NEWS_EVERY_MS);
  }

  override onTimer(): void {
    for (const each of this.others) this.send(each, { type: 'news', known: this.known });
    this.setTimer('news', NEWS_EVERY_MS);
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'news') this.known = merged(this.known, message.known);
    if (message.type !== 'read' && message.type !== 'write') return;
    if (!covers(this.known, message.needed)) return;
    if (message.type === 'write')
      this.known = new Map([...this.known, [this.self, (this.known.get(this.self) ?? 0) + 1]]);
    this.send(from, { type: 'done', number: message.number, known: this.known });
  }
}

/** A session asks for these, and can do without each. */
export interface Guarantees {
  /** A read sees the session's own writes. */
  readonly readYourWrites: boolean;
  /** A read sees all that an earlier one saw. */
  readonly monotonicReads: boolean;
  /** A write comes after those that the session had read, wherever it is seen. */
  readonly writesFollowReads: boolean;
  /** Writes are seen in the order in which the session made them. */
  readonly monotonicWrites: boolean;
}

/** Records what a session did, and how much the replica knew then. */
export interface Done {
  readonly type: 'read' | 'write';
  readonly known: Vector;
}

const PATIENCE_MS = 100;

/**
 * "Session Guarantees for Weakly Consistent Replicated Data" (Terry and others, 1994): a client that goes from replica to replica
 * carries two vectors, of what it has read and of what it has written, and each guarantee is that a replica must know one.
 */
export class Session extends Process<Message, 'again'> {
  done: Done[] = [];
  read: Vector = new Map();
  written: Vector = new Map();
  readonly replicas: readonly Address[];
  readonly guarantees: Guarantees;
  readonly operations: number;

  constructor(replicas: readonly Address[], guarantees: Guarantees, operations: number) {
    super();
    this.replicas = replicas;
    this.guarantees = guarantees;
    this.operations = operations;
  }

  override onStart(): void {
    this.ask();
  }

  override onTimer(): void {
    this.ask();
  }

  override onMessage(_from: Address, message: Message): void {
    if (message.type !== 'done' || message.number !== this.done.length) return;
    const type = this.type();
    this.done.push({ type, known: message.known });
    if (type === 'read') this.read = merged(this.read, message.known);
    else this.written = merged(this.written, message.known);
    this.ask();
  }

  /** Writes and reads in turn, at one replica after the other. */
  private ask(): void {
    const number = this.done.length;
    const to = this.replicas[number % this.replicas.length];
    if (number === this.operations || to === undefined) return this.cancelTimer('again');
    this.send(to, { type: this.type(), number, needed: this.needed() });
    this.setTimer('again', PATIENCE_MS);
  }

  private type(): Done['type'] {
    return this.done.length % 2 === 0 ? 'write' : 'read';
  }

  private needed(): Vector {
    const { readYourWrites, monotonicReads, writesFollowReads, monotonicWrites } = this.guarantees;
    const isRead = this.type() === 'read';
    const reads = (isRead ? monotonicReads : writesFollowReads) ? this.read : new Map();
    const writes = (isRead ? readYourWrites : monotonicWrites) ? this.written : new Map();
    return merged(reads, writes);
  }
}
