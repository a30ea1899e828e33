import { address, type NodeId } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import {
  type About,
  ALL_BUT_CRASHES,
  type Checked,
  type Input,
  type Larger,
  type Nodes,
  type TextFile,
} from '../entry.ts';
import { Coordinator, Worker } from './map-reduce.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: 'a parallel word count that survives failed and slow workers',
  paper: 'Dean and Ghemawat, "MapReduce: Simplified Data Processing on Large Clusters"',
  year: 2004,
  cost: '2 messages a task, and 2 for each part that a reducer fetches',
  simplified: [
    'There is one job, a word count. Its input and output travel in messages, instead of through a distributed file system.',
    'The coordinator does not ping workers. A reducer reports map output that it cannot fetch, as in Hadoop.',
    'Any idle worker runs a backup task, not only near the end of the job. Scheduling ignores locality.',
  ],
};

const COORDINATOR = address('coordinator');

export function cluster(workers: readonly NodeId[], make: () => AnyProcess): Nodes {
  if (workers.length === 0) throw new RangeError('MapReduce needs at least 1 worker: got 0');
  return { coordinator: make, ...Object.fromEntries(workers.map((name) => [name, () => new Worker(COORDINATOR)])) };
}

/** `coterie run map-reduce FILE…` counts the words of these files. */
export function fromFiles(files: readonly TextFile[]): readonly Input[] {
  return [{ to: COORDINATOR, message: { type: 'count', files }, atMs: 0 }];
}

export const nodes: Nodes = cluster(['ann', 'bob'], () => new Coordinator(1));

export const inputs: readonly Input[] = fromFiles([{ name: 'first', text: 'to be' }]);

export const check: Checked = { quiescent: true, timely: true, budgets: { crashes: 1 }, crashing: ['ann', 'bob'] };

const VERSES = [
  'Half a league, half a league',
  'Half a league onward',
  'All in the valley of Death',
  'Rode the six hundred',
];

const JOB = fromFiles(VERSES.map((text, line) => ({ name: `verse ${line}`, text })));

/** The client submits the job again after the faults, in case the coordinator has crashed. */
export const larger: Larger = {
  nodes: cluster(['ann', 'bob', 'cid', 'dan'], () => new Coordinator(3)),
  inputs: [0, 150, 400].flatMap((atMs) => JOB.map((input) => ({ ...input, atMs }))),
  scenario: { durationMs: 300, swarm: { longestMs: 200 } },
};

export const faults: readonly string[] = [...ALL_BUT_CRASHES, 'crashes'];
