import { type Address, address, Process } from '../../kernel/index.ts';

type Message =
  | { readonly type: 'acquire' }
  | { readonly type: 'granted'; readonly token: number }
  | { readonly type: 'write'; readonly token: number };

const LEASE_MS = 100;

/** Grants the lock for a while; then the next one gets it, whether or not the last one knows. */
export class LockService extends Process<Message, 'expired', number> {
  token = 0;
  isHeld = false;
  waiting: Address[] = [];

  override onRecord(token: number): void {
    this.token = token;
  }

  override onMessage(from: Address): void {
    this.waiting.push(from);
    if (!this.isHeld) this.grantNext();
  }

  override onTimer(): void {
    this.isHeld = false;
    this.grantNext();
  }

  private grantNext(): void {
    const next = this.waiting.shift();
    if (next === undefined) return;
    this.isHeld = true;
    this.token += 1;
    this.persist(this.token);
    this.send(next, { type: 'granted', token: this.token });
    this.setTimer('expired', LEASE_MS);
  }
}

/** Writes once it has the lock, or so it thinks. */
export class Worker extends Process<Message> {
  /** @internal */
  writesLeft: number;

  constructor(writes: number) {
    super();
    this.writesLeft = writes;
  }

  override onStart(): void {
    this.send(address('lock'), { type: 'acquire' });
  }

  override onMessage(_from: Address, message: Message): void {
    if (message.type !== 'granted' || this.writesLeft === 0) return;
    this.writesLeft -= 1;
    this.send(address('storage'), { type: 'write', token: message.token });
    if (this.writesLeft > 0) this.send(address('lock'), { type: 'acquire' });
  }
}

/**
 * "The Chubby Lock Service for Loosely-Coupled Distributed Systems" (Burrows, 2006), section 2.4: each grant has a higher number,
 * and what is written must not come from a holder before the last. So no clock has to be right, and nobody has to be awake.
 */
export class Storage extends Process<Message, never, number> {
  /** Lists the tokens of the writes that it took. */
  tokens: number[] = [];

  override onRecord(token: number): void {
    this.tokens.push(token);
  }

  override onMessage(_from: Address, message: Message): void {
    if (message.type !== 'write' || !this.accepts(message.token)) return;
    this.tokens.push(message.token);
    this.persist(message.token);
  }

  protected accepts(token: number): boolean {
    return token >= (this.tokens.at(-1) ?? 0);
  }
}
