import { stepNumberAt } from '../../lab/scenarios/step-numbers.ts';
import { exploration, explore } from '../../runtimes/check/explore.ts';
import type { Action } from '../../runtimes/check/process/action.ts';
import type { WorldState } from '../../runtimes/check/process/layout.ts';
import type { Budgets } from '../../runtimes/check/process/options.ts';
import type { Violation } from '../../runtimes/check/result.ts';
import { startLike } from '../open.ts';
import type { Branches } from '../runs/branches.ts';
import type { Edit } from '../runs/run.ts';
import { checkedSystem, type ProtocolModule } from '../runs/system.ts';
import { type NothingFound, nothingFound } from './verdict.ts';

export type SearchOutcome =
  /** The search found a violation of `property`. `choices` names the events on a shortest path to that violation. */
  | {
      readonly type: 'found';
      readonly property: string;
      readonly choices: readonly string[];
      readonly states: number;
      /** Whether the module's `prune` function has left out runs, among which there may be a shorter path. */
      readonly isPruned: boolean;
    }
  | NothingFound;

const STATES_MAX = 400_000;

/**
 * Model checks from the run's current step, up to `STATES_MAX` states. Periodically yields the number of states
 * explored.
 * @param budgets  the faults and timers to allow from that step on. Default: the protocol's own budgets
 */
export function* searchFrom(run: Branches, budgets?: Budgets): Generator<number, SearchOutcome, void> {
  const searched = run.prepareSearch(budgets);
  if (searched === null)
    throw new Error(
      `The run ends at step ${stepNumberAt(run.branch.trace, run.at)} with an error. Check from an earlier step.`,
    );
  const { model, start } = searched;
  const search = exploration({ ...model, initial: () => [start] }, { limits: { states: STATES_MAX } });
  let next = search.next();
  while (!next.done) {
    yield next.value.states;
    next = search.next(true);
  }
  const { violations, cuts, states } = next.value;
  const violation = violations.find((each) => each.type !== 'goal');
  if (violation === undefined) return nothingFound(next.value);
  const property = violation.type === 'error' ? violation.reason : violation.property;
  const choices = choicesOf(run, actionsOf(violation));
  if (choices === null)
    throw new Error(
      `the model checker found a violation of '${property}', but its counterexample does not replay in this run`,
    );
  return { type: 'found', property, choices, states, isPruned: cuts.some(({ by }) => by === 'prune') };
}

/**
 * If processes make choices as they start, a bug may need one particular initial state. Returns the edits of a link
 * that opens the initial state of the shortest counterexample.
 */
export function failingStart(subject: string, module: ProtocolModule): readonly Edit[] {
  const { reducedModel, model: manual, budgets } = checkedSystem(module);
  const model = reducedModel?.(budgets) ?? manual;
  const violation = explore(model, { limits: { states: STATES_MAX } }).violations.find((each) => each.type !== 'goal');
  return violation === undefined ? [] : startLike(subject, module, model, violation.run.start).branch.edits;
}

export type Found = Exclude<Violation<WorldState, Action>, { readonly type: 'goal' }>;

export function actionsOf(violation: Found): readonly Action[] {
  const actions = violation.run.steps.map(({ action }) => action);
  if (violation.type === 'eventually') return [...actions, ...violation.cycle.map(({ action }) => action)];
  return violation.type === 'error' && violation.attempted !== null ? [...actions, violation.attempted] : actions;
}

/**
 * Executes the model checker's actions in the run and returns their choice names, or null if an action is not enabled.
 */
export function choicesOf(run: Branches, actions: readonly Action[]): readonly string[] | null {
  const names: string[] = [];
  for (const action of actions) {
    const text = run.system.model.describeAction?.(action);
    const choice = run.choices().find((each) => each.text === text);
    if (choice === undefined) return null;
    run.take(choice);
    names.push(choice.name);
  }
  return names;
}
