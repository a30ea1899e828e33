/**
 * Reliable broadcast by message diffusion, from "Fault-Tolerant Broadcasts and Related Problems" (Hadzilacos and Toueg,
 * 1993). A member that receives a message for the first time relays it and delivers it.
 * If the sender crashes after it has reached only some members, any correct member among them completes the broadcast.
 */
import type { Address } from '../../kernel/address.ts';
import { Member, nameOf, type Post } from '../group.ts';

interface Message<P extends Post> {
  readonly type: 'post';
  readonly post: P;
}

/** The diffusion layer. The FIFO and causal entries build on it, as they do in the paper. */
export abstract class DiffusingMember<P extends Post> extends Member<Message<P>, 'send'> {
  /** Names of the messages received so far. @internal */
  received: Set<string> = new Set();
  /** Messages leave one per step, so that a crash can fall between any two. @internal */
  unsent: { readonly to: Address; readonly post: P }[] = [];
  /** The model is crash-stop: a member that restarts is faulty, and takes no further part. @internal */
  readonly hasCrashed: boolean;

  constructor(others: readonly Address[], posts: number, hasCrashed: boolean) {
    super(others, hasCrashed ? 0 : posts);
    this.hasCrashed = hasCrashed;
  }

  override onMessage(from: Address, { post }: Message<P>): void {
    if (this.hasCrashed || this.received.has(nameOf(post))) return;
    this.received.add(nameOf(post));
    this.relay(post, from);
    this.deliver(post);
  }

  override onTimer(timer: 'send' | 'write'): void {
    if (timer === 'write') this.writeNext();
    else this.sendNext();
  }

  protected broadcast(post: P): void {
    this.enqueue(post, this.others);
    this.deliver(post);
  }

  /** Skips the original sender and the member that relayed the message, because both have it. */
  protected relay(post: P, via: Address): void {
    const recipients = this.others.filter((other) => other !== post.from && other !== via);
    this.enqueue(post, recipients);
  }

  /** Hands a message to the layer above, once. */
  protected abstract deliver(post: P): void;

  private enqueue(post: P, recipients: readonly Address[]): void {
    for (const to of recipients) this.unsent.push({ to, post });
    this.scheduleSend();
  }

  private sendNext(): void {
    for (const { to, post } of this.unsent.splice(0, 1)) this.send(to, { type: 'post', post });
    this.scheduleSend();
  }

  private scheduleSend(): void {
    if (this.unsent.length > 0) this.setTimer('send', 0, 1);
  }
}

export class ReliableMember extends DiffusingMember<Post> {
  protected multicast(post: Post): void {
    this.broadcast(post);
  }

  protected deliver(post: Post): void {
    this.shown.push(post);
  }
}
