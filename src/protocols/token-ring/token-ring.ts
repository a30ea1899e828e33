import type { Address } from '../../kernel/index.ts';
import { Contender } from '../contender.ts';

type Message = { readonly type: 'token' } | { readonly type: 'where is it?'; readonly asker: number };
type Timer = 'no token';

const PATIENCE_MS = 1_000;

/**
 * "Distributed Systems: Towards a Formal Approach" (Le Lann, 1977): who has the token may enter. One that has not seen it for
 * long sends a question round the ring. Whoever is inside swallows it; whoever asks itself swallows that of a lower number.
 * A question that comes back all the way has met no token, nor has the token come: it is lost, and the asker makes another.
 */
export class Member extends Contender<Message, Timer> {
  /** @internal */
  isAsking = false;
  /** @internal */
  readonly next: Address;
  /** @internal */
  readonly number: number;

  constructor(turns: number, next: Address, number: number) {
    super(turns);
    this.next = next;
    this.number = number;
  }

  override onStart(): void {
    this.setTimer('no token', PATIENCE_MS);
    if (this.number === 0) this.take();
  }

  override onMessage(_from: Address, message: Message): void {
    if (message.type === 'token') this.take();
    else if (message.asker !== this.number) this.passOn(message.asker);
    else if (this.isAsking) this.take();
  }

  override onTimer(timer: Timer | 'work is done'): void {
    if (timer === 'no token') this.miss();
    else super.onTimer(timer);
  }

  /** Whoever wants to enter waits until the token comes. */
  protected ask(): void {}

  protected leave(): void {
    this.send(this.next, { type: 'token' });
    this.setTimer('no token', PATIENCE_MS);
  }

  protected miss(): void {
    this.isAsking = true;
    this.send(this.next, { type: 'where is it?', asker: this.number });
    this.setTimer('no token', PATIENCE_MS);
  }

  protected take(): void {
    this.isAsking = false;
    this.cancelTimer('no token');
    if (this.turnsLeft > 0) this.enter();
    else this.leave();
  }

  private passOn(asker: number): void {
    if (this.isInside || (this.isAsking && asker < this.number)) return;
    this.isAsking = false;
    this.send(this.next, { type: 'where is it?', asker });
  }
}
