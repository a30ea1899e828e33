import type { Trace, TraceStep } from '../../kernel/trace.ts';
import type { Program } from '../external/index.ts';
import { type Lab, LabError, type LabTest, TestFailure } from './lab.ts';
import { type RunPlan, SimulatedCluster } from './simulated-cluster.ts';

/** A finished run of a test. */
export interface Run {
  readonly plan: RunPlan;
  readonly cluster: SimulatedCluster;
  readonly failure: TestFailure | null;
  /** When the failure happened, or else when the run ended. */
  readonly endMs: number;
}

export type FailedRun = Run & { readonly failure: TestFailure };

export function isFailed(run: Run): run is FailedRun {
  return run.failure !== null;
}

export function runTest(lab: Lab, test: LabTest, program: Program, plan: RunPlan): Run {
  const cluster = new SimulatedCluster(lab, test, program, plan);
  let failure: TestFailure | null = null;
  try {
    cluster.runFor(0); // boots the nodes
    const returned: unknown = test.run(cluster);
    if (returned instanceof Promise) {
      returned.catch(() => {}); // whatever the rest of the function does, the error below is the one to report
      throw new LabError("it must be synchronous, because time is virtual: remove 'async'");
    }
  } catch (error) {
    if (!(error instanceof TestFailure)) throw brokenTest(test, error);
    failure = error;
  }
  // A wrong reply comes before whatever else the test has noticed since, and is often its cause.
  const violation = cluster.application.firstViolation();
  return { plan, cluster, failure: violation?.failure ?? failure, endMs: violation?.atMs ?? cluster.nowMs };
}

function brokenTest({ name }: LabTest, cause: unknown): LabError {
  const why = cause instanceof LabError ? cause.message : cause instanceof Error ? cause.stack : String(cause);
  return new LabError(`the lab's test '${name}' is broken, so nothing was graded: ${why}`, { cause });
}

/** The note in a trace that separates the simulated steps from those that the model checker found. */
export const SEARCH_NOTE = 'model checking starts here';

/** Returns the steps of a run up to its failure. */
export function traceOf({ cluster, failure, endMs }: FailedRun): Trace {
  const { header, steps } = cluster.simulation.trace;
  const note: TraceStep = { at: endMs, type: 'note', text: SEARCH_NOTE, cut: [] };
  const searched = cluster.searchedSteps === null ? [] : [note, ...cluster.searchedSteps];
  const summary = failure.message.split('\n', 2).join(' ');
  return {
    header: { ...header, seed: cluster.seed, reason: `'${failure.property}': ${summary}` },
    steps: [...steps.filter(({ at }) => at <= endMs), ...searched],
  };
}
