/**
 * Simulation scenarios. A scenario file names a system, its environment, the faults to inject, the duration and the
 * properties to check. A seed turns a scenario into a plan, and the plan determines the run. A failing run is shrunk,
 * printed as a counterexample and saved as a trace.
 */

export { type DescribedStep, describeStep, describeTrace, formatStep } from './describe-trace.ts';
export { checkExports } from './exports.ts';
export { nodesInTrace, type Protocol, protocolOf } from './protocol.ts';
export { describeFaults, describeShrinking, describeTotals, selectExcerpt } from './report.ts';
export { neverReached, runSeeds, type SeedTotals } from './seeds.ts';
export { settingOf } from './setting.ts';
export { type FailingPlan, shrink } from './shrink.ts';
export { type Failure, type Plan, type PlannedInput, protocolTrial, type Trial } from './trial.ts';
