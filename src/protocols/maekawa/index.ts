import { type AnyProcess, address, type NodeId } from '../../kernel/index.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Member } from './maekawa.ts';

export { spec } from '../contender.ts';

export const about: About = {
  what: 'mutual exclusion: a quorum of about √n votes',
  paper: 'Maekawa, "A √N Algorithm for Mutual Exclusion in Decentralized Systems"',
  year: 1985,
  cost: '3√n messages a turn, 5√n when many want to enter',
};

/** A member's quorum is those so many places after it in the list: any two share exactly one, as in the paper. */
const QUORUMS: ReadonlyMap<number, readonly number[]> = new Map([
  [3, [0, 1]],
  [7, [0, 1, 3]],
  [13, [0, 1, 3, 9]],
  [31, [0, 1, 3, 8, 12, 18]],
]);

export type Make = (...given: ConstructorParameters<typeof Member>) => AnyProcess;

export function members(
  names: readonly NodeId[],
  turns: number,
  make: Make = (...given) => new Member(...given),
): Nodes {
  const quorum = QUORUMS.get(names.length);
  if (quorum === undefined) throw new Error(`expected ${[...QUORUMS.keys()].join(', ')} members, got ${names.length}`);
  const all = names.map((name) => address(name));
  const behind = (at: number) => quorum.flatMap((far) => all[(at + far) % all.length] ?? []);
  return Object.fromEntries(names.map((name, at) => [name, () => make(turns, behind(at))]));
}

export const nodes: Nodes = members(['a', 'b', 'c'], 1);

export const check: Checked = { network: 'fifo' };

export const larger: Larger = { nodes: members([...'abcdefg'], 5) };

export const faults: readonly string[] = ['pauses', 'delays', 'clocks'];
