import type { NodeId } from '../../../kernel/address.ts';
import { equal } from '../../../kernel/data/equal.ts';
import { NondeterminismError } from '../../../kernel/determinism/error.ts';
import type { Trace, TraceStep } from '../../../kernel/traces/trace.ts';
import { corruptionStep } from '../../../kernel/traces/trace.ts';
import { VERSION } from '../../../kernel/version.ts';
import type { Run, Step } from '../model.ts';
import { type Action, describeAction } from './action.ts';
import { bootOf, toNodeEvent } from './describe-step.ts';
import type { WorldState } from './layout.ts';
import { type NodeEnvironment, type NodeEvent, traceOf } from './node-stepper.ts';
import type { ProcessModel } from './process-model.ts';
import type { TransitionCache } from './transition-cache.ts';

/** Header fields for the trace that `traceOfRun` creates. */
export interface TraceLabels {
  /** Name by which a replay finds the node definitions, such as a module path. */
  readonly subject: string;
  /** Why the trace was saved, such as the violated property. Default: none. */
  readonly reason?: string;
  /** Any other plain data needed to rebuild the model. Default: none. */
  readonly options?: unknown;
}

/**
 * Converts a run of a process model to a trace that can be saved, viewed, or replayed with `replayTrace`. The time of
 * each trace step is its step number in the run.
 *
 * @param attempted  a final action in which a process throws. Default: null.
 */
export function traceOfRun<H>(
  model: ProcessModel<H>,
  run: Run<WorldState, Action>,
  labels: TraceLabels,
  attempted: Action | null = null,
): Trace {
  const { cache } = model;
  const steps = cache.nodes.flatMap((_, index) => bootOf(cache, index, run.start));
  let before = run.start;
  for (const [index, { action, state }] of run.steps.entries()) {
    steps.push(...stepsOf(cache, before, action, index + 1));
    before = state;
  }
  if (attempted !== null) steps.push(...stepsOf(cache, before, attempted, run.steps.length + 1));
  return { header: { format: 'coterie-trace', version: 1, writtenBy: VERSION, origin: 'check', ...labels }, steps };
}

/** Converts one action to trace steps, all with the time `at`. An action such as a boot produces several steps. */
export function stepsOf(cache: TransitionCache, before: WorldState, action: Action, at: number): TraceStep[] {
  if (action.type === 'drop') {
    const { contents, fault } = action;
    return [
      { at, type: 'lost', ...contents, reason: fault ? 'the network loses it' : `it cannot reach ${contents.to}` },
    ];
  }
  if (action.type === 'cut') {
    return [{ at, type: 'note', text: describeAction(action), cut: linksAcross(cache.nodes, action.side) }];
  }
  const { index, event, chosen } = toNodeEvent(action);
  const handled = traceOf(cache.states.get(before[index] as number), event, environmentAt(cache, index), {
    at,
    chosen,
  });
  const steps = [...fatesOf(action, event, at), ...handled];
  const last = steps.at(-1);
  if (
    action.type === 'failure' &&
    action.error instanceof NondeterminismError &&
    last !== undefined &&
    'process' in last
  ) {
    // A handler that gives different results each time does not throw when it is executed only once.
    return steps.with(-1, { ...last, effects: [], error: action.error.message });
  }
  return steps.length === 0 ? [{ at, type: 'note', text: describeAction(action) }] : steps;
}

/** Returns the trace steps for the faults that affect a message as it is delivered. */
function fatesOf(action: Action, event: NodeEvent, at: number): TraceStep[] {
  if ((action.type !== 'deliver' && action.type !== 'failure') || event.type !== 'deliver') return [];
  const { corrupted } = action;
  const sent = corrupted?.original ?? event.message;
  const fates: TraceStep[] = [];
  if (action.type === 'deliver' && action.duplicate)
    fates.push({ at, type: 'duplicated', ...sent, reason: 'the network delivers it twice' });
  if (corrupted !== undefined)
    fates.push(corruptionStep(at, sent, { message: event.message.message, change: corrupted.change }));
  return fates;
}

function linksAcross(nodes: readonly NodeId[], side: readonly NodeId[]): (readonly [NodeId, NodeId])[] {
  const isAcross = (from: NodeId, to: NodeId): boolean => side.includes(from) !== side.includes(to);
  return nodes.flatMap((from) => nodes.filter((to) => isAcross(from, to)).map((to) => [from, to] as const));
}

function environmentAt(cache: TransitionCache, index: number): NodeEnvironment {
  return cache.environments[index] as NodeEnvironment;
}

/**
 * Re-executes a run to detect nondeterministic processes. Describes the first step with a different result, or returns
 * null.
 */
export function unrepeatableStep<H>({ cache }: ProcessModel<H>, run: Run<WorldState, Action>): string | null {
  let before = run.start;
  for (const { action, state } of run.steps) {
    if ('transition' in action) {
      const { index, event } = toNodeEvent(action);
      const again = cache.transitions(index, before[index] as number, event);
      if (!again.some((transition) => transition.state === action.transition.state)) return describeAction(action);
    }
    before = state;
  }
  return null;
}

/**
 * Maps a trace back to a run of the model, for example to continue a search from one of its states. Throws if the model
 * has no such run because its options or processes have changed.
 */
export function runOfTrace<H>(model: ProcessModel<H>, trace: Trace): Run<WorldState, Action> {
  const [boots = [], ...rest] = groupsOf(trace.steps);
  const labels = { subject: trace.header.subject };
  const start = [...model.initial()].find((state) =>
    equal(traceOfRun(model, { start: state, steps: [] }, labels).steps, boots),
  );
  if (start === undefined)
    throw new Error(
      'the trace does not match any initial state of the model: the nodes now boot differently than when the trace was recorded; has the protocol changed?',
    );
  const steps: Step<WorldState, Action>[] = [];
  for (const group of rest) {
    const before = steps.at(-1)?.state ?? start;
    const step = stepLike(model, before, group);
    if (step === null) break;
    steps.push(step);
  }
  return { start, steps };
}

/**
 * Splits trace steps into one group per model action, using the fact that the steps of an action share a timestamp.
 * Group 0 contains the initial boots.
 */
function groupsOf(steps: readonly TraceStep[]): TraceStep[][] {
  const groups: TraceStep[][] = [[]];
  for (const step of steps) {
    const group = groups[step.at] ?? [];
    groups[step.at] = group;
    group.push(step);
  }
  return groups;
}

/**
 * Finds the model step that produces the given trace steps. Returns null if a process throws during that step, because
 * the run ends there.
 */
function stepLike<H>(
  model: ProcessModel<H>,
  before: WorldState,
  group: readonly TraceStep[],
): Step<WorldState, Action> | null {
  const at = group[0]?.at ?? 0;
  for (const action of model.actions(before)) {
    if (!equal(stepsOf(model.cache, before, action, at), group)) continue;
    if (action.type === 'failure') return null;
    const state = model.next(before, action);
    if (state !== null) return { action, state };
  }
  throw new Error(
    `step ${at} of the trace is not possible in the model: the fault budgets, inputs or process code may have changed since the trace was recorded`,
  );
}
