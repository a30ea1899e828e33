/**
 * The bounded buffer of "Cooperating Sequential Processes" (Dijkstra, 1965).
 *   1. A producer (`Writer`) sends `put`, and blocks until the buffer has room and replies `stored`.
 *   2. A consumer (`Reader`) sends `take`, and blocks until the buffer has a letter and replies `taken`.
 * The queues of blocked producers and consumers play the role of the paper's two counting semaphores.
 * Nothing is durable or retransmitted, so a crash or a lost message loses letters.
 */
import type { Address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';
import { requireCount } from '../bounds.ts';

export type Message =
  | { readonly type: 'put'; readonly letter: string }
  | { readonly type: 'stored' }
  | { readonly type: 'take' }
  | { readonly type: 'taken'; readonly letter: string };

interface Waiting {
  readonly from: Address;
  readonly letter: string;
}

export class Mailbox extends Process<Message> {
  /** The buffer, oldest letter first. */
  letters: string[] = [];
  /** Blocked producers, in order of arrival. */
  putting: Waiting[] = [];
  /** Blocked consumers, in order of arrival. */
  taking: Address[] = [];
  /** Capacity of the buffer. */
  readonly room: number;

  constructor(room: number) {
    super();
    requireCount('buffer slots', room, 1);
    this.room = room;
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'put') this.putting.push({ from, letter: message.letter });
    if (message.type === 'take') this.taking.push(from);
    for (let hasMoved = true; hasMoved;) hasMoved = this.store() || this.deliver();
  }

  protected hasRoom(): boolean {
    return this.letters.length < this.room;
  }

  private store(): boolean {
    const next = this.hasRoom() ? this.putting.shift() : undefined;
    if (next === undefined) return false;
    this.letters.push(next.letter);
    this.send(next.from, { type: 'stored' });
    return true;
  }

  private deliver(): boolean {
    const [letter] = this.letters;
    const [to] = this.taking;
    if (letter === undefined || to === undefined) return false;
    this.letters.shift();
    this.taking.shift();
    this.send(to, { type: 'taken', letter });
    return true;
  }
}

/** A producer. Its letters are its own address followed by 1, 2, 3 and so on. */
export class Writer extends Process<Message> {
  written = 0;
  readonly box: Address;
  readonly letters: number;

  constructor(box: Address, letters: number) {
    super();
    this.box = box;
    this.letters = letters;
  }

  override onStart(): void {
    if (this.written < this.letters) this.send(this.box, { type: 'put', letter: `${this.self} ${this.written + 1}` });
  }

  override onMessage(): void {
    this.written += 1;
    this.onStart();
  }
}

/** A consumer. */
export class Reader extends Process<Message, 'read'> {
  /** @internal */
  read: string[] = [];
  /** @internal */
  readonly box: Address;

  constructor(box: Address) {
    super();
    this.box = box;
  }

  override onStart(): void {
    this.setTimer('read', 5);
  }

  override onTimer(): void {
    this.send(this.box, { type: 'take' });
  }

  override onMessage(_from: Address, message: Message): void {
    if (message.type === 'taken') this.read.push(message.letter);
    this.setTimer('read', 5);
  }
}
