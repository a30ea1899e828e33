import { type Address, Process } from '../../kernel/index.ts';

interface Token {
  readonly isBlack: boolean;
  readonly count: number;
}

type Message = { readonly type: 'work' } | ({ readonly type: 'token' } & Token);

const WORK_MS = 10;

/**
 * "Shmuel Safra's Version of Termination Detection" (Dijkstra, EWD 998, 1987): a token goes round and adds up what each has sent
 * and received. A machine that got work since the token was there is black, and the round does not count.
 */
export class Machine extends Process<Message, 'finish'> {
  /** @internal */
  isActive = false;
  /** @internal */
  isBlack = false;
  /** Counts the messages of work that it has sent, less those that it has received. @internal */
  count = 0;
  /** @internal */
  token: Token | null = null;
  /** @internal */
  hasTerminated = false;
  /** @internal */
  readonly isFirst: boolean;
  /** @internal */
  readonly next: Address;
  /** It gives a part of its work to this one. @internal */
  readonly helper: Address | null;
  /** @internal */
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
