import type { Address } from '../../kernel/index.ts';
import { Contender } from '../contender.ts';

type Message =
  | { readonly type: 'which number?' }
  | { readonly type: 'number'; readonly number: number }
  | { readonly type: 'may I enter?'; readonly number: number }
  | { readonly type: 'enter' };

/** A customer that does not want to enter has this number. */
const NONE = 0;

/**
 * "A New Solution of Dijkstra's Concurrent Programming Problem" (Lamport, 1974): each customer takes a higher number than it sees
 * with the others, and the lowest is served. Two may take the same, as they look at the same time. Each writes only what is its
 * own: the others ask for it, where in the paper they read its memory, and wait for an answer, where they read again.
 */
export class Customer extends Contender<Message> {
  number: number = NONE;
  isChoosing = false;
  highest = 0;
  answers = 0;
  waiting: Map<Address, number> = new Map();
  readonly others: readonly Address[];

  constructor(turns: number, others: readonly Address[]) {
    super(turns);
    this.others = others;
  }

  protected ask(): void {
    this.isChoosing = true;
    for (const each of this.others) this.send(each, { type: 'which number?' });
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'which number?') this.send(from, { type: 'number', number: this.number });
    if (message.type === 'number') {
      this.highest = Math.max(this.highest, message.number);
      if (this.isLast()) this.take();
    }
    if (message.type === 'may I enter?') {
      this.waiting.set(from, message.number);
      this.answer();
    }
    if (message.type === 'enter' && this.isLast()) this.enter();
  }

  private isLast(): boolean {
    this.answers = (this.answers + 1) % this.others.length;
    return this.answers === 0;
  }

  private take(): void {
    this.number = this.highest + 1;
    this.highest = 0;
    this.isChoosing = false;
    for (const each of this.others) this.send(each, { type: 'may I enter?', number: this.number });
    this.answer();
  }

  protected leave(): void {
    this.number = NONE;
    this.answer();
  }

  /** Lets in whoever comes first. Who is choosing may yet get a number that is no higher. */
  private answer(): void {
    if (this.isChoosing && this.heedsChoosing()) return;
    for (const [other, number] of this.waiting) {
      const isFirst = number < this.number || (number === this.number && other < this.self);
      if (this.number !== NONE && !isFirst) continue;
      this.waiting.delete(other);
      this.send(other, { type: 'enter' });
    }
  }

  protected heedsChoosing(): boolean {
    return true;
  }
}
