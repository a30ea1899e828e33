import type { Spec } from '../../kernel/spec.ts';
import { Clock, type Hybrid } from './hybrid-clock.ts';

const isLater = (a: Hybrid, b: Hybrid): boolean => (a.ms - b.ms || a.count - b.count) > 0;
const format = ({ ms, count }: Hybrid): string => `(${ms}, ${count})`;

export const spec: Spec = {
  invariants: {
    /** Theorem 1, for messages. */
    causesComeFirst: (world) => {
      for (const [at, { receipts }] of world.all(Clock)) {
        const wrong = receipts.find(({ sent, received }) => !isLater(received, sent));
        if (wrong !== undefined)
          return `${at} receives at ${format(wrong.received)} what was sent at ${format(wrong.sent)}`;
      }
      return null;
    },
    /** Theorem 1 across crashes: no clock is behind a timestamp that it has sent. */
    survivesRestart: (world) => {
      const clocks = new Map(world.all(Clock));
      for (const { receipts } of clocks.values()) {
        const wrong = receipts.find(({ from, sent }) => isLater(sent, clocks.get(from)?.time ?? sent));
        if (wrong !== undefined) return `${wrong.from} is behind the timestamp ${format(wrong.sent)} that it sent`;
      }
      return null;
    },
    /** Theorem 2. */
    neverBehindPhysicalClock: (world) => {
      const behind = world.all(Clock).find(([, { time, physicalMs }]) => time.ms < physicalMs);
      return behind === undefined ? null : `${behind[0]} is behind its physical clock`;
    },
    /** Theorem 3: some physical clock has reached l, so l is within the clock skew of physical time. */
    neverAheadOfFastestClock: (world) => {
      const clocks = world.all(Clock);
      const fastestMs = Math.max(...clocks.map(([, { physicalMs }]) => physicalMs));
      const ahead = clocks.find(([, { time, others }]) => clocks.length > others.length && time.ms > fastestMs);
      return ahead === undefined ? null : `${ahead[0]} is at ${ahead[1].time.ms}, but no clock is past ${fastestMs}`;
    },
  },
  steps: {
    /** The counter stays small because it starts again whenever the physical clock advances l. */
    counterIsReset: (before, after) => {
      for (const [at, { time, receipts }] of after.all(Clock)) {
        const old = before.process(at);
        if (!(old instanceof Clock) || time.count === 0) continue;
        const heardMs = receipts.at(-1)?.sent.ms ?? 0;
        if (time.ms > Math.max(old.time.ms, heardMs)) return `${at} went from ${format(old.time)} to ${format(time)}`;
      }
      return null;
    },
    /** Theorem 1, for the events of one node. */
    eventsAdvanceClock: (before, after) => {
      for (const [at, clock] of after.all(Clock)) {
        const old = before.process(at);
        if (!(old instanceof Clock)) continue;
        const hadEvent = clock.events < old.events || clock.receipts.length > old.receipts.length;
        if (hadEvent && !isLater(clock.time, old.time))
          return `${at} went from ${format(old.time)} to ${format(clock.time)}`;
      }
      return null;
    },
  },
  goals: {
    counts: (world) => world.all(Clock).some(([, { time }]) => time.count > 0),
    runsAheadOfPhysicalClock: (world) => world.all(Clock).some(([, { time, physicalMs }]) => time.ms > physicalMs),
  },
  eventually: {
    allEventsHappen: (world) => {
      const finished = world.all(Clock).filter(([, { events }]) => events === 0);
      return finished.some(([, { others }]) => finished.length > others.length);
    },
  },
};
