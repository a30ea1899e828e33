/**
 * "Shmuel Safra's Version of Termination Detection" (Dijkstra, EWD 998, 1987). A computation has terminated when all
 * machines are passive and no message is in flight.
 *   1. Each machine counts the messages that it has sent minus those that it has received. A receipt turns it black.
 *   2. The initiator starts a probe by sending a white token around the ring. An active machine holds the token. A
 *      passive one adds its counter, blackens the token if it is black itself, forwards the token, and turns white.
 *   3. If the result is white and the sum is 0, the computation has terminated. Otherwise the initiator probes again.
 * Messages may be reordered. A lost message or a crash breaks the count.
 */
import type { Address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';

interface Token {
  readonly isBlack: boolean;
  readonly count: number;
}

type Message = { readonly type: 'work' } | ({ readonly type: 'token' } & Token);

const WORK_MS = 10;

export class Machine extends Process<Message, 'finish'> {
  /** @internal */
  isActive = false;
  /** @internal */
  isBlack = false;
  /** Number of `work` messages sent minus those received. @internal */
  count = 0;
  /** @internal */
  token: Token | null = null;
  /** @internal */
  hasTerminated = false;
  /** Whether this machine is the initiator. @internal */
  readonly isFirst: boolean;
  /** @internal */
  readonly next: Address;
  /** The machine that this one activates whenever it is activated. @internal */
  readonly helper: Address | null;
  /** Whether this machine starts active. @internal */
  readonly begins: boolean;

  constructor(next: Address, role: { isFirst: boolean; helper: Address | null; begins: boolean }) {
    super();
    this.next = next;
    this.isFirst = role.isFirst;
    this.helper = role.helper;
    this.begins = role.begins;
  }

  override onStart(): void {
    if (this.begins) this.work();
    // A black token counts as a failed probe, which starts the first real one.
    if (this.isFirst) this.token = { isBlack: true, count: 0 };
    this.passToken();
  }

  override onTimer(): void {
    this.isActive = false;
    this.passToken();
  }

  override onMessage(_from: Address, message: Message): void {
    if (message.type === 'token') {
      this.token = { isBlack: message.isBlack, count: message.count };
      this.passToken();
      return;
    }
    this.count -= 1;
    this.blacken();
    this.work();
  }

  protected blacken(): void {
    this.isBlack = true;
  }

  private work(): void {
    this.isActive = true;
    this.setTimer('finish', WORK_MS);
    if (this.helper === null) return;
    this.count += 1;
    this.send(this.helper, { type: 'work' });
  }

  private passToken(): void {
    if (this.token === null || this.isActive) return;
    const isBlack = this.token.isBlack || this.isBlack;
    const count = this.token.count + this.count;
    this.token = null;
    this.isBlack = false;
    if (!this.isFirst) this.send(this.next, { type: 'token', isBlack, count });
    else if (isBlack || count !== 0) this.send(this.next, { type: 'token', isBlack: false, count: 0 });
    else this.hasTerminated = true;
  }
}
