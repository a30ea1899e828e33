import type { NodeId } from '../../kernel/address.ts';
import { requireCount, requireNames } from '../bounds.ts';
import { type About, type Checked, type Larger, type Nodes, peers } from '../entry.ts';
import { Member } from './ricart-agrawala.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: 'mutual exclusion: a node enters when all others have replied to its request',
  paper: 'Ricart and Agrawala, "An Optimal Algorithm for Mutual Exclusion in Computer Networks"',
  year: 1981,
  cost: '2(n - 1) messages per critical section',
  simplified: [
    "As in the paper's main algorithm, messages may be reordered but not lost, and no node crashes.",
    "The paper's extensions for adding nodes, and for removing failed nodes after a timeout, are left out.",
    'Sequence numbers are unbounded.',
  ],
};

/** Creates nodes that each enter the critical section `turns` times. */
export function members(names: readonly NodeId[], turns: number): Nodes {
  requireNames('members', names, 2);
  requireCount('turns', turns, 0);
  return peers(names, (others) => new Member(turns, others));
}

export const nodes: Nodes = members(['a', 'b', 'c'], 1);

export const check: Checked = { quiescent: true };

export const larger: Larger = { nodes: members(['a', 'b', 'c', 'd', 'e'], 5) };

export const faults: readonly string[] = ['pauses', 'reordering', 'delays', 'disks', 'clocks'];
