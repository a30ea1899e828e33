import type { Invariant, Spec } from '../../kernel/spec.ts';
import { DELAY_MS_MAX, timeoutsOfAtLeast } from '../node-spec.ts';
import { General } from './two-generals.ts';

/** Without losses, the last messenger arrives before dawn. */
const timeoutsAreLongEnough: Invariant = timeoutsOfAtLeast(General, ({ plan }) => ({
  dawn: plan.messengers * DELAY_MS_MAX + 1,
}));

export const spec: Spec = {
  invariants: {
    together: (world) => {
      const alone = world.all(General).find(([, { attacks }]) => attacks === true);
      const waits = world.all(General).find(([, { attacks }]) => attacks === false);
      return alone && waits ? `${alone[0]} attacks, and ${waits[0]} does not` : null;
    },
    /** The first general receives the even messengers of the plan, and the second the odd ones, each at most once. */
    followsPlan: (world) => {
      for (const [at, { came, begins, plan }] of world.all(General)) {
        const planned = Math.floor((plan.messengers + (begins ? 0 : 1)) / 2);
        if (came > planned) return `${at} counts ${came} messengers, but the plan sends him ${planned}`;
      }
      return null;
    },
    timeoutsAreLongEnough,
  },
  goals: { bothAttack: (world) => world.all(General).every(([, { attacks }]) => attacks === true) },
  eventually: { decided: (world) => world.all(General).every(([, { attacks }]) => attacks !== null) },
};
