import type { Address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';
import { requireCount } from '../bounds.ts';

/** A grow-only counter: the highest known count of each node. */
type Counts = ReadonlyMap<Address, number>;

export type Message =
  { readonly type: 'push'; readonly counts: Counts } | { readonly type: 'pull'; readonly counts: Counts | null };

/** Whether the initiator of an exchange sends its state, requests its partner's state, or does both. */
export type Style = 'push' | 'pull' | 'both';

export const ROUND_MS = 100;

/**
 * Anti-entropy, from "Epidemic Algorithms for Replicated Database Maintenance" (Demers and others, 1987). In each round,
 * every node exchanges its state with a random partner, so an update reaches all nodes in about log n rounds. Merging is
 * idempotent, so duplicates are harmless, and later rounds repair lost messages and restarted nodes.
 */
export class Member extends Process<Message, 'round'> {
  counts: Map<Address, number> = new Map();
  readonly others: readonly Address[];
  /** @internal */
  readonly style: Style;

  constructor(others: readonly Address[], style: Style) {
    super();
    requireCount('members', others.length + 1, 2);
    this.others = others;
    this.style = style;
  }

  override onStart(): void {
    this.counts.set(this.self, 1);
    this.setTimer('round', ROUND_MS);
  }

  override onTimer(): void {
    const other = this.choose(this.others);
    const counts = new Map(this.counts);
    if (this.style === 'push') this.send(other, { type: 'push', counts });
    else this.send(other, { type: 'pull', counts: this.style === 'both' ? counts : null });
    this.setTimer('round', ROUND_MS);
  }

  override onMessage(from: Address, { type, counts }: Message): void {
    if (type === 'pull') this.send(from, { type: 'push', counts: new Map(this.counts) });
    for (const [node, count] of counts ?? []) this.counts.set(node, this.merge(this.counts.get(node) ?? 0, count));
  }

  get sum(): number {
    return [...this.counts.values()].reduce((sum, count) => sum + count, 0);
  }

  protected merge(known: number, heard: number): number {
    return Math.max(known, heard);
  }
}
