/** `coterie/testing`: runs Node programs and the store on simulated machines, with faults and in virtual time. */
import '../../../bin/check-node.cjs';

export type { Fault } from '../../runtimes/sim/index.ts';
export { SimulationError, simulate } from './simulate.ts';
export type { OutputLine, SimulatedCluster, SimulatedProgram, SimulateOptions, StartOptions } from './types.ts';
