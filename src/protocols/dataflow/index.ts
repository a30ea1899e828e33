import { address, type NodeId } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { DATASETS, Driver, Worker } from './dataflow.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: 'in-memory datasets whose lost partitions are recomputed from their lineage',
  paper:
    'Zaharia and others, "Resilient Distributed Datasets: A Fault-Tolerant Abstraction for In-Memory Cluster Computing"',
  year: 2012,
  cost: '2 messages for each partition that is fetched, and no replication',
  simplified: [
    'The lineage graph is fixed: lines, words, counts, and the words that occur often.',
    'There is no central scheduler. Workers fetch what they need, and try the next worker after a timeout.',
    'A shuffle fetches whole partitions. Nothing is evicted, spilled to disk or checkpointed.',
  ],
};

const LINES = ['to be or not to be', 'that is the question', 'whether tis nobler', 'in the mind to suffer'];

export type Make = (...given: ConstructorParameters<typeof Worker>) => AnyProcess;

/** A driver that collects `dataset`, and its workers. The lines are dealt into one partition per worker. */
export function cluster(names: readonly NodeId[], lines: readonly string[], dataset: string, make: Make): Nodes {
  if (names.length === 0) throw new RangeError('a dataflow cluster needs at least 1 worker: got 0');
  if (!DATASETS.includes(dataset))
    throw new RangeError(`dataset must be one of ${DATASETS.join(', ')}: got '${dataset}'`);
  const workers = names.map((name) => address(name));
  const input = new Map(names.map((_, part) => [part, lines.filter((_line, index) => index % names.length === part)]));
  return {
    driver: () => new Driver(workers, dataset),
    ...Object.fromEntries(names.map((name) => [name, () => make(workers, input)])),
  };
}

const make: Make = (...given) => new Worker(...given);

export const SMALL: readonly string[] = ['to', 'be'];

export const nodes: Nodes = cluster(['a', 'b'], SMALL, 'counts', make);

export const check: Checked = { timely: true, budgets: { crashes: 1 }, crashing: ['a', 'b'], quiescent: true };

export const larger: Larger = { nodes: cluster(['a', 'b', 'c', 'd'], LINES, 'often', make) };
