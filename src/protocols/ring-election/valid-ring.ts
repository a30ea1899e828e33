import type { NodeId } from '../../kernel/address.ts';
import { requireNames } from '../bounds.ts';

/** Throws a RangeError unless the ring has a node, and all names and numbers are distinct. */
export function requireValidRing(names: readonly NodeId[], number: (index: number) => number): void {
  requireNames('nodes', names, 1);
  const numbers = names.map((_, index) => number(index));
  if (new Set(numbers).size < numbers.length) {
    throw new RangeError(`the numbers in a ring election must be distinct: got ${numbers.join(', ')}`);
  }
}
