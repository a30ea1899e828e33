/**
 * Simulation scenarios. A scenario file names a system, its environment, the faults to inject, the duration and the
 * properties to check. A seed turns a scenario into a plan, and the plan determines the run. A failing run is shrunk,
 * printed as a counterexample and saved as a trace.
 */

export { parseScenario } from '../../compat/lab/parse-scenario.ts';
export {
  STORE,
  type StoreGroup,
  type StoreNodeFactory,
  storeProtocol,
  storeTrial,
} from '../../store/verification/scenarios/system.ts';
export { htmlReport } from '../../store/verification/year/html-report.ts';
export { resized, type YearScenario } from '../../store/verification/year/scenario.ts';
export type { YearSummary } from '../../store/verification/year/summary.ts';
export { formatDuration, textReport } from '../../store/verification/year/text-report.ts';
export { Year } from '../../store/verification/year/year.ts';
export { type DescribedStep, describeStep, describeTrace, formatStep } from './describe-trace.ts';
export { checkExports } from './exports.ts';
export { nodesInTrace, type Protocol, protocolOf } from './protocol.ts';
export { describeFaults, describeShrinking, describeTotals, selectExcerpt } from './report.ts';
export { neverReached, runSeeds, type SeedTotals } from './seeds.ts';
export { settingOf } from './setting.ts';
export { type FailingPlan, shrink } from './shrink.ts';
export { type Failure, type Plan, type PlannedInput, protocolTrial, type Trial } from './trial.ts';
