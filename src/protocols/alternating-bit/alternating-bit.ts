import { type Address, address, Process } from '../../kernel/index.ts';

type Message =
  | { readonly type: 'data'; readonly bit: number; readonly text: string }
  | { readonly type: 'acknowledgement'; readonly bit: number };

const PATIENCE_MS = 100;

/**
 * "A Note on Reliable Full-Duplex Transmission over Half-Duplex Links" (Bartlett, Scantlebury and Wilkinson, 1969): what was
 * sent is sent again until it is acknowledged, and one bit tells a copy from what comes next.
 */
export class Sender extends Process<Message, 'again'> {
  /** @internal */
  sent = 0;
  /** @internal */
  readonly texts: readonly string[];

  constructor(texts: readonly string[]) {
    super();
    this.texts = texts;
  }

  override onStart(): void {
    this.transmit();
  }

  override onTimer(): void {
    this.transmit();
  }

  override onMessage(_from: Address, { bit }: Message): void {
    if (bit !== this.sent % 2) return;
    this.sent += 1;
    if (this.sent < this.texts.length) this.transmit();
    else this.cancelTimer('again');
  }

  private transmit(): void {
    this.send(address('receiver'), { type: 'data', bit: this.sent % 2, text: this.texts[this.sent] ?? '' });
    this.setTimer('again', PATIENCE_MS);
  }
}

export class Receiver extends Process<Message> {
  received: string[] = [];

  override onMessage(from: Address, message: Message): void {
    if (message.type !== 'data') return;
    if (message.bit === this.received.length % 2) this.received.push(message.text);
    this.send(from, { type: 'acknowledgement', bit: message.bit });
  }
}
