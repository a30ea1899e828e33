import type { Spec } from '../../kernel/index.ts';
import { type About, ALL_BUT_CRASHES, type Checked, type Larger, type Nodes, peers } from '../entry.ts';
import { Clock, isBefore } from './vector-clock.ts';

export const about: About = {
  what: 'a time that tells what led to what, and what did not',
  paper: 'Mattern, "Virtual Time and Global States of Distributed Systems"',
  year: 1989,
  cost: 'n numbers a message',
};

export const spec: Spec = {
  invariants: {
    tellsWhatLedToWhat: (world) => {
      const events = world.all(Clock).flatMap(([, { happened }]) => happened);
      for (const a of events) {
        for (const b of events) {
          const led = b.past.has(a.name);
          if (isBefore(a.time, b.time) !== led)
            return `${a.name} ${led ? 'led' : 'did not lead'} to ${b.name}, and the clock says otherwise`;
        }
      }
      return null;
    },
  },
  goals: { heardOfBoth: (world) => world.all(Clock).some(([, { time }]) => time.size > 2) },
};

export const nodes: Nodes = peers(['a', 'b', 'c'], (others) => new Clock(others, 1));

export const check: Checked = {};

export const larger: Larger = { nodes: peers(['a', 'b', 'c', 'd'], (others) => new Clock(others, 5)) };

/** A node that forgot its clock in a crash would use the same counts again. */
export const faults: readonly string[] = ALL_BUT_CRASHES;
