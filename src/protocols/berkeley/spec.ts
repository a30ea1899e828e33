import type { Invariant, Spec, World } from '../../kernel/spec.ts';
import { timeoutsOfAtLeast } from '../node-spec.ts';
import { Clock, Leader } from './berkeley.ts';

/** A clock that is off by more than this is faulty. */
const OUTLIER_MS = 500;
/** The longest round trip of a measurement that may be used. */
const ROUND_TRIP_MS_MAX = 50;

const isFaulty = ({ aheadMs }: Clock): boolean => Math.abs(aheadMs) > OUTLIER_MS;

/** Each measurement is off by at most half of its round trip, so two corrected clocks differ by at most a whole one. */
function areSynchronized(world: World): boolean {
  const errors = world.all(Clock).map(([, { errorMs }]) => errorMs);
  const isAnyDown = world.all(Leader).some(([, { others }]) => errors.length <= others.length);
  return errors.length > 1 && !isAnyDown && Math.max(...errors) - Math.min(...errors) <= ROUND_TRIP_MS_MAX;
}

/** The leader waits for every reading that is fast enough to count. */
const timeoutsAreLongEnough: Invariant = timeoutsOfAtLeast(Leader, () => ({ enough: ROUND_TRIP_MS_MAX }));

export const spec: Spec = {
  invariants: {
    /** A faulty clock cannot move a nonfaulty one out of the nonfaulty range. */
    aBrokenOneMovesNobody: (world) => {
      const moved = world.all(Clock).find(([, clock]) => !isFaulty(clock) && Math.abs(clock.errorMs) > OUTLIER_MS);
      return moved === undefined ? null : `${moved[0]} is off by ${Math.round(moved[1].errorMs)} ms now`;
    },
    timeoutsAreLongEnough,
  },
  goals: {
    faultyClockIsCorrected: (world) =>
      world.all(Clock).some(([, clock]) => isFaulty(clock) && Math.abs(clock.errorMs) <= OUTLIER_MS),
  },
  eventually: { together: areSynchronized },
};

/** If measurements are exact, every correction moves a clock to an average, and so never beyond all initial offsets. */
export const noClockOvershoots: Invariant = (world) => {
  const offsetsMs = world.all(Clock).map(([, { aheadMs }]) => aheadMs);
  const beyond = world
    .all(Clock)
    .find(([, { errorMs }]) => errorMs < Math.min(...offsetsMs) || errorMs > Math.max(...offsetsMs));
  return beyond === undefined ? null : `${beyond[0]} is corrected too far, to an error of ${beyond[1].errorMs} ms`;
};
