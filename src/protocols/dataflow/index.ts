import { type AnyProcess, address, type NodeId, type Spec } from '../../kernel/index.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Driver, Worker } from './dataflow.ts';

export const about: About = {
  what: 'data made of data in memory: what a crash takes is made again',
  paper:
    'Zaharia and others, "Resilient Distributed Datasets: A Fault-Tolerant Abstraction for In-Memory Cluster Computing"',
  year: 2012,
  cost: '2 messages for each part that a step needs, and no copies',
};

const LINES = ['to be or not to be', 'that is the question', 'whether tis nobler', 'in the mind to suffer'];
const OFTEN = 'be 2,the 2,to 3';

export const spec: Spec = {
  invariants: {
    nothingIsMissing: (world) => {
      const result = world.all(Driver)[0]?.[1].result?.join();
      const isWhole =
        result === undefined || result === (world.all(Driver)[0]?.[1].dataset === 'often' ? OFTEN : 'be 1,to 1');
      return isWhole ? null : `the result is ${result}`;
    },
  },
  eventually: { made: (world) => world.all(Driver).some(([, { result }]) => result !== null) },
};

export type Make = (...given: ConstructorParameters<typeof Worker>) => AnyProcess;

/** Each worker has a line on its disk. */
export function cluster(names: readonly NodeId[], lines: readonly string[], dataset: string, make: Make): Nodes {
  const workers = names.map((name) => address(name));
  const worker = (part: number) => () => make(workers, new Map([[part, [lines[part] ?? '']]]));
  return {
    driver: () => new Driver(workers, dataset),
    ...Object.fromEntries(names.map((name, part) => [name, worker(part)])),
  };
}

const make: Make = (...given) => new Worker(...given);

export const SMALL: readonly string[] = ['to', 'be'];

export const nodes: Nodes = cluster(['a', 'b'], SMALL, 'counts', make);

export const check: Checked = { timely: true, budgets: { crashes: 1 }, crashing: ['a', 'b'] };

export const larger: Larger = { nodes: cluster(['a', 'b', 'c', 'd'], LINES, 'often', make) };
