import type { Spec } from '../../kernel/spec.ts';
import { inOrderOfAuthors, integrity } from '../group-spec.ts';
import { allOrNone, senderCrashesMidway, validity } from '../reliable-multicast/spec.ts';
import { FifoMember } from './fifo-multicast.ts';

export const spec: Spec = {
  invariants: { inOrderOfAuthors, integrity },
  goals: {
    messageIsHeldBack: (world) => world.all(FifoMember).some(([, { holdBack }]) => holdBack.length > 0),
    senderCrashesMidway,
  },
  eventually: { allAreShown: validity, allOrNone },
};
