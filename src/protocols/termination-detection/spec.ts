import type { Spec, World } from '../../kernel/spec.ts';
import { Machine } from './termination-detection.ts';

const machinesIn = (world: World): readonly Machine[] => world.all(Machine).map(([, machine]) => machine);
const isDetected = (world: World): boolean => machinesIn(world).some(({ hasTerminated }) => hasTerminated);
/** The paper's invariant P0: the counters add up to the number of messages in flight. */
const inFlight = (world: World): number => machinesIn(world).reduce((sum, { count }) => sum + count, 0);

export const spec: Spec = {
  invariants: {
    nobodyWorks: (world) => {
      const active = world.all(Machine).find(([, { isActive }]) => isActive);
      return isDetected(world) && active !== undefined ? `${active[0]} is still active` : null;
    },
    nothingIsInFlight: (world) =>
      isDetected(world) && inFlight(world) !== 0 ? `the counters add up to ${inFlight(world)}, not to 0` : null,
  },
  goals: {
    allPassiveWithWorkInFlight: (world) => inFlight(world) > 0 && machinesIn(world).every(({ isActive }) => !isActive),
    activeMachineHoldsToken: (world) => machinesIn(world).some(({ isActive, token }) => isActive && token !== null),
  },
  eventually: { isDetected },
};
