/**
 * Decides whether a run of a lesson's buggy variant shows the lesson's bug. Enough faults break the correct protocol
 * too, so a violation counts only if it still happens without the faults that the protocol need not tolerate.
 */
import { stepNumberAt } from '../../lab/scenarios/step-numbers.ts';
import { type Action, describeAction } from '../../runtimes/check/process/action.ts';
import { runOfTrace } from '../../runtimes/check/process/run-trace.ts';
import { Branches } from '../runs/branches.ts';
import type { Run } from '../runs/run.ts';
import { withoutSteps } from './lesson.ts';

/**
 * - `otherViolation`: a property is violated, but only because of a fault that the protocol need not tolerate.
 * - `undecided`: the violation is in a branch of a simulated run. There the user can also reorder messages and fire
 *   timers early, whatever the protocol assumes.
 */
export type Reproduction = 'noViolation' | 'otherViolation' | 'undecided' | 'bug';

/** Judges the run up to its current step. */
export function reproductionIn({ system, branch, at }: Pick<Run, 'system' | 'branch' | 'at'>): Reproduction {
  const violated = branch.violations.filter((violation) => violation.at <= at).map(({ property }) => property);
  if (violated.length === 0) return 'noViolation';
  // The simulator injects only the faults that the protocol must tolerate, and its run ends at its violation.
  if (system.isTimed)
    return branch.edits.some((edit) => edit.at < (branch.violations[0]?.at ?? 0)) ? 'undecided' : 'bug';
  const model = system.searchModel(branch.sceneAt(0).replay, system.tolerated);
  const boots = withoutSteps(branch.trace);
  const start = { at: boots.steps.length, state: runOfTrace(model, boots).start };
  const tolerated = new Branches({ ...system, model }, boots, [start], true);
  const actions = runOfTrace(system.model, branch.trace).steps.map(({ action }) => action);
  for (const action of actions.slice(0, stepNumberAt(branch.trace, at))) {
    const choices = tolerated.choices();
    const [choice] = [action, withoutDuplicate(action)].flatMap((each) =>
      choices.filter(({ text }) => text === describeAction(each)),
    );
    if (choice !== undefined) tolerated.take(choice);
  }
  return tolerated.branch.violations.some(({ property }) => violated.includes(property)) ? 'bug' : 'otherViolation';
}

function withoutDuplicate(action: Action): Action {
  return action.type === 'deliver' ? { ...action, duplicate: false } : action;
}
