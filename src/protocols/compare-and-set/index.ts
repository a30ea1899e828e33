import type { NodeId } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import { requireCount, requireNames } from '../bounds.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Adder, Cell } from './compare-and-set.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: 'a lock-free counter: concurrent increments with compare-and-set lose no update',
  paper: 'Herlihy, "Wait-Free Synchronization"',
  year: 1991,
  cost: '4 messages per attempt; an attempt fails if another one succeeded first',
  simplified: [
    "The retry loop is lock-free, not wait-free: one adder may keep losing. The paper's universal construction is left out.",
    'The shared register is a process with a disk, and recovers from a crash.',
    'An attempt that times out may have taken effect, so each increment is applied at least once.',
  ],
};

/** Creates a register, and adders that each increment it `additions` times. The adders have no timeout. */
export function adders(names: readonly NodeId[], additions: number, cell: () => AnyProcess = () => new Cell()): Nodes {
  requireCount('adders', names.length, 1);
  requireNames('nodes', ['cell', ...names], 2);
  requireCount('additions', additions, 0);
  return { cell, ...Object.fromEntries(names.map((name) => [name, () => new Adder(additions)])) };
}

export const nodes: Nodes = adders(['ann', 'bob'], 2);

export const check: Checked = { quiescent: true, budgets: { crashes: 1 }, crashing: ['ann', 'bob'] };

const TIMEOUT_MS = 200;

export const larger: Larger = {
  nodes: {
    cell: () => new Cell(),
    ...Object.fromEntries(['ann', 'bob', 'cid', 'dan'].map((name) => [name, () => new Adder(5, TIMEOUT_MS)])),
  },
};

/** Duplicates are not tolerated: an adder would count a duplicated acknowledgement twice. */
export const faults: readonly string[] = [
  'crashes',
  'pauses',
  'drops',
  'reordering',
  'delays',
  'partitions',
  'disks',
  'clocks',
];
