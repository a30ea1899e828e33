import { type Address, Part, Process } from '../../kernel/index.ts';

/** Each side names itself by a number that it never used before, and the other by the number that it heard. */
export type Segment = { readonly from: number } & (
  | { readonly type: 'call' }
  | { readonly type: 'answer'; readonly to: number }
  | { readonly type: 'data'; readonly to: number; readonly place: number; readonly text: string; readonly sum: number }
  | { readonly type: 'received'; readonly to: number; readonly upTo: number }
);

export interface Again {
  readonly type: 'again';
  readonly of: number;
}

const PATIENCE_MS = 200;
/** So many may be under way without an acknowledgement. */
const WINDOW = 4;

export function sumOf(text: string): number {
  return [...text].reduce((sum, letter) => (31 * sum + (letter.codePointAt(0) ?? 0)) % 65_521, 7);
}

/**
 * Is one side of a conversation over a network that loses, repeats, reorders and garbles, as in "A Protocol for Packet
 * Network Intercommunication" (Cerf and Kahn, 1974). Data are numbered, summed, acknowledged, and sent again until they
 * are.
 */
export class Connection extends Part<Segment, Again> {
  /** Is the other side's number, once that is known to be there: "Selecting Sequence Numbers" (Tomlinson, 1975). @internal */
  peer: number | null = null;
  /** @internal */
  outgoing: string[] = [];
  /** @internal */
  acknowledged = 0;
  /** @internal */
  sent = 0;
  /** @internal */
  received: string[] = [];
  /** @internal */
  readonly other: Address;
  /** @internal */
  readonly number: number;
  /** It answers the caller of this number; null if it calls. @internal */
  readonly caller: number | null;

  constructor(other: Address, number: number, caller: number | null) {
    super();
    this.other = other;
    this.number = number;
    this.caller = caller;
  }

  write(...texts: readonly string[]): void {
    this.outgoing.push(...texts);
    this.transmit();
  }

  /** Sends what the window has room for; without the other's number, only who it is itself. */
  transmit(): void {
    const { number: from, peer: to } = this;
    if (to === null) {
      this.send(this.other, this.caller === null ? { type: 'call', from } : { type: 'answer', from, to: this.caller });
    } else {
      for (; this.sent < Math.min(this.outgoing.length, this.acknowledged + WINDOW); this.sent += 1) {
        const text = this.outgoing[this.sent] ?? '';
        this.send(this.other, { type: 'data', from, to, place: this.sent, text, sum: sumOf(text) });
      }
    }
    const isWaiting = to === null || this.acknowledged < this.outgoing.length;
    if (isWaiting) this.setTimer({ type: 'again', of: from }, PATIENCE_MS);
    else this.cancelTimer({ type: 'again', of: from });
  }

  /** Nothing was acknowledged for long: all that is under way may be lost. */
  transmitAgain(): void {
    this.sent = this.acknowledged;
    this.transmit();
  }

  onSegment(segment: Segment): void {
    if (segment.type === 'call' || !this.isFor(segment)) return;
    const isNew = this.peer === null;
    this.peer = segment.from;
    if (segment.type === 'data') this.receive(segment.place, segment.text, segment.sum);
    if (segment.type === 'answer') this.acknowledge();
    const isProgress = segment.type === 'received' && segment.upTo > this.acknowledged;
    if (isProgress) this.acknowledged = segment.upTo;
    this.sent = Math.max(this.sent, this.acknowledged);
    if (isNew || isProgress) this.transmit();
  }

  /** Whoever knows this side's number has heard its call or its answer: so it is there now, and no echo of old. */
  isFor({ to }: { readonly to: number }): boolean {
    return to === this.number;
  }

  private receive(place: number, text: string, sum: number): void {
    if (sumOf(text) !== sum) return;
    if (place === this.received.length) this.received.push(text);
    this.acknowledge();
  }

  private acknowledge(): void {
    this.send(this.other, { type: 'received', from: this.number, to: this.peer ?? 0, upTo: this.received.length });
  }
}

/** Numbers connections so that no two ever have the same, also after a crash. */
const NUMBERS_A_LIFE = 1_000;

export class Caller extends Process<Segment, Again> {
  connection: Connection;
  readonly texts: readonly string[];

  constructor(other: Address, life: number, texts: readonly string[]) {
    super();
    this.connection = new Connection(other, life * NUMBERS_A_LIFE, null);
    this.texts = texts;
  }

  override onStart(): void {
    this.connection.write(...this.texts);
  }

  override onMessage(_from: Address, segment: Segment): void {
    this.connection.onSegment(segment);
  }

  override onTimer(): void {
    this.connection.transmitAgain();
  }
}

/** Forgets a connection when all that was expected has come: what comes of it later looks like a new one. */
export class Listener extends Process<Segment, Again> {
  connections: Map<number, Connection> = new Map();
  heard: string[] = [];
  numbers: number;
  readonly expected: number;

  constructor(life: number, expected: number) {
    super();
    this.numbers = life * NUMBERS_A_LIFE;
    this.expected = expected;
  }

  override onMessage(from: Address, segment: Segment): void {
    const connection = this.connections.get(segment.from) ?? this.meet(from, segment);
    if (connection === undefined) return;
    const before = connection.received.length;
    if (segment.type === 'call') connection.transmit();
    connection.onSegment(segment);
    this.heard.push(...connection.received.slice(before));
    if (connection.received.length === this.expected) this.forget(segment.from, connection);
  }

  override onTimer({ of }: Again): void {
    for (const connection of this.connections.values()) if (connection.number === of) connection.transmitAgain();
  }

  protected connect(from: Address, caller: number): Connection {
    this.numbers += 1;
    return new Connection(from, this.numbers, caller);
  }

  private meet(from: Address, segment: Segment): Connection | undefined {
    if (segment.type !== 'call') return undefined;
    const connection = this.connect(from, segment.from);
    this.connections.set(segment.from, connection);
    return connection;
  }

  private forget(caller: number, connection: Connection): void {
    this.connections.delete(caller);
    this.cancelTimer({ type: 'again', of: connection.number });
  }
}
