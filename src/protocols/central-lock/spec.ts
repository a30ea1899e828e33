import type { Spec } from '../../kernel/spec.ts';
import { Contender } from '../contender.ts';
import { spec as exclusion } from '../contender-spec.ts';
import { Coordinator } from './central-lock.ts';

/** These properties apply to any subclass of `Contender`. */
export const spec: Spec = {
  ...exclusion,
  steps: {
    /** Requests join the coordinator's queue at the tail, and leave it at the head. */
    grantedInOrder: (before, after) => {
      const [was = [], now = []] = [before, after].map((world) => world.all(Coordinator)[0]?.[1].queue);
      const waiting = now.length < was.length ? was.slice(was.length - now.length) : was;
      const overtaken = waiting.find((member, index) => now[index] !== member);
      return overtaken === undefined ? null : `the request of ${overtaken} loses its place in the queue`;
    },
  },
  goals: {
    lockIsContended: (world) => {
      const all = world.all(Contender).map(([, contender]) => contender);
      return all.some(({ isInside }) => isInside) && all.some(({ isInside, turnsLeft }) => !isInside && turnsLeft > 0);
    },
  },
};
