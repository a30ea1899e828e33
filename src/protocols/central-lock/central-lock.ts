import { type Address, Process } from '../../kernel/index.ts';
import { Contender } from '../contender.ts';

type Message = { readonly type: 'ask' } | { readonly type: 'granted' } | { readonly type: 'released' };

/** Lets one in at a time, in the order in which they ask. */
export class Coordinator extends Process<Message> {
  /** The first of them is inside. */
  line: Address[] = [];

  override onMessage(from: Address, { type }: Message): void {
    if (type === 'ask') this.line.push(from);
    else this.line.shift();
    const [first] = this.line;
    const isNew = type === 'released' || this.line.length === 1;
    if (first !== undefined && isNew) this.send(first, { type: 'granted' });
  }
}

export class Member extends Contender<Message> {
  /** @internal */
  readonly coordinator: Address;

  constructor(turns: number, coordinator: Address) {
    super(turns);
    this.coordinator = coordinator;
  }

  override onMessage(): void {
    this.enter();
  }

  protected ask(): void {
    this.send(this.coordinator, { type: 'ask' });
  }

  protected leave(): void {
    this.send(this.coordinator, { type: 'released' });
  }
}
