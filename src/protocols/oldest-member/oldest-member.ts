import { type Address, Process } from '../../kernel/index.ts';

/** Says since when each member is there: the smaller the time, the older the member. */
type Since = ReadonlyMap<Address, number>;

type Message =
  | { readonly type: 'who is there?' }
  | { readonly type: 'these'; readonly since: Since }
  | { readonly type: 'here'; readonly since: number }
  | { readonly type: 'gone'; readonly who: Address; readonly since: number }
  | { readonly type: 'there?' }
  | { readonly type: 'yes' };
type Timer = 'join' | 'look' | { readonly type: 'silent'; readonly who: Address };

const LOOK_EVERY_MS = 100;
const ANSWER_MS_MAX = 21;

/**
 * Members rank by age, as in "Exploiting Virtual Synchrony in Distributed Systems" (Birman and Joseph, 1987): whoever
 * has been there for the longest leads, and no message is needed to elect anybody. Each member watches the one before
 * it; who comes back stands at the end of the line.
 */
export class Member extends Process<Message, Timer> {
  /** @internal */
  since: Map<Address, number>;
  /** @internal */
  readonly others: readonly Address[];
  /** @internal */
  readonly hasReturned: boolean;

  constructor(others: readonly Address[], hasReturned: boolean) {
    super();
    this.others = others;
    this.hasReturned = hasReturned;
    this.since = new Map(hasReturned ? [] : others.map((other) => [other, 0]));
  }

  /** Lists the members that are there, the oldest first. */
  get line(): readonly Address[] {
    return [...this.since].sort(([a, x], [b, y]) => x - y || (a < b ? -1 : 1)).map(([member]) => member);
  }

  override onStart(): void {
    if (this.hasReturned) this.comeBack();
    else this.join(0);
  }

  private comeBack(): void {
    this.sendToAll({ type: 'who is there?' });
    this.setTimer('join', ANSWER_MS_MAX);
  }

  override onMessage(from: Address, message: Message): void {
    switch (message.type) {
      case 'who is there?':
        this.since.delete(from);
        this.send(from, { type: 'these', since: new Map(this.since) });
        break;
      case 'these':
        for (const [member, since] of message.since) if (member !== this.self) this.since.set(member, since);
        break;
      case 'here':
        this.since.set(from, message.since);
        break;
      case 'gone':
        if (this.since.get(message.who) !== message.since) break;
        this.since.delete(message.who);
        if (message.who === this.self) this.comeBack(); // it was only slow, and the others go on without it
        break;
      case 'there?':
        this.send(from, { type: 'yes' });
        break;
      case 'yes':
        this.cancelTimer({ type: 'silent', who: from });
        break;
      default:
        message satisfies never;
    }
  }

  override onTimer(timer: Timer): void {
    if (timer === 'join') this.rejoin(this.place());
    else if (timer === 'look') this.look();
    else this.miss(timer.who);
  }

  protected place(): number {
    return Math.max(0, ...this.since.values()) + 1;
  }

  private join(since: number): void {
    this.since.set(this.self, since);
    this.setTimer('look', LOOK_EVERY_MS);
  }

  private rejoin(since: number): void {
    this.sendToAll({ type: 'here', since });
    this.join(since);
  }

  private look(): void {
    const before = this.line[this.line.indexOf(this.self) - 1];
    if (before !== undefined) {
      this.send(before, { type: 'there?' });
      this.setTimer({ type: 'silent', who: before }, ANSWER_MS_MAX);
    }
    this.setTimer('look', LOOK_EVERY_MS);
  }

  private miss(who: Address): void {
    const since = this.since.get(who);
    if (since === undefined) return;
    this.since.delete(who);
    this.sendToAll({ type: 'gone', who, since });
  }

  private sendToAll(message: Message): void {
    for (const each of this.others) this.send(each, message);
  }
}
