/**
 * `coterie/sim`: a deterministic simulator in the style of FoundationDB's. It runs nodes in virtual time from a single
 * seed, and injects node, network, disk and clock faults.
 */

export * from '../../compat/sim/index.ts';
export type {
  AimedFault,
  MessageFault,
  MessageSelector,
  StartedFault,
  Trigger,
  TriggeredFault,
} from './aimed-faults.ts';
export { type Domains, EVERY_NODE, Names, nodesOfDomains, type Roles } from './domains.ts';
export { type DirectedLink, type Fault, lastFaultEndsAtMs, linksBetween, oneWay, scheduleFault } from './faults.ts';
export type { Slowness } from './machine.ts';
export * from './minimise.ts';
export type { Degradation } from './network.ts';
export * from './options.ts';
export { OUTSIDE, type RunEnd, type RunLimits, Simulation } from './simulation.ts';
export type { Statistics } from './statistics.ts';
export {
  ALL_FAULT_KINDS,
  FAULT_KINDS,
  type FaultKind,
  type SomeSwarm,
  type Swarm,
  type SwarmBounds,
  swarm,
  withoutKinds,
} from './swarm.ts';
export { type Finding, InvariantViolation, ProcessFailure, type SimulatedSpec, type SimulatedWorld } from './world.ts';
export type { Wreckage } from './write-ahead-log.ts';
