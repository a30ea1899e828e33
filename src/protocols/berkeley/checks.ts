import { checksOf, type Variants } from '../entry.ts';
import { checkRecovery } from '../recovery.ts';
import { Leader } from './berkeley.ts';
import * as entry from './index.ts';
import { noClockOvershoots, spec } from './spec.ts';

/** No time passes while the checker delivers a message. This leader hears each answer 20 ms after its question. */
class DistantLeader extends Leader {
  isReceiving = false;

  protected override now(): number {
    return super.now() + (this.isReceiving ? 10 : -10);
  }

  override onMessage(...given: Parameters<Leader['onMessage']>): void {
    this.isReceiving = true;
    super.onMessage(...given);
    this.isReceiving = false;
  }
}

export const variants: Variants = checksOf(entry, {
  /** The clocks agree again after every fault. */
  recovery: {
    nodes: entry.machines({ a: 0, b: 400 }),
    check: { timely: true, budgets: { crashes: 1, duplicates: 1 }, ...checkRecovery(spec.eventually ?? {}, 'a') },
  },
  'faulty-leader': { nodes: entry.machines({ a: -9_000, b: 0, c: 100 }), check: { timely: true } },
  /** Equal delays in both directions cancel out, so clocks that agree are left alone. */
  delays: {
    nodes: entry.machines({ a: 0, b: 0 }, (...given) => new DistantLeader(...given)),
    check: { timely: true, invariants: { noClockOvershoots } },
  },
  /** A correction that arrives twice counts once. */
  duplicates: {
    nodes: entry.machines({ a: 0, b: 0, c: 300 }),
    check: { timely: true, budgets: { duplicates: 1 }, invariants: { noClockOvershoots } },
  },
});
