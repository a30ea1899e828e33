import type { Spec } from '../../kernel/spec.ts';
import { spec as exclusion, overtaken } from '../contender-spec.ts';
import { Member } from './lamport-mutex.ts';

/** The paper's conditions I (`alone`), II (`grantedInOrder`) and III (`allHadTheirTurns`). */
export const spec: Spec = {
  ...exclusion,
  invariants: {
    ...exclusion.invariants,
    grantedInOrder: (world) => {
      const pending = world.all(Member).flatMap(([from, { queue, isInside }]) => {
        const time = queue.get(from);
        return time === undefined ? [] : [{ from, time, isInside }];
      });
      const granted = pending.filter(({ isInside }) => isInside);
      return overtaken(granted, pending);
    },
  },
  goals: {
    timestampsTie: (world) => world.all(Member).some(([, { queue }]) => new Set(queue.values()).size < queue.size),
    requestWaitsForHolder: (world) => world.all(Member).some(([, { isInside, queue }]) => isInside && queue.size > 1),
  },
};
