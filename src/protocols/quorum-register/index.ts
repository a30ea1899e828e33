import { type Address, type AnyProcess, address, type NodeId } from '../../kernel/index.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Client, Copy, type Message } from './quorum-register.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: 'a value that is read and written while more than half of its copies are up',
  paper: 'Attiya, Bar-Noy and Dolev, "Sharing Memory Robustly in Message-Passing Systems"',
  year: 1995,
  cost: '4n messages a read or a write',
};

export type Make = (copies: readonly Address[]) => AnyProcess;

export function register(copies: readonly NodeId[], clients: Readonly<Record<NodeId, Make>>): Nodes {
  const all = copies.map((name) => address(name));
  return {
    ...Object.fromEntries(copies.map((name) => [name, () => new Copy()])),
    ...Object.fromEntries(Object.entries(clients).map(([name, make]) => [name, () => make(all)])),
  };
}

const THREE = ['a', 'b', 'c'];

export const nodes: Nodes = register(THREE, {
  writer: (copies) => new Client(copies, 1, true),
  reader: (copies) => new Client(copies, 2, false),
});

/** A client heeds only the answers to its last question. */
function isObsolete({ type, round }: Message, receiver: AnyProcess): boolean {
  if (!(receiver instanceof Client)) return false;
  const isAwaited = receiver.phase === (type === 'value' ? 'asking' : 'telling');
  return round < receiver.round || (round === receiver.round && !isAwaited);
}

export const check: Checked = {
  obsolete: isObsolete,
  symmetric: [THREE],
  unordered: ['copies', 'answers'],
  budgets: { timers: 0 },
};

const busy =
  (writes: boolean): Make =>
  (copies) =>
    new Client(copies, 20, writes);

export const larger: Larger = {
  nodes: register(['a', 'b', 'c', 'd', 'e'], { ann: busy(true), bob: busy(true), cid: busy(false), dan: busy(false) }),
};
