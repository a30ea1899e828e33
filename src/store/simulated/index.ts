/** This module puts a cluster in virtual time behind the same `Store`, for tests of services that use one. */
import '../../../bin/check-node.cjs';

export type { Fault } from '../../runtimes/sim/index.ts';
export { type SimulatedCluster, type SimulateOptions, SimulationError, simulate } from './simulate.ts';
