import type { Spec, World } from '../../kernel/index.ts';
import { Commander, Lieutenant, type Order } from './byzantine-generals.ts';

const TRAITORS_MAX = 1;

/** Tells whether there are more traitors than the one that the algorithm bears. */
export function areTooMany(world: World): boolean {
  const generals = [...world.all(Commander), ...world.all(Lieutenant)];
  return generals.filter(([, { isTraitor }]) => isTraitor).length > TRAITORS_MAX;
}

function decisions(world: World): readonly Order[] {
  if (areTooMany(world)) return [];
  return world.all(Lieutenant).flatMap(([, { isTraitor, decision }]) => (isTraitor ? [] : (decision ?? [])));
}

export const spec: Spec = {
  invariants: {
    /** The paper calls it interactive consistency, IC1. */
    allDoTheSame: (world) => (new Set(decisions(world)).size > 1 ? 'some attack, and some retreat' : null),
    /** The paper calls it IC2. */
    aLoyalCommanderIsObeyed: (world) => {
      const [commander] = world.all(Commander);
      if (commander === undefined || commander[1].isTraitor) return null;
      const other = decisions(world).find((decision) => decision !== commander[1].order);
      return other === undefined ? null : `the order is ${commander[1].order}, and a loyal one decides to ${other}`;
    },
  },
  goals: {
    allDecide: (world) => world.all(Lieutenant).every(([, { decision }]) => decision !== null),
  },
};
