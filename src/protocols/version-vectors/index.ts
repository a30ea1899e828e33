import { type AnyProcess, address, type NodeId, type Spec } from '../../kernel/index.ts';
import { type About, type Checked, type Larger, type Nodes, peers } from '../entry.ts';
import { Client, Replica } from './version-vectors.ts';

export const about: About = {
  what: 'copies that are written at any time, and no write is lost unseen',
  paper: 'Parker and others, "Detection of Mutual Inconsistency in Distributed Systems"',
  year: 1983,
  cost: '4 messages a write, and n - 1 each time that a replica tells the others',
};

export const spec: Spec = {
  invariants: {
    /** An acknowledged write stays until somebody who has read it writes something else. */
    nothingIsLost: (world) => {
      const clients = world.all(Client);
      const there = world.all(Replica).flatMap(([, { siblings }]) => siblings.map(({ value }) => value));
      const replaced = clients.flatMap(([, { read }]) => read);
      const lost = clients.find(
        ([, { isDone, value }]) => isDone && !there.includes(value) && !replaced.includes(value),
      );
      return lost === undefined ? null : `'${lost[1].value}' of ${lost[0]} is gone, and nobody had read it`;
    },
  },
  goals: {
    siblings: (world) => world.all(Replica).some(([, { siblings }]) => siblings.length > 1),
  },
  eventually: {
    theSameEverywhere: (world) => {
      const held = world.all(Replica).map(([, { siblings }]) =>
        siblings
          .map(({ value }) => value)
          .sort()
          .join(),
      );
      return world.all(Client).every(([, { isDone }]) => isDone) && new Set(held).size === 1;
    },
  },
};

export type Make = (others: Replica['others']) => AnyProcess;

/** Each client talks to one replica. */
export function store(replicas: readonly NodeId[], clients: Readonly<Record<NodeId, NodeId>>, make: Make): Nodes {
  const all = Object.entries(clients).map(([name, replica]) => [
    name,
    () => new Client(`by ${name}`, address(replica)),
  ]);
  return { ...peers(replicas, make), ...Object.fromEntries(all) };
}

export const nodes: Nodes = store(['a', 'b'], { ann: 'a', bob: 'a' }, (others) => new Replica(others, 1));

export const check: Checked = { timely: true };

const clients = { ann: 'a', bob: 'a', cid: 'b', dan: 'b', eve: 'c', fay: 'c', gus: 'a', hal: 'b' };

export const larger: Larger = { nodes: store(['a', 'b', 'c'], clients, (others) => new Replica(others, 40)) };

export const faults: readonly string[] = ['reordering', 'delays', 'clocks'];
