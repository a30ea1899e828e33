import { type SimulatedCluster, simulate } from '../../store/simulated/simulate.ts';

/** Runs a function as the test's own program, without a store or faults. */
export function simulated<R>(program: (cluster: SimulatedCluster) => Promise<R>, seed = 1): Promise<R> {
  return simulate({ seed, members: 0, faults: [] }, program);
}
