import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { group, type Make } from '../reliable-multicast/index.ts';
import { CRASH_STOP_FAULTS, SENDER_CRASHES } from '../reliable-multicast/scenario.ts';
import { CausalMember } from './causal-multicast.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: 'reliable multicast that delivers a message only after all that causally precede it',
  paper: 'Birman, Schiper and Stephenson, "Lightweight Causal and Atomic Group Multicast"',
  year: 1991,
  cost: 'at most (n - 1)² messages per multicast, each with a vector of n counters',
  simplified: [
    'Members relay every message at once. The paper forwards only unstable messages, when a view change flushes them.',
    'There is one fixed group, with no views, no ABCAST and no compression of vector times.',
    'Links do not lose messages. Crashes are permanent: a member that restarts takes no further part.',
  ],
};

const make: Make = (...given) => new CausalMember(...given);

export const nodes: Nodes = group({ a: 1, b: 1, c: 0 }, make);

export const check: Checked = { budgets: { crashes: 1 }, quiescent: { timers: ['send'] } };

export const larger: Larger = { nodes: group({ a: 4, b: 3, c: 3, d: 3 }, make), scenario: SENDER_CRASHES };

export const faults: readonly string[] = CRASH_STOP_FAULTS;
