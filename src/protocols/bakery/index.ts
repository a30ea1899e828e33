import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { customers } from './customers.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: 'mutual exclusion: each customer takes a number, and the lowest number is served first',
  paper: 'Lamport, "A New Solution of Dijkstra\'s Concurrent Programming Problem"',
  year: 1974,
  cost: '4(n - 1) messages per critical section',
  simplified: [
    'Reads of shared memory are messages on reliable channels, and a delayed reply replaces each busy wait.',
    'Reads are atomic. The paper also allows a read that overlaps a write to return any value.',
    "The paper assumes that a failed customer's memory eventually reads as zero. Here that takes a restart.",
  ],
};

export const nodes: Nodes = customers(['a', 'b'], 2);

export const check: Checked = { quiescent: true, budgets: { crashes: 1 } };

export const larger: Larger = { nodes: customers(['a', 'b', 'c', 'd', 'e'], 3) };

export const faults: readonly string[] = ['crashes', 'pauses', 'reordering', 'delays', 'disks', 'clocks'];
