import type { Spec } from '../../kernel/spec.ts';
import { Clock } from './lamport-clock.ts';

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
  eventually: {
    allEventsHappen: (world) => {
      const finished = world.all(Clock).filter(([, { events }]) => events === 0);
      return finished.some(([, { others }]) => finished.length > others.length);
    },
  },
};
