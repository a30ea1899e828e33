import { address, type NodeId } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import { requireCount, requireNames } from '../bounds.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Member } from './maekawa.ts';
import { quorumOf } from './quorums.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: 'mutual exclusion: a node locks a quorum of about √n nodes',
  paper: 'Maekawa, "A √N Algorithm for Mutual Exclusion in Decentralized Systems"',
  year: 1985,
  cost: '3√n messages per critical section, up to 5√n under contention',
  simplified: [
    'There is no FAILED message: a node that has not entered yet always relinquishes a lock on INQUIRE.',
    'Quorums form a projective plane for 3, 7, 13, 21 or 31 nodes. Other sizes use a grid, with quorums of about 2√n.',
    'Channels are reliable and FIFO, and no node crashes. No node takes over the role of a failed one.',
  ],
};

export type Make = (...given: ConstructorParameters<typeof Member>) => AnyProcess;

/** Creates nodes that each enter the critical section `turns` times. */
export function members(
  names: readonly NodeId[],
  turns: number,
  make: Make = (...given) => new Member(...given),
): Nodes {
  requireNames('members', names, 1);
  requireCount('turns', turns, 0);
  const all = names.map((name) => address(name));
  return Object.fromEntries(names.map((name, index) => [name, () => make(turns, quorumOf(all, index))]));
}

export const nodes: Nodes = members(['a', 'b', 'c'], 1);

export const check: Checked = { network: 'fifo', quiescent: true };

export const larger: Larger = { nodes: members([...'abcdefg'], 5) };

export const faults: readonly string[] = ['pauses', 'delays', 'clocks'];
