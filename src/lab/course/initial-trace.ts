/** Records a solution at its initial state, for the studio. */
import type { Trace } from '../../kernel/traces/trace.ts';
import type { Program } from '../external/index.ts';
import { withExplanation } from './explanation.ts';
import { gradeTest, withStates } from './grade.ts';
import type { Lab, LabTest } from './lab.ts';
import { runTest } from './run.ts';

export interface InitialTrace {
  readonly trace: Trace;
  /** The first warning of the solution's library in the test, or null. */
  readonly warning: string | null;
}

/**
 * Returns a trace in which a test's nodes have booted, with the requests that the test's first run has for this
 * solution. If a node fails as it boots, it is the trace of that failure.
 */
export function recordInitialTrace(
  lab: Lab,
  test: LabTest,
  program: Program,
  gradingSeed: number | undefined,
): InitialTrace {
  const { faultPoints: _, ...scripted } = test;
  const booting: LabTest = { ...scripted, seeds: 1, run() {} };
  const { failure } = gradeTest(lab, booting, program, { gradingSeed });
  if (failure !== null) return { trace: failure.trace, warning: null };

  const plan = { seed: 1, gradingSeed, omitted: new Set<string>(), mishaps: null };
  const { header, steps } = runTest(lab, booting, program, plan).cluster.simulation.trace;
  const booted = { header: { ...header, seed: plan.seed }, steps };
  const { application, warning } = runTest(lab, test, program, plan).cluster;
  const explanation = {
    description: test.description,
    failure: null,
    excerpt: '',
    queries: [],
    endsInHang: false,
    requests: application.operations,
  };
  return { trace: withExplanation(withStates(booted, test, program), explanation), warning };
}
