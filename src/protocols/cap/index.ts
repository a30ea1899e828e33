import { address } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import { type About, ALL_BUT_CRASHES, type Checked, type Larger, type Nodes } from '../entry.ts';
import { Client, Copy } from './cap.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: 'the choice between consistency and availability during a partition',
  paper:
    'Gilbert and Lynch, "Brewer\'s Conjecture and the Feasibility of Consistent, Available, Partition-Tolerant Web Services"',
  year: 2002,
  cost: '4 messages per write, and 2 per read',
  simplified: [
    'The paper proves an impossibility for all algorithms. This entry runs the execution of its proof against one algorithm for each choice.',
    'One client issues one operation at a time, so atomicity means that a read returns the last acknowledged write or a later one.',
    "The paper's partially synchronous model and its weaker consistency condition are left out.",
  ],
};

type Make = (other: Copy['other']) => AnyProcess;

function register(make: Make, writes: number): Nodes {
  const [first, second] = [address('first'), address('second')];
  return { first: () => make(second), second: () => make(first), client: () => new Client([first, second], writes) };
}

/** Builds the replicas `first` and `second`, and a `client` that writes once and then reads. */
export function pair(make: (other: Copy['other']) => AnyProcess): Nodes {
  return register(make, 1);
}

export const nodes: Nodes = pair((other) => new Copy(other));

export const check: Checked = { quiescent: true, timely: true, budgets: { partitions: 1, crashes: 1 } };

export const larger: Larger = {
  nodes: register((other) => new Copy(other), 20),
  scenario: { swarm: { longestMs: 500 }, durationMs: 2_000, healsWithinMs: 60_000 },
};

export const faults: readonly string[] = ['crashes', 'disks', ...ALL_BUT_CRASHES];
