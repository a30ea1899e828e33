import type { Address } from '../../kernel/index.ts';
import { Member, type Post } from '../group.ts';

interface Message extends Post {
  readonly type: 'post';
}

interface UnsentMessage {
  readonly to: Address;
  readonly post: Post;
}

/**
 * Hadzilacos and Toueg, "Fault-Tolerant Broadcasts and Related Problems" (1993): whoever gets a post for the first time passes it
 * on to all others. So all have it or none, also if its author crashes when it has sent it to some.
 */
export class ReliableMember extends Member<Message, 'send'> {
  /** Messages leave one after the other, and a crash may come between any two. @internal */
  unsent: UnsentMessage[] = [];
  /** It came back from a crash, and knows nothing of what was before. @internal */
  readonly hasReturned: boolean;

  constructor(others: readonly Address[], posts: number, hasReturned: boolean) {
    super(others, hasReturned ? 0 : posts);
    this.hasReturned = hasReturned;
  }

  override onMessage(_from: Address, { from, number }: Message): void {
    if (this.shown.some((post) => post.from === from && post.number === number)) return;
    this.shown.push({ from, number });
    this.passOn({ from, number });
  }

  override onTimer(timer: 'send' | 'write'): void {
    if (timer === 'write') return super.onTimer(timer);
    const next = this.unsent.shift();
    if (next === undefined) return;
    this.send(next.to, { type: 'post', ...next.post });
    if (this.unsent.length > 0) this.setTimer('send', 0, 1);
  }

  protected multicast(post: Post): void {
    this.shown.push(post);
    this.post(post);
  }

  protected passOn(post: Post): void {
    this.post(post);
  }

  private post(post: Post): void {
    for (const to of this.others) this.unsent.push({ to, post });
    this.setTimer('send', 0, 1);
  }
}
