import type { Spec, World } from '../../kernel/index.ts';
import { covers, type Done, Session } from './sessions.ts';

/** A session's operations of one kind see all its earlier ones of another kind. */
function sees(later: Done['type'], earlier: Done['type']): (world: World) => string | null {
  return (world) => {
    for (const [at, { done }] of world.all(Session)) {
      for (const [place, { type, known }] of done.entries()) {
        if (type !== later) continue;
        const unseen = done
          .slice(0, place)
          .findIndex((before) => before.type === earlier && !covers(known, before.known));
        if (unseen !== -1)
          return `the ${later} number ${place + 1} of ${at} does not see its ${earlier} number ${unseen + 1}`;
      }
    }
    return null;
  };
}

export const spec: Spec = {
  invariants: {
    readYourWrites: sees('read', 'write'),
    monotonicReads: sees('read', 'read'),
    writesFollowReads: sees('write', 'read'),
    monotonicWrites: sees('write', 'write'),
  },
  eventually: {
    allIsDone: (world) => world.all(Session).every(([, { done, operations }]) => done.length === operations),
  },
};
