import type { NodeId } from '../../kernel/address.ts';
import type { Spec } from '../../kernel/spec.ts';
import { type About, type Checked, type Larger, type Nodes, peers } from '../entry.ts';
import { Clock } from './lamport-clock.ts';

export const about: About = {
  what: 'logical clocks: an event has a higher timestamp than every event that happened before it',
  paper: 'Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System"',
  year: 1978,
  cost: 'one number per message',
  simplified: [
    "The paper's physical clocks are left out. Its total order and mutual exclusion are in lamport-mutex.",
    'The paper has no crashes. Here the clock is durable as of the last local or send event, and a crash forgets later receipts.',
  ],
};

export const spec: Spec = {
  invariants: {
    /** Condition C2: a message is received at a later time than it was sent. */
    causesComeFirst: (world) => {
      for (const [at, { receipts }] of world.all(Clock)) {
        const wrong = receipts.find(({ sent, received }) => received <= sent);
        if (wrong !== undefined) return `${at} receives at ${wrong.received} what was sent at ${wrong.sent}`;
      }
      return null;
    },
    /** Condition C1 across crashes: no clock is behind a timestamp that it has sent. */
    survivesRestart: (world) => {
      const clocks = new Map(world.all(Clock));
      for (const { receipts } of clocks.values()) {
        const wrong = receipts.find(({ from, sent }) => (clocks.get(from)?.time ?? sent) < sent);
        if (wrong !== undefined) return `the clock of ${wrong.from} is behind the timestamp ${wrong.sent} that it sent`;
      }
      return null;
    },
  },
  steps: {
    /** Condition C1: every event of a process advances its clock. */
    eventsAdvanceClock: (before, after) => {
      for (const [at, clock] of after.all(Clock)) {
        const old = before.process(at);
        if (!(old instanceof Clock)) continue;
        const hadEvent = clock.events < old.events || clock.receipts.length > old.receipts.length;
        if (hadEvent && clock.time <= old.time) return `the clock of ${at} went from ${old.time} to ${clock.time}`;
      }
      return null;
    },
  },
  goals: {
    jumps: (world) => world.all(Clock).some(([, { receipts }]) => receipts.some(({ sent }) => sent > 2)),
    receivesOldTimestamp: (world) =>
      world.all(Clock).some(([, { receipts }]) => receipts.some(({ sent, received }) => received > sent + 1)),
  },
};

function clocks(names: readonly NodeId[], events: number): Nodes {
  return peers(names, (others) => new Clock(others, events));
}

export const nodes: Nodes = clocks(['a', 'b'], 2);

export const check: Checked = { budgets: { crashes: 1 } };

export const larger: Larger = { nodes: clocks(['a', 'b', 'c', 'd'], 15) };
