import type { Spec } from '../../kernel/spec.ts';
import { spec as exclusion, overtaken } from '../contender-spec.ts';
import { Member } from './ricart-agrawala.ts';

export const spec: Spec = {
  ...exclusion,
  invariants: {
    ...exclusion.invariants,
    /** Requests are served in the order of their sequence numbers, which rules out starvation. */
    grantedInOrder: (world) => {
      const pending = world
        .all(Member)
        .flatMap(([from, { requested: time, isInside }]) => (time === null ? [] : [{ from, time, isInside }]));
      const granted = pending.filter(({ isInside }) => isInside);
      return overtaken(granted, pending);
    },
  },
  goals: {
    waitingNodeDefers: (world) => world.all(Member).some(([, node]) => !node.isInside && node.deferred.length > 0),
    holderDefers: (world) => world.all(Member).some(([, node]) => node.isInside && node.deferred.length > 0),
  },
};
