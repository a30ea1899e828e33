import { address, type NodeId } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import { requireCount, requireNames } from '../bounds.ts';
import type { Nodes } from '../entry.ts';
import type { Member } from './token-ring.ts';

type Make = (...given: ConstructorParameters<typeof Member>) => AnyProcess;

/** Arranges members in a ring. The first has the token, at its first boot only. */
export function tokenRing(names: readonly NodeId[], turns: number, make: Make): Nodes {
  requireNames('members', names, 2);
  requireCount('turns', turns, 0);
  const nodes = names.map((name, index): [NodeId, Nodes[NodeId]] => {
    const next = address(names[(index + 1) % names.length] ?? name);
    return [name, ({ life }) => make(turns, next, index, index === 0 && life === 1)];
  });
  return Object.fromEntries(nodes);
}
