import type { PlannedFault, RunRecord } from '../run-record.ts';

export interface ExplainOptions {
  /** Runs the seed again, with only these of its faults, or with all of them. */
  readonly rerun: (faults?: readonly PlannedFault[]) => Promise<RunRecord>;
  /** Maximum number of runs to spend on shrinking the faults. */
  readonly shrinkRunsMax: number;
  /** Where to save the trace. Default: a temporary directory. */
  readonly tracePath: string | undefined;
}

/** Returns the lines that tell how a run came to fail. */
export async function explainFailure(_run: RunRecord, _options: ExplainOptions): Promise<string[]> {
  return [];
}
