import { address, type NodeId } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import type { Spec } from '../../kernel/spec.ts';
import { requireCount, requireNames } from '../bounds.ts';
import { spec as exclusion, precedes } from '../contender.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Member } from './maekawa.ts';
import { quorumOf } from './quorums.ts';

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

export const spec: Spec = {
  ...exclusion,
  invariants: {
    ...exclusion.invariants,
    /** A node counts only locks that are really held for it. With intersecting quorums, this implies `alone`. */
    locksAreHeld: (world) => {
      const nodes = new Map(world.all(Member));
      for (const [owner, { locks }] of nodes) {
        const lost = [...locks].find((member) => nodes.has(member) && nodes.get(member)?.lockedFor?.from !== owner);
        if (lost !== undefined) return `${owner} counts a lock on ${lost}, which is not locked for ${owner}`;
      }
      return null;
    },
    /** Only an earlier request may preempt a lock, so the earliest request cannot starve. */
    onlyEarlierRequestsPreempt: (world) => {
      for (const [at, { hasInquired, lockedFor, waiting }] of world.all(Member)) {
        if (!hasInquired || lockedFor === null || waiting.some((request) => precedes(request, lockedFor))) continue;
        return `${at} asks ${lockedFor.from} to relinquish, but no earlier request is waiting`;
      }
      return null;
    },
  },
  goals: {
    inquires: (world) => world.all(Member).some(([, { hasInquired }]) => hasInquired),
    waitsWithPartOfQuorum: (world) => world.all(Member).some(([, { isInside, locks }]) => !isInside && locks.size > 0),
  },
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

export const check: Checked = { network: 'fifo' };

export const larger: Larger = { nodes: members([...'abcdefg'], 5) };

export const faults: readonly string[] = ['pauses', 'delays', 'clocks'];
