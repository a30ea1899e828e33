import type { Address } from '../../kernel/index.ts';
import { Contender } from '../contender.ts';

interface Message {
  readonly type: 'request' | 'vote' | 'give back?' | 'given back' | 'release';
  /** It is about the request of this time. */
  readonly time: number;
}

interface Request {
  readonly from: Address;
  readonly time: number;
}

/**
 * "A √N Algorithm for Mutual Exclusion in Decentralized Systems" (Maekawa, 1985): whoever wants to enter needs the votes of its
 * quorum, and any two quorums share a member, which votes for one at a time. So that three who have a vote each do not wait
 * for ever, a member asks for its vote back when somebody older wants it.
 */
export class Member extends Contender<Message> {
  /** @internal */
  clock = 0;
  /** Its own request has this time; 0 while it does not want to enter. @internal */
  requested = 0;
  /** @internal */
  votes: Set<Address> = new Set();
  /** It has voted for this one, @internal */
  votedFor: Request | null = null;
  /** @internal */
  hasAskedBack = false;
  /** and these wait for its vote. @internal */
  waiting: Request[] = [];
  /** @internal */
  readonly quorum: readonly Address[];

  constructor(turns: number, quorum: readonly Address[]) {
    super(turns);
    this.quorum = quorum;
  }

  override onMessage(from: Address, { type, time }: Message): void {
    this.clock = Math.max(this.clock, time);
    switch (type) {
      case 'request':
        this.waiting.push({ from, time });
        if (this.votedFor === null) this.vote();
        else this.askBack(this.votedFor);
        break;
      case 'vote':
        this.votes.add(from);
        if (this.votes.size === this.quorum.length) this.enter();
        break;
      case 'give back?':
        if (this.isInside || time !== this.requested) return;
        this.votes.delete(from);
        this.send(from, { type: 'given back', time });
        break;
      case 'given back':
        this.waiting.push({ from, time });
        this.vote();
        break;
      case 'release':
        this.vote();
        break;
      default: {
        return type satisfies never;
      }
    }
  }

  protected ask(): void {
    this.clock += 1;
    this.requested = this.clock;
    for (const each of this.quorum) this.send(each, { type: 'request', time: this.requested });
  }

  protected leave(): void {
    for (const each of this.quorum) this.send(each, { type: 'release', time: this.requested });
    this.requested = 0;
    this.votes.clear();
  }

  protected askBack(holder: Request): void {
    if (this.hasAskedBack || !this.waiting.some((request) => isOlder(request, holder))) return;
    this.hasAskedBack = true;
    this.send(holder.from, { type: 'give back?', time: holder.time });
  }

  private vote(): void {
    this.waiting.sort((a, b) => (isOlder(a, b) ? -1 : 1));
    this.votedFor = this.waiting.shift() ?? null;
    this.hasAskedBack = false;
    if (this.votedFor !== null) this.send(this.votedFor.from, { type: 'vote', time: this.votedFor.time });
  }
}

function isOlder(a: Request, b: Request): boolean {
  return a.time < b.time || (a.time === b.time && a.from < b.from);
}
