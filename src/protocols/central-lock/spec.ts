import type { Spec } from '../../kernel/spec.ts';
import { Contender } from '../contender.ts';
import { spec as exclusion } from '../contender-spec.ts';

/** These properties apply to any subclass of `Contender`. */
export const spec: Spec = {
  ...exclusion,
  goals: {
    lockIsContended: (world) => {
      const all = world.all(Contender).map(([, contender]) => contender);
      return all.some(({ isInside }) => isInside) && all.some(({ isInside, turnsLeft }) => !isInside && turnsLeft > 0);
    },
  },
};
