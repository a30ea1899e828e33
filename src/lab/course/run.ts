import type { Trace, TraceStep } from '../../kernel/traces/trace.ts';
import type { Program } from '../external/index.ts';
import type { Cluster } from './cluster.ts';
import { SEARCH_NOTE } from './explanation.ts';
import { describeFaultPoint, withFaultPointNote } from './fault-points/description.ts';
import { type Lab, LabError, type LabTest, TestFailure } from './lab.ts';
import { renamedCluster } from './renamed-cluster.ts';
import { Renaming } from './renaming.ts';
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
    const seen = asSeenByTest(lab, test, cluster, plan);
    const returned: unknown = plan.script === undefined ? test.run(seen) : plan.script(cluster, seen);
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
  const endMs = violation?.atMs ?? cluster.nowMs;
  return { plan, cluster, failure: namingFaultPoint(violation?.failure ?? failure, cluster, endMs), endMs };
}

function namingFaultPoint(failure: TestFailure | null, cluster: SimulatedCluster, endMs: number): TestFailure | null {
  const { faultPoint, simulation } = cluster;
  if (failure === null || faultPoint === null || endMs < faultPoint.atMs) return failure;
  const steps = simulation.trace.steps.filter(({ at }) => at <= endMs);
  const message = `${failure.message}\n${describeFaultPoint(faultPoint, steps)}`;
  return new TestFailure(failure.property, message, { cause: failure.cause });
}

function asSeenByTest({ variation }: Lab, { nodes }: LabTest, cluster: Cluster, { gradingSeed }: RunPlan): Cluster {
  if (gradingSeed === undefined || variation === undefined) return cluster;
  return renamedCluster(cluster, new Renaming(variation, nodes, cluster.random.fork('renaming')));
}

function brokenTest({ name }: LabTest, cause: unknown): LabError {
  const why = cause instanceof LabError ? cause.message : cause instanceof Error ? cause.stack : String(cause);
  return new LabError(`the lab's test '${name}' is broken, so nothing was graded: ${why}`, { cause });
}

/** The `options` in the header of a failed run's trace. Its `subject` names the lab and the test, and its `seed` is the run's. */
interface LabTraceOptions {
  readonly gradingSeed?: number;
  readonly failure: { readonly property: string; readonly message: string };
}

/** Returns the steps of a run up to its failure. */
export function traceOf({ plan: { gradingSeed }, cluster, failure, endMs }: FailedRun): Trace {
  const { header, steps: recorded } = cluster.simulation.trace;
  const steps = cluster.faultPoint === null ? recorded : withFaultPointNote(cluster.faultPoint, recorded);
  const note: TraceStep = { at: endMs, type: 'note', text: SEARCH_NOTE, cut: [] };
  const searched = cluster.searchedSteps === null ? [] : [note, ...cluster.searchedSteps];
  const summary = failure.message.split('\n', 2).join(' ');
  const options: LabTraceOptions = {
    ...(gradingSeed !== undefined && { gradingSeed }),
    failure: { property: failure.property, message: failure.message },
  };
  return {
    header: { ...header, seed: cluster.seed, options, reason: `'${failure.property}': ${summary}` },
    steps: [...steps.filter(({ at }) => at <= endMs), ...searched],
  };
}
