import type { Message } from '../../kernel/process.ts';
import type { Spec, World } from '../../kernel/spec.ts';
import { spec as exclusion } from '../contender-spec.ts';
import { Member } from './token-ring.ts';

export const spec: Spec = {
  ...exclusion,
  goals: {
    tokenIsRegenerated: (world) => world.all(Member).some(([, { hasRegenerated }]) => hasRegenerated),
    candidatesCompete: (world) => world.all(Member).filter(([, { isCandidate }]) => isCandidate).length > 1,
  },
  eventually: {
    /** A member that is down does not count as finished. */
    allHadTheirTurns: (world) => {
      const all = world.all(Member);
      const isFinished = ({ turnsLeft, isInside, next }: Member): boolean =>
        turnsLeft === 0 && !isInside && world.process(next) !== undefined;
      return all.length > 0 && all.every(([, member]) => isFinished(member));
    },
  },
};

/** Only the token circulates forever, and only while no member wants it. */
export function isIdleToken({ type }: Message, world: World): boolean {
  return type === 'token' && world.all(Member).every(([, { turnsLeft }]) => turnsLeft === 0);
}
