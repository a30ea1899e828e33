import { type Verdict, verifyObject } from '../../histories/verdict.ts';
import { modelFor } from '../history.ts';
import { type Lab, TestFailure } from '../lab.ts';
import type { RunRecord } from './driver.ts';

const CHECK_MS_MAX = 60_000;

export interface RunVerdict {
  /** `undecided` means that the check of the history has reached its time limit. */
  readonly result: 'passed' | 'failed' | 'interrupted' | 'undecided';
  /** A history that is not linearizable comes first, and then what has ended the run. */
  readonly failures: readonly TestFailure[];
  /** What the checker says about the history alone. */
  readonly history: Verdict;
}

export function judgeRun(lab: Lab, { ending, operations }: RunRecord): RunVerdict {
  const untilMs = performance.now() + CHECK_MS_MAX;
  const model = modelFor(lab, operations);
  const history = verifyObject({ model, operations }, 'linearizable', () => performance.now() > untilMs);
  const failures = [
    ...(history.verdict === 'violated' ? [new TestFailure('linearizability', history.text)] : []),
    ...(ending instanceof TestFailure ? [ending] : []),
  ];
  if (failures.length > 0) return { result: 'failed', failures, history };
  if (ending === 'interrupted') return { result: 'interrupted', failures, history };
  return { result: history.verdict === 'holds' ? 'passed' : 'undecided', failures, history };
}
