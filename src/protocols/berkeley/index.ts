import { address } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import { requireCount } from '../bounds.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Clock, Leader } from './berkeley.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: 'clock synchronization: a leader averages the clocks that agree, and corrects all of them',
  paper: 'Gusella and Zatti, "The Accuracy of the Clock Synchronization Achieved by TEMPO in Berkeley UNIX 4.3BSD"',
  year: 1989,
  cost: '3(n - 1) messages per round',
  simplified: [
    'The leader is fixed. TEMPO elects a new master after a crash, whereas here rounds resume when the leader restarts.',
    'Clocks have constant offsets and do not drift.',
    'A correction steps the clock. TEMPO slews it, so that time never runs backwards.',
    'Each round measures a clock once, instead of taking the minimum delays of several exchanges.',
  ],
};

/** Creates one node per key of `aheadMs`, whose clock has that offset. The first node is the leader. */
export function machines(
  aheadMs: Readonly<Record<string, number>>,
  lead: (ahead: number, others: Leader['others']) => AnyProcess = (...given) => new Leader(...given),
): Nodes {
  const names = Object.keys(aheadMs);
  requireCount('clocks', names.length, 2);
  const others = names.slice(1).map((name) => address(name));
  return Object.fromEntries(
    Object.entries(aheadMs).map(([name, ms], index) => [name, () => (index === 0 ? lead(ms, others) : new Clock(ms))]),
  );
}

export const nodes: Nodes = machines({ a: 0, b: 100, c: 9_000 });

export const check: Checked = { quiescent: true, timely: true, budgets: { crashes: 1, drops: 1 } };

export const larger: Larger = { nodes: machines({ a: 0, b: 100, c: -70, d: 250, e: -7_000, f: 10, g: 45 }) };

/** Clock faults are left out, because `machines` sets the offsets that the specification knows. */
export const faults: readonly string[] = [
  'crashes',
  'pauses',
  'drops',
  'duplicates',
  'reordering',
  'delays',
  'partitions',
];
