import { type AnyProcess, address, type NodeId } from '../../kernel/index.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { ReliableMember } from './reliable-multicast.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: 'messages to a group that all get or none, whoever crashes',
  paper: 'Hadzilacos and Toueg, "Fault-Tolerant Broadcasts and Related Problems"',
  year: 1993,
  cost: 'n(n - 1) messages a post',
};

export type Make = (...given: ConstructorParameters<typeof ReliableMember>) => AnyProcess;

/** Each writes so many posts. */
export function group(posts: Readonly<Record<NodeId, number>>, make: Make): Nodes {
  const all = Object.keys(posts).map((name) => address(name));
  return Object.fromEntries(
    Object.entries(posts).map(([name, count]) => [
      name,
      ({ life }) =>
        make(
          all.filter((other) => other !== name),
          count,
          life > 1,
        ),
    ]),
  );
}

const make: Make = (...given) => new ReliableMember(...given);

export const nodes: Nodes = group({ a: 1, b: 0, c: 0 }, make);

export const check: Checked = { budgets: { crashes: 1 } };

export const larger: Larger = { nodes: group({ a: 5, b: 5, c: 5, d: 5, e: 5 }, make) };

export const faults: readonly string[] = ['crashes', 'pauses', 'duplicates', 'reordering', 'delays', 'clocks'];
