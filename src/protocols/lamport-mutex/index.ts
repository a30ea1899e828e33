import type { NodeId } from '../../kernel/address.ts';
import { requireCount, requireNames } from '../bounds.ts';
import { type About, type Checked, type Larger, type Nodes, peers } from '../entry.ts';
import { Member } from './lamport-mutex.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: 'mutual exclusion: every process keeps a request queue ordered by logical clocks',
  paper: 'Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System"',
  year: 1978,
  cost: '3(n - 1) messages per critical section',
  simplified: [
    'As in the paper, channels are reliable and FIFO, and no process crashes.',
    'No process holds the resource initially.',
    'Every request is acknowledged, even if a later message has already been sent.',
  ],
};

/** Creates processes that each enter the critical section `turns` times. */
export function members(names: readonly NodeId[], turns: number): Nodes {
  requireNames('members', names, 2);
  requireCount('turns', turns, 0);
  return peers(names, (others) => new Member(turns, others));
}

export const nodes: Nodes = members(['a', 'b', 'c'], 1);

export const check: Checked = { quiescent: true, network: 'fifo' };

export const larger: Larger = { nodes: members(['a', 'b', 'c', 'd', 'e'], 5) };

export const faults: readonly string[] = ['pauses', 'delays', 'clocks'];
