import { type Address, Process } from '../../kernel/index.ts';

/** Says how much each node has counted, as far as one node has heard. */
type Counts = ReadonlyMap<Address, number>;

export type Message =
  | { readonly type: 'push'; readonly counts: Counts }
  | { readonly type: 'pull'; readonly counts: Counts | null };

/** Whoever begins tells what it knows, asks for what the other knows, or both. */
export type Style = 'push' | 'pull' | 'both';

export const ROUND_MS = 100;

/**
 * "Epidemic Algorithms for Replicated Database Maintenance" (Demers and others, 1987): every round each node turns to another one
 * at random, and so all hear everything in about log n rounds. What is heard twice must not count twice: here, how often
 * each node was counted only grows, and the greater number counts.
 */
export class Member extends Process<Message, 'round'> {
  counts: Map<Address, number> = new Map();
  readonly others: readonly Address[];
  /** @internal */
  readonly style: Style;

  constructor(others: readonly Address[], style: Style) {
    super();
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
