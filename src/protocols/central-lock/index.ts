import { address, type NodeId } from '../../kernel/address.ts';
import { requireCount, requireNames } from '../bounds.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Coordinator, Member } from './central-lock.ts';

export { Contender } from '../contender.ts';
export { spec } from './spec.ts';

export const about: About = {
  what: 'mutual exclusion: a coordinator grants the lock in FIFO order',
  paper: 'Coulouris, Dollimore, Kindberg and Blair, "Distributed Systems", 5th edition, section 15.2',
  year: 1988,
  cost: '3 messages per critical section',
  simplified: [
    'As in the book, channels are reliable, and only a member that neither holds nor awaits the lock may crash.',
    'The default check and simulation inject no crashes, because every member in them requests the lock.',
  ],
};

/** Creates a coordinator, and members that each enter the critical section `turns` times. */
export function members(names: readonly NodeId[], turns: number): Nodes {
  requireCount('members', names.length, 1);
  requireNames('nodes', ['coordinator', ...names], 2);
  requireCount('turns', turns, 0);
  const all = names.map((name) => [name, () => new Member(turns, address('coordinator'))]);
  return { coordinator: () => new Coordinator(), ...Object.fromEntries(all) };
}

export const nodes: Nodes = members(['a', 'b', 'c'], 1);

export const check: Checked = { quiescent: true };

export const larger: Larger = { nodes: members(['a', 'b', 'c', 'd'], 10) };

export const faults: readonly string[] = ['pauses', 'reordering', 'delays', 'clocks'];
