/** The variant `ring-election/skipping`, which tolerates crashes if timeouts are accurate. */
import { address, type NodeId } from '../../kernel/address.ts';
import type { Goal, Spec, World } from '../../kernel/spec.ts';
import type { Checked, Larger, Nodes } from '../entry.ts';
import { checkRecovery, crashStop, simulateRecovery } from '../recovery.ts';
import { SkippingCandidate } from './skipping-candidate.ts';
import { timeoutsAreLongEnough } from './spec.ts';
import { requireValidRing } from './valid-ring.ts';

/** Creates a ring in the order of `names`. `number` returns the distinct number of the node at an index. */
export function candidates(names: readonly NodeId[], number: (index: number) => number): Nodes {
  const numbers = new Map(names.map((name, index) => [address(name), number(index)]));
  requireValidRing(names, number);
  return Object.fromEntries(names.map((name) => [name, ({ life }) => new SkippingCandidate(numbers, life > 1)]));
}

function isHigher({ numbers }: SkippingCandidate, a: string, b: string): boolean {
  return Number(numbers.get(address(a))) > Number(numbers.get(address(b)));
}

/** All live nodes follow the highest live node. */
function agreed(world: World): boolean {
  const live = world.all(SkippingCandidate);
  const highest = live.find(([at, node]) => !live.some(([other]) => isHigher(node, other, at)))?.[0];
  return live.every(([, { leader }]) => leader === highest);
}

const liveness: Readonly<Record<string, Goal>> = { agreed };

export const spec: Spec = {
  invariants: {
    timeoutsAreLongEnough,
    /** A node that has crashed may have been skipped, and takes over only after its restart. */
    theHighestWins: (world) => {
      const live = world.all(SkippingCandidate);
      for (const [at, node] of live) {
        const { leader } = node;
        if (leader === null) continue;
        const higher = live.find(([other, { hasRestarted }]) => !hasRestarted && isHigher(node, other, leader));
        if (higher !== undefined) return `${at} follows ${leader}, but ${higher[0]} is higher and has never crashed`;
      }
      return null;
    },
  },
  goals: {
    theHighestIsSkipped: (world) =>
      world
        .all(SkippingCandidate)
        .some(
          ([at, node]) => node.leader === at && [...node.numbers.keys()].some((other) => isHigher(node, other, at)),
        ),
  },
  eventually: liveness,
};

/** After its first crash, c stays silent, either forever or until it is restarted once more. */
export const nodes: Nodes = crashStop(
  candidates(['a', 'b', 'c'], (index) => index),
  ['c'],
  (life) => life === 2,
);

export const check: Checked = {
  timely: true,
  budgets: { crashes: 2 },
  crashing: ['c'],
  ...checkRecovery(liveness, 'a'),
  quiescent: { timers: ['ack timeout'] },
};

/** A crash of c, the highest node, is permanent. */
export const larger: Larger = {
  nodes: crashStop(
    candidates([...'abcde'], (index) => (2 * index) % 5),
    ['c'],
  ),
  ...simulateRecovery(spec, 1_500),
};

export const faults: readonly string[] = ['crashes', 'reordering', 'clocks'];
