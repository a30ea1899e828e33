import { type Address, type AnyProcess, address, type NodeId, type Spec } from '../../kernel/index.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Reader, Replica, Writer } from './chain-replication.ts';

export const about: About = {
  what: 'replicas in a row: updates enter at the head, and the tail answers',
  paper: 'van Renesse and Schneider, "Chain Replication for Supporting High Throughput and Availability"',
  year: 2004,
  cost: 'n + 1 messages an update, 2 a query',
};

export const spec: Spec = {
  invariants: {
    noReadGoesBack: (world) => {
      for (const [at, { replies }] of world.all(Reader)) {
        const wrong = replies.findIndex((version, index) => version < (replies[index - 1] ?? 0));
        if (wrong > 0) return `${at} reads version ${replies[wrong - 1]}, and after it version ${replies[wrong]}`;
      }
      return null;
    },
  },
  goals: { allIsWritten: (world) => world.all(Writer).some(([, { written, updates }]) => written === updates) },
};

export type Make = (...given: ConstructorParameters<typeof Reader>) => AnyProcess;

export function chain(
  names: readonly NodeId[],
  operations: readonly [updates: number, queries: number],
  reader: Make = (...given) => new Reader(...given),
): Nodes {
  const all: readonly Address[] = names.map((name) => address(name));
  const [updates, queries] = operations;
  return {
    ...Object.fromEntries(names.map((name, at) => [name, () => new Replica(all[at + 1] ?? null)])),
    writer: () => new Writer(address(names[0] ?? ''), updates),
    reader: () => reader(all, queries),
  };
}

export const nodes: Nodes = chain(['head', 'middle', 'tail'], [1, 2]);

export const check: Checked = {};

export const larger: Larger = { nodes: chain(['head', 'second', 'third', 'fourth', 'tail'], [20, 100]) };

/** A replica that is gone has to be taken out of the chain by somebody, who is no part of this. */
export const faults: readonly string[] = ['pauses', 'drops', 'reordering', 'delays', 'partitions', 'disks', 'clocks'];
