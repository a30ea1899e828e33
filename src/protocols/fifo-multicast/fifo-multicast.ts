import type { Address } from '../../kernel/index.ts';
import { Member, type Post } from '../group.ts';

interface Message extends Post {
  readonly type: 'post';
}

/** It holds back what comes too early, as in "Fault-Tolerant Broadcasts and Related Problems" (Hadzilacos and Toueg, 1993). */
export class FifoMember extends Member<Message> {
  /** Counts the posts of each author that were shown. */
  counts: Map<Address, number> = new Map();
  early: Post[] = [];

  override onMessage(_from: Address, { from, number }: Message): void {
    this.early.push({ from, number });
    for (let post = this.takeNext(); post !== undefined; post = this.takeNext()) {
      this.shown.push(post);
      this.counts.set(post.from, post.number);
    }
  }

  protected multicast(post: Post): void {
    this.shown.push(post);
    this.sendAll({ type: 'post', ...post });
  }

  protected isNext({ from, number }: Post): boolean {
    return number === (this.counts.get(from) ?? 0) + 1;
  }

  private takeNext(): Post | undefined {
    const index = this.early.findIndex((post) => this.isNext(post));
    return index === -1 ? undefined : this.early.splice(index, 1)[0];
  }
}
