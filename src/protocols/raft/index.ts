import type { Address, AnyProcess, Spec } from '../../kernel/index.ts';
import { type About, type Checked, type Larger, type Nodes, peers } from '../entry.ts';
import { isPrefix, type Message, Server } from './raft.ts';

export const about: About = {
  what: 'a log that all agree on, led by one whose log lacks nothing (see raft/old-log)',
  paper: 'Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm"',
  year: 2014,
  cost: '2(n - 1) messages an entry',
};

export const spec: Spec = {
  invariants: {
    oneLog: (world) => {
      const logs = world.all(Server).map(([, { committed }]) => committed);
      const differs = logs.some((one) => logs.some((other) => !isPrefix(one, other) && !isPrefix(other, one)));
      return differs ? `both are committed: ${logs.map((log) => `[${log}]`).join(' and ')}` : null;
    },
  },
  goals: { committed: (world) => world.all(Server).some(([, { committed }]) => committed.length > 0) },
};

const THREE = ['a', 'b', 'c'];

export function servers(make: (others: readonly Address[]) => AnyProcess): Nodes {
  return peers(THREE, make);
}

export const nodes: Nodes = servers((others) => new Server(others));

/** The server has left the term of the message, or no longer counts votes in it. */
function isObsolete(message: Message, receiver: AnyProcess): boolean {
  if (!(receiver instanceof Server)) return false;
  if (message.term !== receiver.term) return message.term < receiver.term;
  return message.type === 'vote' && receiver.role !== 'candidate';
}

export const check: Checked = {
  symmetric: [THREE],
  unordered: ['others'],
  obsolete: isObsolete,
  budgets: { timers: 4 },
};

export const larger: Larger = { nodes };

/** A server keeps its state in memory only. */
export const faults: readonly string[] = [
  'pauses',
  'drops',
  'duplicates',
  'reordering',
  'delays',
  'partitions',
  'disks',
  'clocks',
];
