/**
 * Lamport's mutual exclusion algorithm, from "Time, Clocks, and the Ordering of Events in a Distributed System" (1978).
 * Every process keeps a copy of the request queue, ordered by logical timestamp. The paper's rules:
 *   1. To request the resource, send a timestamped `request` to all others, and queue it locally.
 *   2. On `request`, queue it and send a timestamped `acknowledge`.
 *   3. To release the resource, dequeue the own request and send `release` to all others.
 *   4. On `release`, dequeue the sender's request.
 *   5. Enter when the own request is first in the queue, and every other process has sent a later timestamp.
 * Channels must be FIFO: only then does rule 5 imply that no earlier request is in flight. Any crash halts the system.
 */
import type { Address } from '../../kernel/address.ts';
import { Contender, precedes } from '../contender.ts';

interface Message {
  readonly type: 'request' | 'acknowledge' | 'release';
  readonly time: number;
}

export class Member extends Contender<Message> {
  /** @internal */
  clock = 0;
  /** Timestamp of each process's pending request. @internal */
  queue: Map<Address, number> = new Map();
  /** Latest timestamp received from each other process. @internal */
  lastReceived: Map<Address, number>;

  constructor(turns: number, others: readonly Address[]) {
    super(turns);
    this.lastReceived = new Map(others.map((other) => [other, 0]));
  }

  override onMessage(from: Address, { type, time }: Message): void {
    this.clock = Math.max(this.clock, time) + 1;
    this.lastReceived.set(from, time);
    if (type === 'request') {
      this.queue.set(from, time);
      this.send(from, { type: 'acknowledge', time: this.clock });
    }
    if (type === 'release') this.queue.delete(from);
    if (!this.isInside && this.isGranted()) this.enter();
  }

  protected ask(): void {
    this.broadcast('request');
    this.queue.set(this.self, this.clock);
  }

  protected leave(): void {
    this.queue.delete(this.self);
    this.broadcast('release');
  }

  private broadcast(type: Message['type']): void {
    this.clock += 1;
    for (const other of this.lastReceived.keys()) this.send(other, { type, time: this.clock });
  }

  /** Rule 5. */
  private isGranted(): boolean {
    const own = this.queue.get(this.self);
    return (
      own !== undefined &&
      ![...this.queue].some(([from, time]) => precedes({ from, time }, { from: this.self, time: own })) &&
      [...this.lastReceived.values()].every((time) => time > own)
    );
  }
}
