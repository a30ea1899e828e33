import { address, type NodeId } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import type { Spec, World } from '../../kernel/spec.ts';
import { requireNames } from '../bounds.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { simulateRecovery } from '../recovery.ts';
import { Member, type Style } from './gossip.ts';

export type { Message } from './gossip.ts';
export { Member, ROUND_MS, type Style } from './gossip.ts';

export const about: About = {
  what: 'spreads updates to all nodes through exchanges with random partners',
  paper: 'Demers and others, "Epidemic Algorithms for Replicated Database Maintenance"',
  year: 1987,
  cost: 'about n log n messages, in log n rounds',
  simplified: [
    'Only anti-entropy is implemented, without rumour mongering, death certificates or spatial distributions.',
    'The database is a grow-only counter, to which each node contributes 1. An exchange sends all of it.',
    'Convergence has probability 1 but is not certain, so the simulator requires it and the checker shows that it is reachable.',
  ],
};

function allKnow(world: World): boolean {
  return world.all(Member).every(([, { sum, others }]) => sum === others.length + 1);
}

export const spec: Spec = {
  invariants: {
    nothingCountsTwice: (world) => {
      const wrong = world.all(Member).find(([, { sum, others }]) => sum > others.length + 1);
      return wrong === undefined ? null : `each node has counted 1, but the sum at ${wrong[0]} is ${wrong[1].sum}`;
    },
  },
  steps: {
    countsNeverDecrease: (before, after) => {
      for (const [at, member] of after.all(Member)) {
        const earlier = before.process(at);
        if (!(earlier instanceof Member) || earlier === member) continue;
        const lost = [...earlier.counts].find(([node, count]) => (member.counts.get(node) ?? 0) < count);
        if (lost !== undefined) return `${at} lowers the count of ${lost[0]}`;
      }
      return null;
    },
  },
  goals: { allKnow },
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

export const check: Checked = { timely: true, budgets: { duplicates: 1, crashes: 1 } };

export const larger: Larger = {
  nodes: members([...'abcdefghij'], 'both'),
  ...simulateRecovery({ ...spec, eventually: { converges: allKnow } }, 1_000),
};
