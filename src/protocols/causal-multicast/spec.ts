import type { Spec } from '../../kernel/spec.ts';
import { inOrderOfAuthors, inOrderOfCauses, integrity } from '../group-spec.ts';
import { allOrNone, senderCrashesMidway, validity } from '../reliable-multicast/spec.ts';
import { CausalMember } from './causal-multicast.ts';

export const spec: Spec = {
  invariants: { inOrderOfCauses, inOrderOfAuthors, integrity },
  goals: {
    waitsForAnotherSender: (world) =>
      world
        .all(CausalMember)
        .some(([, { holdBack, clock }]) => holdBack.some(({ from, number }) => number === (clock.get(from) ?? 0) + 1)),
    senderCrashesMidway,
  },
  eventually: { allAreShown: validity, allOrNone },
};
