import { address, type NodeId } from '../../kernel/address.ts';
import type { NodeDefinition } from '../../kernel/process.ts';
import type { Nodes } from '../entry.ts';
import { isRestart, stopAt } from '../recovery.ts';
import { type Army, Commander, Crashed, Lieutenant } from './byzantine-generals.ts';
import { forging } from './forger.ts';

export function armyOf(lieutenants: readonly NodeId[], traitorsMax: number): Army {
  return { commander: address('commander'), lieutenants: lieutenants.map((name) => address(name)), traitorsMax };
}

/** Runs OM(`traitorsMax`), whether or not there are enough generals for it. A traitor makes up to `moves` generic moves. */
export function generals(lieutenants: readonly NodeId[], traitorsMax: number, moves = 0): Nodes {
  const army = armyOf(lieutenants, traitorsMax);
  const node = (Base: typeof Commander | typeof Lieutenant): NodeDefinition => {
    const General = moves === 0 ? Base : forging(Base, moves);
    return stopAt(
      isRestart,
      () => new General(army),
      () => new Crashed(),
    );
  };
  return { commander: node(Commander), ...Object.fromEntries(lieutenants.map((name) => [name, node(Lieutenant)])) };
}
