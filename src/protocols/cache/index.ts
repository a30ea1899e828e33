import { type AnyProcess, address, type NodeId, type Spec } from '../../kernel/index.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Cache, Origin, type Update, Writer } from './cache.ts';

export type { Update } from './cache.ts';

export const about: About = {
  what: 'copies near their readers that are never stale',
  paper: 'Gray and Cheriton, "Leases: An Efficient Fault-Tolerant Mechanism for Distributed File Cache Consistency"',
  year: 1989,
  cost: '2 messages a copy for each lease, and 2 for each write',
};

export const spec: Spec = {
  steps: {
    /** A reader gets nothing older than what a writer was told is written. */
    neverStale: (before, after) => {
      const written = before.all(Origin)[0]?.[1].written ?? 0;
      const earlier = new Map(before.all(Cache));
      for (const [at, { answers }] of after.all(Cache)) {
        const answer = answers.at(-1) ?? 0;
        const isNew = answers.length > (earlier.get(at)?.answers.length ?? 0);
        if (isNew && answer < written) return `version ${written} is written, and ${at} answers with ${answer}`;
      }
      return null;
    },
  },
  goals: { aCopyIsNew: (world) => world.all(Cache).some(([, { copy }]) => copy !== null && copy > 0) },
};

const ORIGIN = address('origin');

export interface System {
  readonly update: Update['type'];
  readonly writes: number;
  readonly leaseMs: number;
}

export function system(
  caches: readonly NodeId[],
  { update, writes, leaseMs }: System,
  make: (...given: ConstructorParameters<typeof Origin>) => AnyProcess = (...given) => new Origin(...given),
): Nodes {
  return {
    origin: () => make(update, leaseMs),
    writer: () => new Writer(ORIGIN, writes),
    ...Object.fromEntries(caches.map((name) => [name, () => new Cache(ORIGIN)])),
  };
}

/** Only clocks can tell how long a lease is, and the simulator has them. */
export const SMALL: System = { update: 'notice', writes: 1, leaseMs: Number.POSITIVE_INFINITY };

export const nodes: Nodes = system(['a', 'b'], SMALL);

export const check: Checked = { budgets: { timers: 4 } };

export const larger: Larger = { nodes: system(['a', 'b', 'c'], { update: 'data', writes: 100, leaseMs: 1_000 }) };

export const faults: readonly string[] = ['pauses', 'drops', 'delays', 'partitions'];
