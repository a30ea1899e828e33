import type { Address } from '../../kernel/index.ts';
import { Contender } from '../contender.ts';

interface Message {
  readonly type: 'request' | 'acknowledge' | 'release';
  readonly time: number;
}

/**
 * "Time, Clocks, and the Ordering of Events in a Distributed System" (Lamport, 1978): everybody keeps the same line, in the
 * order of the requests' times. The first enters when it has heard of all others at a later time than that of its request:
 * on a network that keeps the order of messages, no earlier request can come then.
 */
export class Member extends Contender<Message> {
  /** @internal */
  clock = 0;
  /** @internal */
  line: Map<Address, number> = new Map();
  /** Holds the latest time that each of the others has told. @internal */
  heard: Map<Address, number>;

  constructor(turns: number, others: readonly Address[]) {
    super(turns);
    this.heard = new Map(others.map((other) => [other, 0]));
  }

  override onMessage(from: Address, { type, time }: Message): void {
    this.clock = Math.max(this.clock, time) + 1;
    this.heard.set(from, time);
    if (type === 'request') {
      this.line.set(from, time);
      this.send(from, { type: 'acknowledge', time: this.clock });
    }
    if (type === 'release') this.line.delete(from);
    if (!this.isInside && this.isNext()) this.enter();
  }

  protected ask(): void {
    this.sendToAll('request');
    this.line.set(this.self, this.clock);
  }

  protected leave(): void {
    this.line.delete(this.self);
    this.sendToAll('release');
  }

  private sendToAll(type: Message['type']): void {
    this.clock += 1;
    for (const other of this.heard.keys()) this.send(other, { type, time: this.clock });
  }

  private isNext(): boolean {
    const own = this.line.get(this.self);
    if (own === undefined) return false;
    const isFirst = [...this.line].every(([at, time]) => own < time || (own === time && this.self <= at));
    return isFirst && [...this.heard.values()].every((time) => time > own);
  }
}
