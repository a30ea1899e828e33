import type { Spec } from '../../kernel/spec.ts';
import { allAreShown, inOneOrder, integrity } from '../group-spec.ts';
import { TimedMember } from './timestamp-multicast.ts';

export const spec: Spec = {
  invariants: { inOneOrder, integrity },
  goals: {
    agreedMessageIsBlocked: (world) =>
      world.all(TimedMember).some(([, { held }]) => held.some(({ isAgreed }) => isAgreed)),
  },
  eventually: { allAreShown },
};
