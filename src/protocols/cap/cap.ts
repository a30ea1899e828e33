import { type Address, Process } from '../../kernel/index.ts';

type Message =
  | { readonly type: 'write'; readonly value: number }
  | { readonly type: 'read' }
  | { readonly type: 'copy'; readonly value: number }
  | { readonly type: 'copied'; readonly value: number }
  | { readonly type: 'written' }
  | { readonly type: 'value'; readonly value: number };

const AGAIN_MS = 100;

/**
 * "Brewer's Conjecture and the Feasibility of Consistent, Available, Partition-Tolerant Web Services" (Gilbert and Lynch, 2002):
 * of two copies, each answers a write when the other has it, too. So while the network is cut, nobody writes.
 */
export class Copy extends Process<Message, 'again'> {
  /** @internal */
  value = 0;
  /** Holds a write that the other copy does not have yet, and who waits for it. @internal */
  writing: { readonly client: Address; readonly value: number } | null = null;
  /** @internal */
  readonly other: Address;

  constructor(other: Address) {
    super();
    this.other = other;
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'read') this.send(from, { type: 'value', value: this.value });
    if (message.type === 'write') {
      this.value = message.value;
      this.writing = { client: from, value: message.value };
      this.copy();
    }
    if (message.type === 'copy') {
      this.value = message.value;
      this.send(from, { type: 'copied', value: message.value });
    }
    if (message.type === 'copied' && message.value === this.writing?.value) this.answer();
  }

  override onTimer(): void {
    this.copy();
  }

  protected copy(): void {
    if (this.writing === null) return;
    this.send(this.other, { type: 'copy', value: this.writing.value });
    this.setTimer('again', AGAIN_MS);
  }

  protected answer(): void {
    if (this.writing === null) return;
    this.send(this.writing.client, { type: 'written' });
    this.writing = null;
    this.cancelTimer('again');
  }
}

/** Writes at one copy; when it is told that this is done, somebody reads at the other. */
export class Client extends Process<Message, 'no patience'> {
  hasWritten = false;
  read: number | null = null;
  hasGivenUp = false;
  readonly copies: readonly [first: Address, second: Address];

  constructor(copies: readonly [first: Address, second: Address]) {
    super();
    this.copies = copies;
  }

  override onStart(): void {
    this.send(this.copies[0], { type: 'write', value: 1 });
    this.setTimer('no patience', 10_000);
  }

  override onMessage(_from: Address, message: Message): void {
    if (message.type === 'written' && !this.hasWritten) {
      this.hasWritten = true;
      this.send(this.copies[1], { type: 'read' });
    }
    if (message.type !== 'value') return;
    this.read = message.value;
    this.cancelTimer('no patience');
  }

  override onTimer(): void {
    this.hasGivenUp = true;
  }
}
