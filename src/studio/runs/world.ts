import { type Address, type NodeId, nodeOf, processOf } from '../../kernel/address.ts';
import { offspringOf } from '../../kernel/child-processes.ts';
import { equal } from '../../kernel/data/equal.ts';
import type { SentMessage } from '../../kernel/node.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import type { TraceStep } from '../../kernel/traces/trace.ts';
import type { Action } from '../../runtimes/check/process/action.ts';
import { toNodeEvent } from '../../runtimes/check/process/describe-step.ts';
import type { WorldState } from '../../runtimes/check/process/layout.ts';
import type { NodeState } from '../../runtimes/check/process/node-state.ts';
import { stepsOf } from '../../runtimes/check/process/run-trace.ts';
import type { Scene, Written } from './player.ts';
import type { StudioModel } from './system.ts';

/**
 * Converts the system state at a step of any run (`scene`) into a model checker state, from which any enabled action
 * can be executed. Traces do not record when writes are synced, so all earlier writes count as durable.
 */
export function stateAt(model: StudioModel, scene: Scene, inFlight: readonly SentMessage[]): WorldState {
  const nodes = new Map(
    model.cache.environments.map(({ node, definition }) => {
      const state = nodeAt(node, scene);
      return [node, definition.spawn === undefined ? state : withChildren(state, node, scene)];
    }),
  );
  return model.stateOf({ nodes, inFlight, history: null, inputs: 0, cut: 0 });
}

/** The trace steps that an action produced, and the resulting state. `after` is null if a process threw. */
export interface Stepped {
  readonly steps: readonly TraceStep[];
  readonly after: WorldState | null;
}

/** Executes an enabled action. `nowMs` is the clock of the action's node, or null in an untimed system. */
export function stepped(
  model: StudioModel,
  state: WorldState,
  action: Action,
  { atMs, nowMs }: { readonly atMs: number; readonly nowMs: number | null },
): Stepped {
  const [before, taken] = nowMs === null ? [state, action] : atTime(model, state, action, nowMs);
  const steps = stepsOf(model.cache, before, taken, atMs);
  return { steps, after: taken.type === 'failure' ? null : model.next(before, taken) };
}

/** Returns the state and action with the node's clock advanced to `nowMs`. */
function atTime({ cache }: StudioModel, state: WorldState, action: Action, nowMs: number): [WorldState, Action] {
  if (action.type === 'drop' || action.type === 'cut') return [state, action];
  const { index, event, chosen } = toNodeEvent(action);
  const node = cache.states.get(state[index] ?? -1);
  const id = cache.states.id({ ...node, now: Math.max(node.now, nowMs) });
  const before = state.with(index, id);
  try {
    const transitions = cache.transitions(index, id, event);
    const transition = transitions.find(({ doings }) => equal(doings.chosen, chosen)) ?? transitions[0];
    if (transition === undefined) return [before, action];
    return [before, action.type === 'failure' ? { ...action, type: 'node', transition } : { ...action, transition }];
  } catch (error) {
    return [before, { type: 'failure', node: cache.nodes[index] ?? '', index, event, error }];
  }
}

function nodeAt(node: NodeId, scene: Scene): NodeState {
  const { replay, local, written, flushes } = scene;
  const own = <T>(all: Iterable<readonly [Address, T]>): (readonly [string, T])[] =>
    [...all].filter(([at]) => nodeOf(at) === node).map(([at, value]) => [processOf(at), value]);
  const processes = new Map<string, AnyProcess>(own(replay.processes()));
  return {
    now: replay.clockMs(node),
    up: processes.size > 0,
    lives: replay.life(node),
    processes,
    timers: scene.timersAt(node).map(({ key: _, ...timer }) => timer),
    local: local.get(node) ?? [],
    records: new Map(own(written).map(([process, last]) => [process, recordsOf(last)])),
    unsynced: [],
    held: [],
    flushes: own(flushes).flatMap(([process, waiting]) => waiting.map((done) => ({ process, done }))),
    storages: new Map(own(replay.storages)),
  };
}

function withChildren(state: NodeState, node: NodeId, { replay }: Scene): NodeState {
  const children = offspringOf(replay.life(node), replay.births(node), state.storages.keys());
  const records = new Map(state.records);
  for (const [name, birth] of children.births) records.set(name, [birth, ...(records.get(name) ?? [])]);
  const flushes = state.flushes.map((flush) => {
    const birth = children.births.get(flush.process);
    return birth === undefined ? flush : { ...flush, storage: birth.storage };
  });
  return { ...state, records, flushes, ...(state.up && { offspring: children }) };
}

export function recordsOf(last: Written | null): readonly unknown[] {
  const records: unknown[] = [];
  for (let each = last; each !== null; each = each.before) records.push(each.record);
  return records.reverse();
}
