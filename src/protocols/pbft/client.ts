import type { Address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';
import { faultyMaxOf, primaryOf } from './certificates.ts';
import { type Message, type Reply, signRequest } from './messages.ts';
import type { Options } from './pbft.ts';
import { isWellFormed } from './schema.ts';

const RETRY_MS = 150;

/**
 * Sends one request at a time to the primary, and to all replicas after a timeout (section 4.1). Accepts a result when
 * f + 1 replicas report it, because one of them is correct. After a crash it repeats its requests, and gets the same
 * results again.
 */
export class Client extends Process<Message, 'again'> {
  results: string[] = [];
  replies: Map<Address, Reply> = new Map();
  readonly replicas: readonly Address[];
  readonly texts: readonly string[];
  readonly repliesNeeded: number;
  readonly retransmits: boolean;
  readonly signs: boolean;

  constructor(replicas: readonly Address[], texts: readonly string[], { retransmits = true, clients }: Options = {}) {
    super();
    this.replicas = replicas;
    this.texts = texts;
    this.repliesNeeded = faultyMaxOf(replicas) + 1;
    this.retransmits = retransmits;
    this.signs = clients !== undefined;
  }

  override onStart(): void {
    this.request([primaryOf(this.replicas, 0)]);
  }

  override onTimer(): void {
    this.request(this.replicas);
  }

  override onMessage(from: Address, message: Message): void {
    if (!this.replicas.includes(from) || !isWellFormed(message)) return;
    if (message.type !== 'reply' || message.number !== this.results.length + 1) return;
    this.replies.set(from, message);
    const matching = [...this.replies.values()].filter(({ result }) => result === message.result);
    if (matching.length < this.repliesNeeded) return;
    this.results.push(message.result);
    this.replies.clear();
    this.request([primaryOf(this.replicas, message.view)]);
  }

  private request(recipients: readonly Address[]): void {
    const text = this.texts[this.results.length];
    if (text === undefined) return;
    const unsigned = { client: this.self, number: this.results.length + 1, text };
    const request = this.signs ? signRequest(unsigned) : unsigned;
    for (const replica of recipients) this.send(replica, { type: 'request', request });
    if (this.retransmits) this.setTimer('again', RETRY_MS);
  }
}
