import { address, type NodeId } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import { requireCount, requireNames } from '../bounds.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Mailbox, Reader, Writer } from './mailbox.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: 'a bounded buffer: producers block while it is full, and consumers while it is empty',
  paper: 'Dijkstra, "Cooperating Sequential Processes"',
  year: 1965,
  cost: '4 messages per letter',
  simplified: [
    "The buffer is a process that queues requests, in place of the paper's shared memory and semaphores.",
    'As in the paper, no process crashes, and communication is reliable.',
  ],
};

const BOX = address('box');

/** Creates a buffer, producers that each write `letters` letters, and consumers. */
export function post(
  writers: readonly NodeId[],
  letters: number,
  readers: readonly NodeId[],
  box: () => AnyProcess,
): Nodes {
  requireCount('writers', writers.length, 1);
  requireCount('readers', readers.length, 1);
  requireNames('nodes', [BOX, ...writers, ...readers], 3);
  requireCount('letters', letters, 1);
  return {
    box,
    ...Object.fromEntries(writers.map((name) => [name, () => new Writer(BOX, letters)])),
    ...Object.fromEntries(readers.map((name) => [name, () => new Reader(BOX)])),
  };
}

export const nodes: Nodes = post(['ann', 'bob'], 2, ['cid'], () => new Mailbox(1));

export const check: Checked = { quiescent: true };

export const larger: Larger = { nodes: post(['ann', 'bob', 'dan'], 20, ['cid', 'eve'], () => new Mailbox(3)) };

export const faults: readonly string[] = ['pauses', 'reordering', 'delays', 'clocks'];
