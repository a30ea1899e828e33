/**
 * Finds messages that circulate forever. A liveness property misses them once it has been satisfied, and the search
 * never ends if they multiply or count their hops. So from each state one fair run is followed, without timers, inputs
 * or faults, and the network must fall silent. A run stops at a state from which an earlier run did, so the cost is
 * about one step per state.
 */
import type { SentMessage } from '../../../kernel/node.ts';
import type { Fingerprint } from '../fingerprint.ts';
import type { Divergence, PrintedModel, Step } from '../model.ts';
import { NO_PARENT, VisitedSet } from '../visited.ts';
import type { Action } from './action.ts';
import type { WorldState } from './layout.ts';
import type { Quiescence } from './options.ts';
import type { CheckedWorld } from './world.ts';

/** A correct run can be long: a ring election among 20 nodes takes 210 steps, and a client's workload adds to that. */
const STEPS_MAX = 5_000;
/** The counterexample has only the start of the run. */
const SHOWN_STEPS = 100;

type Steps = Pick<PrintedModel<WorldState, Action>, 'actions' | 'next' | 'fingerprint' | 'prune'> & {
  readonly inFlight: (state: WorldState) => readonly SentMessage[];
  readonly world: (state: WorldState) => CheckedWorld<unknown>;
};

export function divergenceOf(model: Steps, { except, timers = [] }: Quiescence): Divergence<WorldState, Action> {
  const seen = new VisitedSet();
  /** The states of `seen` from this number on belong to the current run. All earlier states fall silent. */
  let silentCount = 0;
  const fingerprint: Fingerprint = { high: 0, low: 0 };
  const isKnownToEnd = (state: WorldState): boolean => {
    model.fingerprint(state, fingerprint);
    const number = seen.add(fingerprint, NO_PARENT);
    return number < 0 && -1 - number < silentCount;
  };
  const isExempt = (state: WorldState): boolean =>
    except !== undefined && model.inFlight(state).every(({ message }) => except(message, model.world(state)));
  let hasDiverged = false;

  return (start) => {
    if (hasDiverged) return null;
    const steps: Step<WorldState, Action>[] = [];
    const lastTaken = new Map<unknown, number>();
    const turnOf = (action: Action): number => lastTaken.get(sourceOf(action)) ?? -1;
    let state = start;
    for (let count = 1; !isKnownToEnd(state) && !isExempt(state) && !model.prune?.(state); count += 1) {
      const enabled = model.actions(state).filter((action) => passesOn(action, timers));
      if (enabled.length === 0) break;
      const action = enabled.reduce((a, b) => (turnOf(b) < turnOf(a) ? b : a));
      lastTaken.set(sourceOf(action), count);
      state = model.next(state, action) ?? state;
      if (count <= SHOWN_STEPS) steps.push({ action, state });
      if (count < STEPS_MAX) continue;
      hasDiverged = true;
      const reason = `messages have been passed on for the last ${SHOWN_STEPS} steps, and still circulate ${STEPS_MAX - SHOWN_STEPS} steps later`;
      return { property: 'messagesDieOut', reason, steps };
    }
    silentCount = seen.size;
    return null;
  };
}

function passesOn(action: Action, timers: readonly string[]): boolean {
  if (action.type === 'deliver') return !action.duplicate && action.corrupted === undefined;
  if (action.type !== 'node') return false;
  const { event } = action;
  if (event.type !== 'timer') return event.type !== 'crash' && event.type !== 'boot';
  const { timer } = event.timer;
  return timers.includes(typeof timer === 'string' ? timer : timer.type);
}

/** The messages in flight and the nodes take turns. */
function sourceOf(action: Action): unknown {
  return action.type === 'node' ? action.node : action.type === 'deliver' && action.message;
}
