import { type Address, address } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import { type About, ALL_BUT_CRASHES, type Checked, type Larger, type Nodes } from '../entry.ts';
import { simulateRecovery } from '../recovery.ts';
import { DRIFT_MAX, Grantor, Holder, type Message } from './lease.ts';
import { timedSpec } from './spec.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: 'a lock that expires, on clocks with bounded drift',
  paper: 'Gray and Cheriton, "Leases: An Efficient Fault-Tolerant Mechanism for Distributed File Cache Consistency"',
  year: 1989,
  cost: '2 messages per lease',
  simplified: [
    'There is one exclusive lease. It protects no cache, and is neither extended nor released early.',
    "For the checker, all processes share one node and one clock, scaled by the worst drift. An input stands for the grantor's crash.",
  ],
};

export type Make = (grantor: Address, speed: number) => AnyProcess;

/** Loses its state on the input `crash`. A real crash would also stop the holders, which are on the same node. */
class CrashingGrantor extends Grantor {
  override onMessage(from: Address, message: Message | { readonly type: 'crash' }): void {
    if (message.type !== 'crash') return super.onMessage(from, message);
    this.holder = null;
    this.cancelTimer('expired');
    this.recover();
  }
}

/** Puts all processes on one node, so that their times can be compared. The grantor runs fast, and the holders slow. */
export function office(holder: Make): Nodes {
  const grantor = address('office', 'grantor');
  const processes = (): ReadonlyMap<string, AnyProcess> =>
    new Map([
      ['grantor', new CrashingGrantor(1 + DRIFT_MAX)],
      ['ann', holder(grantor, 1 - DRIFT_MAX)],
      ['bob', holder(grantor, 1 - DRIFT_MAX)],
    ]);
  return { office: processes };
}

export const nodes: Nodes = office((...given) => new Holder(...given));

export const check: Checked = {
  quiescent: true,
  clocks: 'byTimers',
  budgets: { timers: 3 },
  inputs: [{ to: address('office', 'grantor'), message: { type: 'crash' } }],
};

/** Puts each process on its own node, whose clock drifts in the simulator. */
export function town(holder: Make): Larger {
  const make = (): AnyProcess => holder(address('grantor'), 1);
  return {
    nodes: { grantor: ({ life }) => new Grantor(1, life > 1), ann: make, bob: make, cid: make },
    ...simulateRecovery(timedSpec, 20_000, { swarm: {} }),
  };
}

export const larger: Larger = town((...given) => new Holder(...given));

export const driftPpm: number = 2e6 * DRIFT_MAX;

export const faults: readonly string[] = ['crashes', ...ALL_BUT_CRASHES];
