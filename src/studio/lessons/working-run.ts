/** Chooses the run with which a lesson that has no walkthrough shows the correct protocol working. */
import type { Trace } from '../../kernel/traces/trace.ts';
import type { Lesson } from '../../protocols/entry.ts';
import { explore } from '../../runtimes/check/explore.ts';
import type { Run, Step } from '../../runtimes/check/model.ts';
import type { Action } from '../../runtimes/check/process/action.ts';
import { describeAction, describeEvent } from '../../runtimes/check/process/action.ts';
import type { WorldState } from '../../runtimes/check/process/layout.ts';
import type { ProcessModel } from '../../runtimes/check/process/process-model.ts';
import { traceOfRun } from '../../runtimes/check/process/run-trace.ts';
import type { ProtocolModule } from '../runs/system.ts';
import { modelOf } from './lesson.ts';

const STEPS_MAX = 30;

type RunChoice = Pick<Lesson, 'workingGoal' | 'workingSteps'>;

export function workingTrace(name: string, module: ProtocolModule, choice: RunChoice): Trace {
  const { model, run } = workingRun(module, choice);
  return traceOfRun(model, run, { subject: name });
}

export interface WorkingRun {
  readonly model: ProcessModel<unknown>;
  readonly run: Run<WorldState, Action>;
}

/** Returns a shortest run that reaches the lesson's `workingGoal`, or a run without faults if it names no goal. */
export function workingRun(module: ProtocolModule, { workingGoal, workingSteps = STEPS_MAX }: RunChoice): WorkingRun {
  if (workingGoal !== undefined) {
    const model = modelOf(module);
    return { model, run: witness(model, workingGoal) };
  }
  const { obsolete: _, ...check } = module.check ?? {};
  const model = modelOf({ ...module, check: { ...check, budgets: {}, reduce: false } });
  return { model, run: faultFreeRun(model, workingSteps) };
}

/** Searches for the goal as if it were a violation, so that the search stops at the first state that reaches it. */
function witness(model: ProcessModel<unknown>, goal: string): Run<WorldState, Action> {
  const goals = model.properties?.goals ?? {};
  const isReached = goals[goal];
  if (isReached === undefined)
    throw new Error(
      `workingGoal must be one of the protocol's goals: ${Object.keys(goals).join(', ')} (got '${goal}')`,
    );
  const invariants = { [goal]: (state: WorldState) => (isReached(state) ? 'reached' : null) };
  const [found] = explore({ ...model, properties: { invariants } }).violations;
  if (found?.type !== 'invariant') throw new Error(`the model checker found no run that reaches the goal '${goal}'`);
  return found.run;
}

/**
 * Always takes the event that has been enabled the longest, and fires a timer only when nothing else can happen. No
 * state is visited twice, so a periodic protocol stops after one period.
 */
function faultFreeRun(model: ProcessModel<unknown>, stepsMax: number): Run<WorldState, Action> {
  const [start] = model.initial();
  if (start === undefined) throw new Error('the protocol has no initial state');
  const steps: Step<WorldState, Action>[] = [];
  const visited = new Set([start.join()]);
  let enabledSince = new Map<string, number>();
  let state = start;
  while (steps.length < stepsMax) {
    const actions = model.actions(state);
    enabledSince = new Map(actions.map(keyOf).map((key) => [key, enabledSince.get(key) ?? steps.length]));
    const rankOf = (action: Action): number =>
      (enabledSince.get(keyOf(action)) ?? 0) + (isTimer(action) ? stepsMax : 0);
    const step = firstNewStep(
      model,
      state,
      actions.toSorted((a, b) => rankOf(a) - rankOf(b)),
      visited,
    );
    if (step === null) break;
    enabledSince.delete(keyOf(step.action));
    visited.add(step.state.join());
    steps.push(step);
    state = step.state;
  }
  return { start, steps };
}

function firstNewStep(
  model: ProcessModel<unknown>,
  before: WorldState,
  actions: readonly Action[],
  visited: ReadonlySet<string>,
): Step<WorldState, Action> | null {
  for (const action of actions) {
    const state = model.next(before, action);
    if (state !== null && !visited.has(state.join())) return { action, state };
  }
  return null;
}

/** Identifies an event across states. Actions that differ only in the results of `choose` are the same event. */
function keyOf(action: Action): string {
  return action.type === 'node' ? describeEvent(action.node, action.event) : describeAction(action);
}

function isTimer(action: Action): boolean {
  return action.type === 'node' && action.event.type === 'timer';
}
