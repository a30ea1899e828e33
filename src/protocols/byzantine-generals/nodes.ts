import { address, type NodeId } from '../../kernel/address.ts';
import type { NodeDefinition } from '../../kernel/process.ts';
import type { Nodes } from '../entry.ts';
import { type Army, Commander, Crashed, Lieutenant } from './byzantine-generals.ts';

/** Runs OM(`traitorsMax`), whether or not there are enough generals for it. */
export function generals(lieutenants: readonly NodeId[], traitorsMax: number): Nodes {
  const army: Army = {
    commander: address('commander'),
    lieutenants: lieutenants.map((name) => address(name)),
    traitorsMax,
  };
  const node =
    (General: typeof Commander | typeof Lieutenant): NodeDefinition =>
    ({ life }) =>
      life > 1 ? new Crashed() : new General(army);
  return { commander: node(Commander), ...Object.fromEntries(lieutenants.map((name) => [name, node(Lieutenant)])) };
}
