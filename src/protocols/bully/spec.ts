import type { Goal, Invariant, Spec } from '../../kernel/spec.ts';
import { REPLY_MS, timeoutsOfAtLeast } from '../node-spec.ts';
import { Candidate } from './bully.ts';

export const liveness: Readonly<Record<string, Goal>> = {
  /** The paper's Assertion 2: all live nodes return to normal operation, under the highest of them. */
  agreed: (world) => {
    const candidates = world.all(Candidate);
    const highest = candidates.at(-1)?.[0];
    return candidates.every(([, { status, coordinator }]) => status === 'normal' && coordinator === highest);
  },
};

/** The paper's T: silence proves a crash only after a whole round trip. */
const timeoutsAreLongEnough: Invariant = timeoutsOfAtLeast(Candidate, () => ({ timeout: REPLY_MS }));

export const spec: Spec = {
  invariants: {
    /** The paper's Assertion 1: nodes in normal operation or reorganization have the same coordinator. */
    oneCoordinator: (world) => {
      const [first, ...rest] = world.all(Candidate).filter(([, { status }]) => status !== 'election');
      const other = rest.find(([, { coordinator }]) => coordinator !== first?.[1].coordinator);
      if (first === undefined || other === undefined) return null;
      return `${first[0]} follows ${first[1].coordinator}, and ${other[0]} follows ${other[1].coordinator}`;
    },
    /** A higher node that has crashed may have been down when it was probed. It takes over after its restart. */
    theHighestWins: (world) => {
      const candidates = world.all(Candidate);
      for (const [at, { coordinator, above }] of candidates) {
        if (coordinator !== at) continue;
        const higher = candidates.find(([other, { hasReturned }]) => !hasReturned && above.includes(other));
        if (higher !== undefined) return `${at} wins, and ${higher[0]} is up`;
      }
      return null;
    },
    timeoutsAreLongEnough,
  },
  steps: {
    noElectionWithoutACrash: (before, after) => {
      const stable = before.all(Candidate).filter(([, { status, hasReturned }]) => status === 'normal' && !hasReturned);
      if (stable.some(([, { below, above }]) => below.length + above.length + 1 > stable.length)) return null;
      const now = after.all(Candidate);
      const electing = now.find(([, { status }]) => status !== 'normal');
      return stable.length === 0 || electing === undefined
        ? null
        : `${electing[0]} holds an election, but no node has crashed`;
    },
  },
  goals: {
    aLowerNodeTakesOver: (world) =>
      world
        .all(Candidate)
        .some(([at, { coordinator, status, above }]) => coordinator === at && status === 'normal' && above.length > 0),
    aRestartedNodeTakesOver: (world) =>
      world
        .all(Candidate)
        .some(([at, { coordinator, status, hasReturned }]) => coordinator === at && status === 'normal' && hasReturned),
  },
  eventually: liveness,
};
