/** The simulator runs nodes of processes in virtual time, from one seed, under faults of every kind. */

export * from './deprecated/index.ts';
export { type Domains, EVERY_NODE, Names, nodesOfDomains, type Roles } from './domains.ts';
export * from './faults.ts';
export type { Slowness } from './machine.ts';
export * from './minimise.ts';
export type { Degradation } from './network.ts';
export * from './options.ts';
export { OUTSIDE, type RunEnd, type RunLimits, Simulation } from './simulation.ts';
export type { Statistics } from './statistics.ts';
export type { SomeSwarm } from './swarm.ts';
export * from './swarm.ts';
export { type Finding, InvariantViolation, ProcessFailure, type SimulatedSpec, type SimulatedWorld } from './world.ts';
export type { Wreckage } from './write-ahead-log.ts';
