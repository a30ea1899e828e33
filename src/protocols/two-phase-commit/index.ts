import { type AnyProcess, address, type NodeId } from '../../kernel/index.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Coordinator, Participant } from './two-phase-commit.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: 'a transaction happens on all nodes or on none',
  paper: 'Gray, "Notes on Data Base Operating Systems"',
  year: 1978,
  cost: '3n messages and n + 2 writes to disk, one after the other, a transaction',
};

export function participants(
  names: readonly NodeId[],
  transactions: number,
  make: () => AnyProcess = () => new Participant(address('coordinator')),
): Nodes {
  const all = names.map((name) => address(name));
  const coordinator = (): AnyProcess => new Coordinator(all, transactions);
  return { coordinator, ...Object.fromEntries(names.map((name) => [name, make])) };
}

export const nodes: Nodes = participants(['a', 'b'], 1);

/** Any message may come again, or never. */
export const check: Checked = { network: 'set', budgets: { crashes: 1 } };

export const larger: Larger = { nodes: participants(['a', 'b', 'c', 'd'], 20) };
