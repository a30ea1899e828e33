import { type AnyProcess, address, type NodeId, type Spec } from '../../kernel/index.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Member } from './oldest-member.ts';

export const about: About = {
  what: 'whoever has been there for the longest leads',
  paper: 'Birman and Joseph, "Exploiting Virtual Synchrony in Distributed Systems"',
  year: 1987,
  cost: 'no message to elect, n - 1 to tell that one is gone',
};

export const spec: Spec = {
  invariants: {
    whoReturnsDoesNotLead: (world) => {
      const members = world.all(Member);
      const usurper = members.find(([at, { hasReturned, line }]) => hasReturned && line[0] === at);
      const hasStayed = members.some(([, { hasReturned }]) => !hasReturned);
      return usurper === undefined || !hasStayed ? null : `${usurper[0]} leads, and has just returned`;
    },
  },
  eventually: {
    agreed: (world) => {
      const members = world.all(Member);
      const lines = new Set(members.map(([, { line }]) => line.join()));
      return (
        lines.size === 1 &&
        lines.has(
          members
            .map(([at]) => at)
            .sort((a, b) => rank(members, a, b))
            .join(),
        )
      );
    },
  },
};

/** Ranks by the age that each has for itself. */
function rank(members: readonly (readonly [string, Member])[], a: string, b: string): number {
  const since = (at: string): number => {
    const member = members.find(([name]) => name === at);
    return [...(member?.[1].since ?? [])].find(([name]) => name === at)?.[1] ?? 0;
  };
  return since(a) - since(b) || (a < b ? -1 : 1);
}

export type Make = (...given: ConstructorParameters<typeof Member>) => AnyProcess;

export function group(names: readonly NodeId[], make: Make = (...given) => new Member(...given)): Nodes {
  const all = names.map((name) => address(name));
  return Object.fromEntries(names.map((name, at) => [name, ({ life }) => make(all.toSpliced(at, 1), life > 1)]));
}

export const nodes: Nodes = group(['a', 'b', 'c']);

export const check: Checked = { timely: true, budgets: { crashes: 1 } };

export const larger: Larger = { nodes: group(['a', 'b', 'c', 'd', 'e']) };

export const faults: readonly string[] = ['crashes', 'clocks'];
