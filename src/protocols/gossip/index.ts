import { address, type NodeId } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import { requireNames } from '../bounds.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { simulateRecovery } from '../recovery.ts';
import { Member, type Style } from './gossip.ts';
import { simulatedSpec } from './spec.ts';

export type { Message } from './gossip.ts';
export { Member, ROUND_MS, type Style } from './gossip.ts';
export { spec } from './spec.ts';

export const about: About = {
  what: 'spreads updates to all nodes through exchanges with random partners',
  paper: 'Demers and others, "Epidemic Algorithms for Replicated Database Maintenance"',
  year: 1987,
  cost: 'about n log n messages, in log n rounds',
  simplified: [
    'Only anti-entropy is implemented, without rumour mongering, death certificates or spatial distributions.',
    'The database is a grow-only counter, to which each node contributes 1. An exchange sends all of it.',
    'Convergence has probability 1 but is not certain, so the checker requires it only of two members.',
  ],
};

export type Make = (...given: ConstructorParameters<typeof Member>) => AnyProcess;

/** Creates a group in which each node has counted 1. */
export function members(
  names: readonly NodeId[],
  style: Style,
  make: Make = (...given) => new Member(...given),
): Nodes {
  requireNames('members', names, 2);
  const all = names.map((name) => address(name));
  return Object.fromEntries(names.map((name, at) => [name, () => make(all.toSpliced(at, 1), style)]));
}

export const nodes: Nodes = members(['a', 'b', 'c'], 'push');

export const check: Checked = { timely: true, budgets: { duplicates: 1, crashes: 1 }, quiescent: true };

export const larger: Larger = {
  nodes: members([...'abcdefghij'], 'both'),
  ...simulateRecovery(simulatedSpec, 1_000),
};
