/**
 * The central server algorithm for mutual exclusion (Coulouris et al., "Distributed Systems", section 15.2).
 *   1. A member sends `ask` to the coordinator, which appends it to a FIFO queue.
 *   2. The coordinator sends `granted` to the head of the queue, which enters the critical section.
 *   3. The member sends `released` when it leaves, and the coordinator grants the next request.
 * The only crash that is tolerated is that of a member which neither holds nor has requested the lock.
 */
import type { Address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';
import { Contender } from '../contender.ts';

type Message = { readonly type: 'ask' } | { readonly type: 'granted' } | { readonly type: 'released' };

export class Coordinator extends Process<Message> {
  /** Requests in order of arrival. The head holds the lock. */
  queue: Address[] = [];

  override onMessage(from: Address, { type }: Message): void {
    if (type === 'ask') this.queue.push(from);
    else this.queue.shift();
    const [head] = this.queue;
    const isNewHead = type === 'released' || this.queue.length === 1;
    if (head !== undefined && isNewHead) this.send(head, { type: 'granted' });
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
