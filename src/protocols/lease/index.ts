import { type Address, type AnyProcess, address, nodeOf, type Spec, type World } from '../../kernel/index.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { DRIFT_MAX, Grantor, Holder } from './lease.ts';

export const about: About = {
  what: 'a lock that ends by itself, on clocks that run about as fast',
  paper: 'Gray and Cheriton, "Leases: An Efficient Fault-Tolerant Mechanism for Distributed File Cache Consistency"',
  year: 1989,
  cost: '2 messages a lease',
};

export const spec: Spec = {
  invariants: {
    oneHolder: (world) => {
      const [grantor] = world.all(Grantor);
      if (grantor === undefined || grantor[1].holder === null) return null;
      const { holder, grantedMs } = grantor[1];
      const other = world.all(Holder).find(([at, { untilMs }]) => at !== holder && untilMs > grantedMs);
      return other === undefined ? null : `${holder} gets the lease, and ${other[0]} still counts on it`;
    },
  },
  goals: { twoHaveHeldIt: (world) => world.all(Holder).filter(([, { untilMs }]) => untilMs > 0).length > 1 },
};

export type Make = (grantor: Address, speed: number) => AnyProcess;

/** All are shown one time, as processes of one node are; their own clocks are as wrong as they may be. */
export function office(holder: Make): Nodes {
  const grantor = address('office', 'grantor');
  const processes = (): ReadonlyMap<string, AnyProcess> =>
    new Map([
      ['grantor', new Grantor(1 + DRIFT_MAX)],
      ['ann', holder(grantor, 1 - DRIFT_MAX)],
      ['bob', holder(grantor, 1 - DRIFT_MAX)],
    ]);
  return { office: processes };
}

export const nodes: Nodes = office((...given) => new Holder(...given));

export const check: Checked = { clocks: 'byTimers', budgets: { timers: 3 } };

/** Here each node has a clock of its own, and the simulator has them drift. */
export function town(holder: Make): Larger {
  const make = (): AnyProcess => holder(address('grantor'), 1);
  const oneHolder = (world: World & { clockMs(node: string): number }): string | null => {
    const holding = world.all(Holder).filter(([at, { untilMs }]) => world.clockMs(nodeOf(at)) < untilMs);
    return holding.length > 1 ? `${holding.map(([at]) => at).join(' and ')} hold the lease` : null;
  };
  return {
    nodes: { grantor: () => new Grantor(1), ann: make, bob: make, cid: make },
    spec: { ...spec, invariants: { oneHolder } },
  };
}

export const larger: Larger = town((...given) => new Holder(...given));

export const driftPpm: number = 2e6 * DRIFT_MAX;

/** A grantor that crashes forgets whom it has given the lease. */
export const faults: readonly string[] = ['drops', 'duplicates', 'reordering', 'delays', 'partitions', 'clocks'];
