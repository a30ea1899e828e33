import type { Invariant, Spec } from '../../kernel/spec.ts';
import { REPLY_MS, timeoutsOfAtLeast } from '../node-spec.ts';
import { Candidate } from './ring-election.ts';
import { SkippingCandidate } from './skipping-candidate.ts';

export const spec: Spec = {
  invariants: {
    oneLeader: (world) => {
      const leaders = world.all(Candidate).filter(([, { isLeader }]) => isLeader);
      return leaders.length > 1 ? `${leaders.map(([at]) => at).join(' and ')} lead` : null;
    },
    theHighestWins: (world) => {
      const candidates = world.all(Candidate);
      const highest = Math.max(...candidates.map(([, { number }]) => number));
      const wrong = candidates.find(([, { isLeader, number }]) => isLeader && number < highest);
      return wrong === undefined
        ? null
        : `${wrong[0]} leads with ${wrong[1].number}, but the highest number is ${highest}`;
    },
  },
  eventually: { elected: (world) => world.all(Candidate).some(([, { isLeader }]) => isLeader) },
};

/** Only a dead node may be skipped. */
export const timeoutsAreLongEnough: Invariant = timeoutsOfAtLeast(SkippingCandidate, () => ({
  'ack timeout': REPLY_MS,
  'leader timeout': REPLY_MS,
}));
