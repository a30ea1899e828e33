import type { NodeId } from '../../kernel/address.ts';
import { type About, type Checked, type Larger, type Nodes, peers } from '../entry.ts';
import { Clock } from './lamport-clock.ts';

export { picture } from './picture.ts';

export { spec } from './spec.ts';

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

function clocks(names: readonly NodeId[], events: number): Nodes {
  return peers(names, (others) => new Clock(others, events));
}

export const nodes: Nodes = clocks(['a', 'b'], 2);

export const check: Checked = { quiescent: true, budgets: { crashes: 1 } };

export const larger: Larger = { nodes: clocks(['a', 'b', 'c', 'd'], 15) };
