import { type Address, address, Process } from '../../kernel/index.ts';
import { Member, type Post } from '../group.ts';

type Message =
  | { readonly type: 'post'; readonly post: Post }
  | { readonly type: 'numbered'; readonly place: number; readonly post: Post };

/** The sequencer of "Reliable Broadcast Protocols" (Chang and Maxemchuk, 1984) stays here: it gives each post its place. */
export class Sequencer extends Process<Message> {
  numbered = 0;
  readonly members: readonly Address[];

  constructor(members: readonly Address[]) {
    super();
    this.members = members;
  }

  override onMessage(_from: Address, message: Message): void {
    if (message.type !== 'post') return;
    for (const each of this.members) this.send(each, { type: 'numbered', place: this.numbered, post: message.post });
    this.numbered += 1;
  }
}

export class OrderedMember extends Member<Message> {
  /** @internal */
  early: Map<number, Post> = new Map();

  override onMessage(_from: Address, message: Message): void {
    if (message.type === 'numbered') this.place(message.place, message.post);
  }

  protected multicast(post: Post): void {
    this.send(address('sequencer'), { type: 'post', post });
  }

  protected place(place: number, post: Post): void {
    this.early.set(place, post);
    for (let next = this.early.get(this.shown.length); next !== undefined; next = this.early.get(this.shown.length)) {
      this.early.delete(this.shown.length);
      this.shown.push(next);
    }
  }
}
