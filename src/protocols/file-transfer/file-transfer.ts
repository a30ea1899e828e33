import { type Address, Process } from '../../kernel/index.ts';

type Message =
  | { readonly type: 'block'; readonly number: number; readonly text: string; readonly sum: number }
  | { readonly type: 'received'; readonly number: number }
  /** All of it has come, or has not come well. */
  | { readonly type: 'kept'; readonly isWell: boolean };

const PATIENCE_MS = 100;

export function sumOf(text: string): number {
  return [...text].reduce((sum, letter) => (31 * sum + (letter.codePointAt(0) ?? 0)) % 65_521, 7);
}

/** Sends a block to the next hop until that has it, with a sum by which the hop knows that it is whole. */
abstract class Hop extends Process<Message, 'again' | 'no answer'> {
  unsent: string[] = [];
  /** The next hop is to acknowledge the block of this number. */
  number = 1;

  protected abstract readonly next: Address | null;

  override onTimer(_timer: 'again' | 'no answer'): void {
    this.transmit();
  }

  private transmit(): void {
    const [text] = this.unsent;
    if (text === undefined || this.next === null) return;
    this.send(this.next, { type: 'block', number: this.number, text, sum: sumOf(text) });
    this.setTimer('again', PATIENCE_MS);
  }

  protected pass(...texts: readonly string[]): void {
    const isIdle = this.unsent.length === 0;
    this.unsent.push(...texts);
    if (isIdle) this.transmit();
  }

  protected onReceived(number: number): void {
    if (number !== this.number) return;
    this.number += 1;
    this.unsent.shift();
    this.cancelTimer('again');
    this.transmit();
  }
}

/** Reads the file, and sends it once more if it has not come well. */
export class Source extends Hop {
  isDone = false;
  readonly file: readonly string[];
  protected readonly next: Address;

  constructor(file: readonly string[], next: Address) {
    super();
    this.file = file;
    this.next = next;
  }

  override onStart(): void {
    this.pass(...this.file, this.end());
    this.setTimer('no answer', 20 * PATIENCE_MS);
  }

  override onMessage(_from: Address, message: Message): void {
    if (message.type === 'received') this.onReceived(message.number);
    if (message.type !== 'kept' || this.isDone || this.unsent.length > 0) return;
    this.isDone = message.isWell;
    if (!message.isWell) this.onStart();
  }

  override onTimer(timer: 'again' | 'no answer'): void {
    if (timer === 'again') super.onTimer(timer);
    else if (!this.isDone) this.askAgain();
  }

  /** The answer may be lost, or all of the file may still be on its way. */
  private askAgain(): void {
    if (this.unsent.length === 0) this.onStart();
    else this.setTimer('no answer', 20 * PATIENCE_MS);
  }

  private end(): string {
    return `end ${sumOf(this.file.join(''))}`;
  }
}

/** Passes blocks on. Its memory may be bad, which no sum of the wire can tell. */
export class Relay extends Hop {
  expected = 1;
  badBits: number;
  readonly source: Address;
  protected readonly next: Address;

  constructor(source: Address, next: Address, badBits: number) {
    super();
    this.source = source;
    this.next = next;
    this.badBits = badBits;
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'received') this.onReceived(message.number);
    if (message.type === 'kept') this.send(this.source, message);
    if (message.type !== 'block' || sumOf(message.text) !== message.sum) return;
    this.send(from, { type: 'received', number: message.number });
    if (message.number !== this.expected) return;
    this.expected += 1;
    this.pass(this.remember(message.text));
  }

  private remember(text: string): string {
    if (this.badBits === 0 || !this.choose([false, true])) return text;
    this.badBits -= 1;
    return `${text.slice(0, -1)}?`;
  }
}

/**
 * "End-to-End Arguments in System Design" (Saltzer, Reed and Clark, 1984): only the two ends can know whether the file is whole.
 * Checks at each hop make the transfer faster, but never certain.
 */
export class Target extends Process<Message> {
  expected = 1;
  blocks: string[] = [];
  kept: string[] | null = null;

  override onMessage(from: Address, message: Message): void {
    if (message.type !== 'block' || sumOf(message.text) !== message.sum) return;
    this.send(from, { type: 'received', number: message.number });
    if (message.number !== this.expected) return;
    this.expected += 1;
    if (!message.text.startsWith('end')) {
      this.blocks.push(message.text);
      return;
    }
    const isWell = this.isWhole(message.text);
    if (isWell) this.kept = this.blocks;
    this.blocks = [];
    this.send(from, { type: 'kept', isWell });
  }

  protected isWhole(end: string): boolean {
    return end === `end ${sumOf(this.blocks.join(''))}`;
  }
}
