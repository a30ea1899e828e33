/**
 * The bakery algorithm, from "A New Solution of Dijkstra's Concurrent Programming Problem" (Lamport, 1974).
 *   1. In the doorway, a customer sets `choosing`, reads all other numbers, and takes a higher one. Two customers that
 *      choose concurrently may take the same number. Their addresses break the tie.
 *   2. It waits until each other customer is not choosing, and has either no number or a later one.
 *   3. It enters the critical section, and resets its number when it leaves.
 * Each variable has a single writer, so a read of shared memory becomes a request to the variable's owner. In place of
 * the busy wait of step 2, the owner delays its reply until the condition holds.
 *
 * As in the paper, a customer may fail at any point, and restarts outside the critical section with the number 0. It
 * announces the restart, and the others repeat the requests that it has not answered.
 */
import type { Address } from '../../kernel/address.ts';
import { Contender, precedes } from '../contender.ts';

/** A reply repeats the `id` of its request. */
type Message =
  | { readonly type: 'which number?'; readonly id: string }
  | { readonly type: 'number'; readonly number: number; readonly id: string }
  | { readonly type: 'may I enter?'; readonly number: number; readonly id: string }
  | { readonly type: 'enter'; readonly id: string }
  | { readonly type: 'restarted' };

export interface Waiter {
  readonly from: Address;
  readonly number: number;
  readonly id: string;
}

/** The number of a customer that is not in the bakery. */
export const NONE = 0;

export class Customer extends Contender<Message> {
  number: number = NONE;
  isChoosing = false;
  /** Highest number read so far in the doorway. */
  highest: number = NONE;
  /** Customers that have not answered the current request. */
  awaited: Set<Address> = new Set();
  /** Requests to enter that this customer has not answered yet. */
  waiting: Waiter[] = [];
  /** Number of requests broadcast since the last boot. */
  requests = 0;
  readonly others: readonly Address[];
  readonly incarnation: number;

  constructor(turns: number, others: readonly Address[], incarnation: number) {
    super(turns);
    this.others = others;
    this.incarnation = incarnation;
  }

  override onStart(): void {
    if (this.incarnation > 1) for (const other of this.others) this.send(other, { type: 'restarted' });
    super.onStart();
  }

  override onMessage(from: Address, message: Message): void {
    switch (message.type) {
      case 'which number?':
        this.send(from, { type: 'number', number: this.number, id: message.id });
        break;
      case 'number':
        if (!this.acceptReply(from, message.id)) return;
        this.highest = Math.max(this.highest, message.number);
        if (this.awaited.size === 0) this.takeNumber();
        break;
      case 'may I enter?':
        this.waiting.push({ from, number: message.number, id: message.id });
        this.answerWaiters();
        break;
      case 'enter':
        if (this.acceptReply(from, message.id) && this.awaited.size === 0) this.enter();
        break;
      case 'restarted':
        if (this.awaited.has(from)) this.send(from, this.request());
        break;
      default:
        message satisfies never;
    }
  }

  protected ask(): void {
    this.isChoosing = true;
    this.broadcastRequest();
  }

  private takeNumber(): void {
    this.number = this.highest + 1;
    this.highest = NONE;
    this.isChoosing = false;
    this.broadcastRequest();
    this.answerWaiters();
  }

  protected leave(): void {
    this.number = NONE;
    this.answerWaiters();
  }

  private answerWaiters(): void {
    for (const { from, id } of this.waiting.filter((waiter) => !this.blocks(waiter))) {
      this.send(from, { type: 'enter', id });
    }
    this.waiting = this.waiting.filter((waiter) => this.blocks(waiter));
  }

  private broadcastRequest(): void {
    this.requests += 1;
    this.awaited = new Set(this.others);
    for (const other of this.others) this.send(other, this.request());
  }

  private request(): Message {
    const id = this.requestId();
    return this.isChoosing ? { type: 'which number?', id } : { type: 'may I enter?', number: this.number, id };
  }

  private requestId(): string {
    return `${this.incarnation}.${this.requests}`;
  }

  /** Records a reply. Returns false if it is a duplicate, or answers an earlier request. */
  private acceptReply(from: Address, id: string): boolean {
    return id === this.requestId() && this.awaited.delete(from);
  }

  /** The wait conditions of step 2. A customer that is choosing may still take a number that comes first. */
  protected blocks(waiter: Waiter): boolean {
    return this.isChoosing || this.isAheadOf(waiter);
  }

  protected isAheadOf({ from, number }: Waiter): boolean {
    return this.number !== NONE && precedes({ from: this.self, time: this.number }, { from, time: number });
  }
}
