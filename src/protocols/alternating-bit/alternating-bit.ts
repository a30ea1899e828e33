/**
 * The alternating bit protocol, from "A Note on Reliable Full-Duplex Transmission over Half-Duplex Links" (Bartlett,
 * Scantlebury and Wilkinson, 1969). The sender retransmits one message until it is acknowledged, and then flips the bit.
 * On a link that loses, damages and duplicates but never reorders, that one bit tells a retransmission from the next message.
 */
import { type Address, address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';
import { requireCount } from '../bounds.ts';
import { isDamaged, type Summed, withChecksum } from '../transport/checksum.ts';

type Message = Summed<
  | { readonly type: 'data'; readonly bit: number; readonly text: string }
  | { readonly type: 'acknowledgement'; readonly bit: number }
>;

const RETRANSMIT_MS = 100;

export class Sender extends Process<Message, 'retransmit'> {
  /** Number of acknowledged messages. Its parity is the current bit. @internal */
  sent = 0;
  /** @internal */
  readonly texts: readonly string[];

  constructor(texts: readonly string[]) {
    super();
    requireCount('messages', texts.length, 1);
    this.texts = texts;
  }

  override onStart(): void {
    this.transmit();
  }

  override onTimer(): void {
    this.transmit();
  }

  override onMessage(_from: Address, message: Message): void {
    if (isDamaged(message) || message.bit !== this.sent % 2) return;
    this.sent += 1;
    this.cancelTimer('retransmit');
    this.transmit();
  }

  private transmit(): void {
    const text = this.texts[this.sent];
    if (text === undefined) return;
    this.send(address('receiver'), withChecksum({ type: 'data', bit: this.sent % 2, text }));
    this.setTimer('retransmit', RETRANSMIT_MS);
  }
}

export class Receiver extends Process<Message> {
  /** The accepted messages. The parity of their number is the expected bit. */
  received: string[] = [];

  override onMessage(from: Address, message: Message): void {
    if (message.type !== 'data' || isDamaged(message)) return;
    if (message.bit === this.received.length % 2) this.received.push(message.text);
    // A duplicate is acknowledged too, because the first acknowledgement may have been lost.
    this.send(from, withChecksum({ type: 'acknowledgement', bit: message.bit }));
  }
}
