import { address, type NodeId } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import { requireCount } from '../bounds.ts';
import { type About, type Checked, type Larger, type Nodes, ring } from '../entry.ts';
import { Machine } from './termination-detection.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: 'termination detection: a token finds out that all machines are passive and no message is in flight',
  paper: 'Dijkstra, "Shmuel Safra\'s Version of Termination Detection" (EWD 998)',
  year: 1987,
  cost: 'n messages per probe',
  simplified: [
    'As in the paper, messages may be reordered but not lost or duplicated, and no machine crashes.',
    'The underlying computation is fixed: an activated machine sends one message to its helper, and later turns passive.',
  ],
};

export type Make = (...given: ConstructorParameters<typeof Machine>) => AnyProcess;

/**
 * Creates a ring with one machine per key of `helpers`. The first machine initiates the probes, and the last starts
 * active. An activated machine sends work to its helper, if it has one.
 */
export function machines(
  helpers: Readonly<Record<NodeId, NodeId | null>>,
  make: Make = (...given) => new Machine(...given),
): Nodes {
  const names = Object.keys(helpers);
  requireCount('machines', names.length, 1);
  const unknown = Object.values(helpers).find((helper) => helper !== null && !names.includes(helper));
  if (unknown !== undefined) throw new RangeError(`a helper must be one of ${names.join(', ')}: got '${unknown}'`);
  return ring(names, (next, index) => {
    const helper = Object.values(helpers)[index] ?? null;
    return make(next, {
      isFirst: index === 0,
      helper: helper === null ? null : address(helper),
      begins: index === names.length - 1,
    });
  });
}

export const FOUR: Readonly<Record<NodeId, NodeId | null>> = { a: null, b: 'c', c: null, d: 'b' };

export const nodes: Nodes = machines(FOUR);

export const check: Checked = { quiescent: { timers: ['finish'] } };

export const larger: Larger = { nodes: machines({ a: null, b: 'e', c: 'a', d: 'f', e: 'c', f: 'b', g: 'd' }) };

export const faults: readonly string[] = ['pauses', 'reordering', 'delays', 'disks', 'clocks'];
