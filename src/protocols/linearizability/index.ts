import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { GET, put, store } from './nodes.ts';

export { picture } from './picture.ts';
export { spec } from './spec.ts';

export const about: About = {
  what: 'a replicated store that behaves like a single copy, judged by what its clients see',
  paper: 'Herlihy and Wing, "Linearizability: A Correctness Condition for Concurrent Objects"',
  year: 1990,
  cost: '4 messages a write, and 2 or 4 a read',
  simplified: [
    'The paper defines the condition, and has no replication protocol. This one is only an example.',
    'There is no failover: a write waits until both servers are up. The primary sends its whole state.',
  ],
};

export const nodes: Nodes = store({ ann: [put('1')], bob: [GET], cid: [GET, GET] });

/** A timer starts each operation. */
export const check: Checked = {
  quiescent: true,
  budgets: { timers: 4, crashes: 1 },
  crashing: ['primary', 'follower'],
};

const TURNS = Array.from({ length: 8 }, (_, turn) => turn);

export const larger: Larger = {
  nodes: store({
    ann: TURNS.map((turn) => put(`a${turn}`)),
    bob: TURNS.map((turn) => (turn % 2 === 0 ? GET : put(`b${turn}`))),
    cid: TURNS.flatMap(() => [GET, GET]),
  }),
};
