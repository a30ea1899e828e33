import { address, type NodeId } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import { requireCount, requireNames } from '../bounds.ts';
import { type About, ALL_BUT_CRASHES, type Checked, type Larger, type Nodes, peers } from '../entry.ts';
import { OrderedMember, SEQUENCER, Sequencer } from './sequencer-multicast.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: 'totally ordered multicast: a sequencer numbers the messages',
  paper: 'Chang and Maxemchuk, "Reliable Broadcast Protocols"',
  year: 1984,
  cost: 'n + 1 messages per multicast, and a periodic poll by each member',
  simplified: [
    'The token site is fixed. It recovers from its log, in place of token rotation and the reformation phase.',
    'Sources send to the sequencer alone, which forwards each message with its number. The paper broadcasts both.',
    'Members poll for lost messages, and the log is never truncated.',
    'A member that restarts delivers the whole sequence again from the beginning.',
  ],
};

/** Builds the named members and a node called `sequencer`. */
export function group(names: readonly NodeId[], make: (others: OrderedMember['others']) => AnyProcess): Nodes {
  requireCount('members', names.length, 1);
  requireNames('nodes', [SEQUENCER, ...names], 2);
  const members = names.map((name) => address(name));
  return { [SEQUENCER]: () => new Sequencer(members), ...peers(names, make) };
}

export const nodes: Nodes = group(['a', 'b'], (others) => new OrderedMember(others, 1));

export const check: Checked = { timely: true, budgets: { crashes: 1, drops: 1 }, quiescent: true };

export const larger: Larger = {
  nodes: group(['a', 'b', 'c', 'd'], (others) => new OrderedMember(others, 5)),
  scenario: { swarm: { longestMs: 100 }, durationMs: 200 },
};

export const faults: readonly string[] = ['crashes', 'disks', ...ALL_BUT_CRASHES];
