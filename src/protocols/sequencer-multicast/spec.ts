import type { Spec, World } from '../../kernel/spec.ts';
import { allAreShown, inOneOrder, integrity } from '../group-spec.ts';
import { OrderedMember } from './sequencer-multicast.ts';

function holdsNothingDelivered(world: World): string | null {
  for (const [at, { holdBack, shown }] of world.all(OrderedMember)) {
    const stale = [...holdBack.keys()].find((sequence) => sequence < shown.length);
    if (stale !== undefined) return `${at} holds back number ${stale}, which it has delivered`;
  }
  return null;
}

export const spec: Spec = {
  invariants: { inOneOrder, integrity, holdsNothingDelivered },
  goals: { messageIsHeldBack: (world) => world.all(OrderedMember).some(([, { holdBack }]) => holdBack.size > 0) },
  eventually: { allAreShown },
};
