import type { Address } from '../../kernel/address.ts';
import type { Message } from './messages.ts';
import { Replicated } from './replicated.ts';

export const BLOCK = 100;
/** Stands for the revision clock, which no revision can overtake. */
export const CLOCK_REVISION = 1_000_000;

/**
 * Is the timestamp oracle of Percolator (Peng and Dabek, 2010), with failover: rule 5. Safety rests on one fact: a
 * number is above every number that was handed out before it was asked for.
 */
export class Sequencer extends Replicated<{ readonly limit: number }> {
  /** This is chosen in the log, and no number above it was handed out. */
  limit = 0;
  /** Each leader has in its memory the last number that it gave, and the last limit that it knows. */
  blocks: Map<number, { last: number; limit: number }> = new Map();

  override onRecord(record: { readonly limit: number } | { readonly promised: number }): void {
    Object.assign(this, record);
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'number?') this.handOut(from, message.id);
    if (message.type === 'elect') this.elect();
    if (message.type === 'disaster') this.onDisaster();
  }

  /** The old leaders are gone, and the surviving replica has missed every limit that they logged. */
  private onDisaster(): void {
    this.leaders = [];
    this.blocks.clear();
    this.reserve(this.limitAfterDisaster(0));
    this.elect();
  }

  /** Rule 22: the surviving replica's limit says nothing about the revisions that were assigned. */
  protected limitAfterDisaster(survivingLimit: number): number {
    return Math.max(survivingLimit, CLOCK_REVISION);
  }

  private handOut(to: Address, id: string): void {
    const serving = this.leaders.filter((ballot) => this.hasWaited(ballot) && this.hasLease(ballot));
    if (serving.length === 0) return;
    const ballot = this.choose(serving);
    const block = this.blocks.get(ballot) ?? { last: this.start(), limit: this.limit };
    if (block.last === block.limit) {
      if (!this.isInOffice(ballot)) return;
      block.limit += BLOCK;
      this.reserve(block.limit);
    }
    block.last += 1;
    this.blocks.set(ballot, block);
    this.send(to, { type: 'number', id, number: block.last });
  }

  /** A new leader cannot know how much of the last block was used. */
  protected start(): number {
    return this.limit;
  }

  protected reserve(limit: number): void {
    this.limit = limit;
    this.persist({ limit });
  }
}
