/**
 * Decides whether one run violates a liveness property, by the model checker's rule: the property has never held, and
 * the run can stay in its last state, or repeat its last steps, without breaking weak fairness.
 */
import { equal } from '../../kernel/data/equal.ts';
import type { WorldState } from '../../runtimes/check/process/layout.ts';
import type { Violation } from './run.ts';
import type { StudioModel } from './system.ts';

/** @param states  the initial state, and the state after each step */
export function livenessViolations(
  model: StudioModel,
  states: readonly WorldState[],
): readonly Omit<Violation, 'at'>[] {
  const pending = Object.keys(pendingProperties(model, states));
  const last = states.length - 1;
  // Of the cycles that end in the last state, the longest is fair if any is.
  const first = states.findIndex((state) => equal(state, states[last]));
  if (pending.length === 0 || !isFair(model, states.slice(first))) return [];
  const reason =
    first === last
      ? `the run can end at step ${last} without reaching it`
      : `the run can loop from step ${last} back to step ${first} forever, without reaching it`;
  return pending.map((property) => ({ property, reason }));
}

/** Returns the model's liveness properties that hold in none of `states`. */
export function pendingProperties(
  { properties }: StudioModel,
  states: readonly WorldState[],
): Readonly<Record<string, (state: WorldState) => boolean>> {
  return Object.fromEntries(Object.entries(properties?.eventually ?? {}).filter(([, holds]) => !states.some(holds)));
}

/**
 * Whether a cycle takes each action that is enabled in all of its states. Faults need never be taken.
 * @param cycle  begins and ends with the same state. A single state stands for a run that stays there
 */
function isFair(model: StudioModel, cycle: readonly WorldState[]): boolean {
  let starved: ReadonlySet<string> | null = null;
  for (const [index, state] of cycle.entries()) {
    const enabled = new Set<string>();
    const taken = new Set<string>();
    for (const action of model.actions(state)) {
      if (action.type === 'failure') return false; // the model checker reports the error instead
      const kind = model.fairness?.(action) ?? null;
      if (kind === null) continue;
      const next = model.next(state, action);
      if (!equal(next, state)) enabled.add(kind);
      if (equal(next, cycle[index + 1])) taken.add(kind);
    }
    // A timer that waits for the messages in flight counts as enabled.
    for (const action of model.delayed?.(state) ?? []) enabled.add(model.fairness?.(action) ?? '');
    starved = enabled.intersection(starved ?? enabled).difference(taken);
  }
  return starved?.size === 0;
}
