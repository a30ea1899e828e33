/**
 * Stores the branches of a lab's run in its trace, as `options.branches`. The recipient of a link has no solution with
 * which to repeat the user's choices, so each branch has its steps.
 */
import { isRecord } from '../../kernel/is-object.ts';
import { formatTrace, parseTrace, type Trace, type TraceStep } from '../../kernel/traces/trace.ts';
import type { LocatedFailure } from '../../lab/course/explanation.ts';
import type { Edit } from '../runs/run.ts';

/** These names are a stored format. */
export interface SavedBranch {
  /** The parent's index among the run's branches, of which the recorded run is the first. */
  readonly parent: number;
  /** Number of steps shared with the parent. */
  readonly from: number;
  readonly edits: readonly Edit[];
  /** The steps after the shared ones. */
  readonly steps: readonly TraceStep[];
  readonly failure: LocatedFailure | null;
}

export function withSavedBranches({ header, steps }: Trace, branches: readonly SavedBranch[]): Trace {
  return { header: { ...header, options: Object.assign({}, header.options, { branches }) }, steps };
}

/** @throws TraceError if a branch has an invalid step */
export function savedBranchesOf({ header: { options, ...header } }: Trace): readonly SavedBranch[] {
  const branches: readonly SavedBranch[] =
    isRecord(options) && Array.isArray(options['branches']) ? options['branches'] : [];
  // Links come from others, so these steps get the checks of any trace.
  return branches.map((branch) => ({
    ...branch,
    steps: parseTrace(formatTrace({ header, steps: branch.steps })).steps,
  }));
}
