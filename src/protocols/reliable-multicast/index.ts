import { address, type NodeId } from '../../kernel/address.ts';
import type { AnyProcess, NodeDefinition } from '../../kernel/process.ts';
import { requireCount } from '../bounds.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { isRestart, stopAt } from '../recovery.ts';
import { ReliableMember } from './reliable-multicast.ts';
import { CRASH_STOP_FAULTS, SENDER_CRASHES } from './scenario.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: 'all correct members deliver a message or none does, even if its sender crashes',
  paper: 'Hadzilacos and Toueg, "Fault-Tolerant Broadcasts and Related Problems"',
  year: 1993,
  cost: 'at most (n - 1)² messages per multicast',
  simplified: [
    'The group is fixed and fully connected, and links do not lose messages.',
    'Crashes are permanent: a member that restarts takes no further part.',
    'Agreement is not uniform: a member may deliver a message and crash before it has relayed it.',
    'Messages have no payload, and their identifiers are never garbage collected.',
  ],
};

export type Make = (...given: ConstructorParameters<typeof ReliableMember>) => AnyProcess;

/** Builds a group from the number of messages that each member multicasts. */
export function group(posts: Readonly<Record<NodeId, number>>, make: Make): Nodes {
  const all = Object.keys(posts).map((name) => address(name));
  requireCount('members', all.length, 1);
  const member = (name: NodeId, count: number): NodeDefinition => {
    requireCount(`messages that ${name} multicasts`, count, 0);
    const others = all.filter((other) => other !== name);
    return stopAt(
      isRestart,
      () => make(others, count, false),
      () => make(others, count, true),
    );
  };
  return Object.fromEntries(Object.entries(posts).map(([name, count]) => [name, member(name, count)]));
}

const make: Make = (...given) => new ReliableMember(...given);

export const nodes: Nodes = group({ a: 1, b: 1, c: 0 }, make);

export const check: Checked = { budgets: { crashes: 2 }, quiescent: { timers: ['send'] } };

export const larger: Larger = { nodes: group({ a: 4, b: 2, c: 2, d: 2, e: 2 }, make), scenario: SENDER_CRASHES };

export const faults: readonly string[] = CRASH_STOP_FAULTS;
