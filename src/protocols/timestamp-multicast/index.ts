import { address } from '../../kernel/address.ts';
import { type About, ALL_BUT_CRASHES, type Checked, type Larger, type Nodes, peers } from '../entry.ts';
import { TimedMember } from './timestamp-multicast.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: 'totally ordered multicast without a sequencer: the members agree on a timestamp for each message',
  paper: 'Birman and Joseph, "Reliable Communication in the Presence of Failures", after Skeen',
  year: 1987,
  cost: '3(n - 1) messages per multicast',
  simplified: [
    'A crashed member recovers from its log, and delivery waits for it. The paper removes it from the group, and lets another member finish its multicasts.',
    'Every message goes to the whole of one fixed group.',
    "Ties are broken by the message's sender, where the paper appends the proposer's id to each priority.",
    'Final timestamps are never garbage collected.',
  ],
};

/** `a` and `b` multicast concurrently, and `c` only receives. */
export const nodes: Nodes = {
  ...peers(['a', 'b', 'c'], (others) => new TimedMember(others, 1)),
  c: () => new TimedMember([address('a'), address('b')], 0),
};

export const check: Checked = { timely: true, budgets: { crashes: 1 }, quiescent: true };

export const larger: Larger = {
  nodes: peers(['a', 'b', 'c', 'd'], (others) => new TimedMember(others, 4)),
  scenario: { swarm: { longestMs: 100 }, durationMs: 200 },
};

export const faults: readonly string[] = ['crashes', 'disks', ...ALL_BUT_CRASHES];
