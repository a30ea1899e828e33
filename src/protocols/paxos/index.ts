import { type Address, type AnyProcess, address, type NodeId } from '../../kernel/index.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Acceptor, type Message, Proposer } from './paxos.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: 'agreement on one value, for good, while more than half are up',
  paper: 'Lamport, "The Part-Time Parliament"',
  year: 1998,
  cost: '4n messages and 2 writes to disk, one after the other, with n acceptors and one proposer',
};

export type Make = (value: string, acceptors: readonly Address[], number: number, proposers: number) => AnyProcess;

export function parliament(
  acceptors: readonly NodeId[],
  proposers: readonly NodeId[],
  make: Make = (...given) => new Proposer(...given),
  acceptor: () => AnyProcess = () => new Acceptor(),
): Nodes {
  const all = acceptors.map((name) => address(name));
  return {
    ...Object.fromEntries(acceptors.map((name) => [name, acceptor])),
    ...Object.fromEntries(proposers.map((name, at) => [name, () => make(`of ${name}`, all, at + 1, proposers.length)])),
  };
}

const SMALL = ['a', 'b', 'c'];

export const nodes: Nodes = parliament(SMALL, ['x', 'y']);

/** Messages of a ballot that was overtaken change nothing any more. */
function isObsolete({ ballot }: Message, receiver: AnyProcess): boolean {
  if (receiver instanceof Acceptor) return ballot < receiver.promised;
  return receiver instanceof Proposer && ballot < receiver.ballot;
}

export const check: Checked = {
  symmetric: [SMALL],
  unordered: ['acceptors', 'promises', 'accepted'],
  obsolete: isObsolete,
  budgets: { timers: 0 },
};

export const larger: Larger = { nodes: parliament(['a', 'b', 'c', 'd', 'e'], ['x', 'y', 'z']) };
