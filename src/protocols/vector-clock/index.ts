import { type About, ALL_BUT_CRASHES, type Checked, type Larger, type Nodes, peers } from '../entry.ts';
import { Clock } from './vector-clock.ts';

export { picture } from './picture.ts';

export { spec } from './spec.ts';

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

export const nodes: Nodes = peers(['a', 'b', 'c'], (others) => new Clock(others, 1));

export const check: Checked = { quiescent: true, budgets: { duplicates: 1 } };

export const larger: Larger = { nodes: peers(['a', 'b', 'c', 'd'], (others) => new Clock(others, 3)) };

export const faults: readonly string[] = ALL_BUT_CRASHES;
