/** What the multicast entries share: a member that multicasts numbered messages. */
import type { Address } from '../kernel/address.ts';
import { type Message, Process, type Timer } from '../kernel/process.ts';
import { requireCount } from './bounds.ts';

/** A multicast message, identified by its sender and its sequence number at that sender. */
export interface Post {
  readonly from: Address;
  readonly number: number;
}

const WRITE_EVERY_MS = 10;

/** Base class for multicast protocols. Multicasts `posts` messages, and records delivered messages in `shown`. */
export abstract class Member<M extends Message, T extends Timer = never, R = never> extends Process<M, T | 'write', R> {
  /** The delivered messages, in delivery order. @internal */
  shown: Post[] = [];
  /** Number of messages multicast so far. @internal */
  written = 0;
  /** @internal */
  readonly others: readonly Address[];
  /** @internal */
  readonly posts: number;

  constructor(others: readonly Address[], posts: number) {
    super();
    requireCount('messages that a member multicasts', posts, 0);
    this.others = others;
    this.posts = posts;
  }

  override onStart(): void {
    if (this.written < this.posts) this.setTimer('write', 1, WRITE_EVERY_MS);
  }

  override onTimer(_timer: T | 'write'): void {
    this.writeNext();
  }

  /** Multicasts the next message, if there is one, and schedules the one after it. */
  protected writeNext(): void {
    if (this.written === this.posts) return;
    this.written += 1;
    this.multicast({ from: this.self, number: this.written });
    if (this.written < this.posts) this.setTimer('write', 1, WRITE_EVERY_MS);
  }

  protected sendAll(message: M): void {
    for (const each of this.others) this.send(each, message);
  }

  protected abstract multicast(post: Post): void;
}

export const nameOf = ({ from, number }: Post): string => `${from}'s ${number}`;
export const isSame = (a: Post, b: Post): boolean => a.from === b.from && a.number === b.number;
