/**
 * Simulation scenarios. A scenario file names a system, its environment, the faults to inject, the duration and the
 * properties to check. A seed turns a scenario into a plan, and the plan determines the run. A failing run is shrunk,
 * printed as a counterexample and saved as a trace.
 */

export { nodesInTrace, type Protocol, protocolOf } from './protocol.ts';
export { neverReached, runSeeds } from './seeds.ts';
export { settingOf } from './setting.ts';
export { protocolTrial, type Trial } from './trial.ts';
