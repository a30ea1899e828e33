import type { Spec, World } from '../../kernel/spec.ts';
import { type About, ALL_BUT_CRASHES, type Checked, type Larger, type Nodes, peers } from '../entry.ts';
import { Clock, type Happened, isBefore } from './vector-clock.ts';

export const about: About = {
  what: 'vector clocks: timestamps show whether two events are causally related or concurrent',
  paper: 'Mattern, "Virtual Time and Global States of Distributed Systems"',
  year: 1989,
  cost: 'n numbers per message',
  simplified: [
    'As in the paper, no process crashes.',
    "Every event sends or receives a message. The paper's snapshot algorithm is left out.",
    'Messages also carry their causal history, against which the specification checks the vectors.',
  ],
};

const eventsIn = (world: World): readonly Happened[] => world.all(Clock).flatMap(([, { happened }]) => happened);

export const spec: Spec = {
  invariants: {
    /** The order of the vectors is exactly the happened-before relation. */
    tellsWhatLedToWhat: (world) => {
      const events = eventsIn(world);
      for (const a of events) {
        for (const b of events) {
          const isCause = b.past.has(a.name);
          if (isBefore(a.time, b.time) === isCause) continue;
          return `${a.name} ${isCause ? 'happened' : 'did not happen'} before ${b.name}, but the vectors say otherwise`;
        }
      }
      return null;
    },
    /** No process knows of more events of another process than that process has had. */
    ownComponentIsHighest: (world) => {
      const clocks = world.all(Clock);
      for (const [owner, { time }] of clocks) {
        const ahead = clocks.find(([, other]) => (other.time.get(owner) ?? 0) > (time.get(owner) ?? 0));
        if (ahead !== undefined) return `${ahead[0]} knows of more events of ${owner} than ${owner} does`;
      }
      return null;
    },
  },
  goals: {
    heardOfBoth: (world) => world.all(Clock).some(([, { time }]) => time.size > 2),
    eventsAreConcurrent: (world) => {
      const events = eventsIn(world);
      return events.some((a) => events.some((b) => !isBefore(a.time, b.time) && !isBefore(b.time, a.time)));
    },
  },
};

export const nodes: Nodes = peers(['a', 'b', 'c'], (others) => new Clock(others, 1));

export const check: Checked = { budgets: { duplicates: 1 } };

export const larger: Larger = { nodes: peers(['a', 'b', 'c', 'd'], (others) => new Clock(others, 3)) };

export const faults: readonly string[] = ALL_BUT_CRASHES;
