import { address } from '../../kernel/address.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Client, type Semantics, Server } from './rpc-semantics.ts';

export { picture } from './picture.ts';
export { spec } from './spec.ts';

export const about: About = {
  what: 'remote calls over a lossy network, with maybe, at-least-once and at-most-once semantics',
  paper: 'Birrell and Nelson, "Implementing Remote Procedure Calls"',
  year: 1984,
  cost: '2 messages a call, and 2 more for each retry',
  simplified: [
    'There is one client, and its only procedure increments a counter. Each call has a counter of its own.',
    "The paper's server forgets its replies in a crash, and then rejects old calls. This server logs them.",
    'Stored replies are never discarded, and a restarted client repeats its calls with the same ids.',
  ],
};

const EACH: readonly Semantics[] = ['maybe', 'at least once', 'at most once'];

function calling(calls: readonly Semantics[]): Nodes {
  return { client: () => new Client(address('server'), calls), server: () => new Server() };
}

export const nodes: Nodes = calling(EACH);

export const check: Checked = { quiescent: true, budgets: { timers: 2, drops: 1, crashes: 1 }, crashing: ['server'] };

export const larger: Larger = { nodes: calling(Array.from({ length: 40 }, () => EACH).flat()) };
