import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { group, type Make } from '../reliable-multicast/index.ts';
import { CRASH_STOP_FAULTS, SENDER_CRASHES } from '../reliable-multicast/scenario.ts';
import { FifoMember } from './fifo-multicast.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: "reliable multicast that delivers each sender's messages in the order sent",
  paper: 'Hadzilacos and Toueg, "Fault-Tolerant Broadcasts and Related Problems"',
  year: 1993,
  cost: 'at most (n - 1)² messages per multicast',
  simplified: [
    'The group is fixed and fully connected, and links do not lose messages.',
    'Crashes are permanent: a member that restarts takes no further part.',
    'Messages have no payload, and their identifiers are never garbage collected.',
  ],
};

const make: Make = (...given) => new FifoMember(...given);

export const nodes: Nodes = group({ a: 2, b: 0, c: 0 }, make);

export const check: Checked = { budgets: { crashes: 1 }, quiescent: { timers: ['send'] } };

export const larger: Larger = { nodes: group({ a: 5, b: 4, c: 4, d: 4 }, make), scenario: SENDER_CRASHES };

export const faults: readonly string[] = CRASH_STOP_FAULTS;
