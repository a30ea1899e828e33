import { type Address, Process } from '../../kernel/index.ts';

type Message =
  | { readonly type: 'put'; readonly letter: string }
  | { readonly type: 'stored' }
  | { readonly type: 'take' }
  | { readonly type: 'taken'; readonly letter: string };

interface Waiting {
  readonly from: Address;
  readonly letter: string;
}

/**
 * The bounded buffer of "Cooperating Sequential Processes" (Dijkstra, 1965): who puts a letter waits while the box is full, and
 * who takes one while it is empty.
 */
export class Mailbox extends Process<Message> {
  letters: string[] = [];
  putting: Waiting[] = [];
  taking: Address[] = [];
  readonly room: number;

  constructor(room: number) {
    super();
    this.room = room;
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'put') this.putting.push({ from, letter: message.letter });
    if (message.type === 'take') this.taking.push(from);
    for (let hasMoved = true; hasMoved; ) hasMoved = this.store() || this.give();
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

  private give(): boolean {
    if (this.taking.length === 0) return false;
    const letter = this.letters.shift();
    const to = letter === undefined ? undefined : this.taking.shift();
    if (letter === undefined || to === undefined) return false;
    this.send(to, { type: 'taken', letter });
    return true;
  }
}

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
    this.send(this.box, { type: 'put', letter: `${this.self} ${this.written + 1}` });
  }

  override onMessage(): void {
    this.written += 1;
    if (this.written < this.letters) this.onStart();
  }
}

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
