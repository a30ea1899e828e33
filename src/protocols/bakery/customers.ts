import { address, type NodeId } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import { requireCount, requireNames } from '../bounds.ts';
import type { Nodes } from '../entry.ts';
import { Customer } from './bakery.ts';

type Make = (...given: ConstructorParameters<typeof Customer>) => AnyProcess;

/** Creates customers that each enter the critical section `turns` times after every boot. */
export function customers(
  names: readonly NodeId[],
  turns: number,
  make: Make = (...given) => new Customer(...given),
): Nodes {
  requireNames('customers', names, 2);
  requireCount('turns', turns, 0);
  const all = names.map((name) => address(name));
  const nodes = names.map((name, index): [NodeId, Nodes[NodeId]] => [
    name,
    ({ life }) => make(turns, all.toSpliced(index, 1), life),
  ]);
  return Object.fromEntries(nodes);
}
