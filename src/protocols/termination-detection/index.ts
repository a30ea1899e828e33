import { type AnyProcess, address, type NodeId, type Spec } from '../../kernel/index.ts';
import { type About, type Checked, type Larger, type Nodes, ring } from '../entry.ts';
import { Machine } from './termination-detection.ts';

export const about: About = {
  what: 'all learn that nobody works any more, and nobody will',
  paper: 'Dijkstra, "Shmuel Safra\'s Version of Termination Detection" (EWD 998)',
  year: 1987,
  cost: 'n messages a round of the token',
};

export const spec: Spec = {
  invariants: {
    nobodyWorks: (world) => {
      const active = world.all(Machine).find(([, { isActive }]) => isActive);
      const isDetected = world.all(Machine).some(([, { hasTerminated }]) => hasTerminated);
      return isDetected && active !== undefined ? `${active[0]} is still at work` : null;
    },
  },
  eventually: { isDetected: (world) => world.all(Machine).some(([, { hasTerminated }]) => hasTerminated) },
};

export type Make = (...given: ConstructorParameters<typeof Machine>) => AnyProcess;

/** The last begins, and work wanders along the helpers. */
export function machines(
  helpers: Readonly<Record<NodeId, NodeId | null>>,
  make: Make = (...given) => new Machine(...given),
): Nodes {
  const names = Object.keys(helpers);
  return ring(names, (next, at) => {
    const helper = helpers[names[at] ?? ''] ?? null;
    return make(next, {
      isFirst: at === 0,
      helper: helper === null ? null : address(helper),
      begins: at === names.length - 1,
    });
  });
}

export const FOUR: Readonly<Record<NodeId, NodeId | null>> = { a: null, b: 'c', c: null, d: 'b' };

export const nodes: Nodes = machines(FOUR);

export const check: Checked = {};

export const larger: Larger = { nodes: machines({ a: null, b: 'e', c: 'a', d: 'f', e: 'c', f: 'b', g: 'd' }) };

/** A message that is lost is work that never ends. */
export const faults: readonly string[] = ['pauses', 'reordering', 'delays', 'disks', 'clocks'];
