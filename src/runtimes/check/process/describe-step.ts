import { address, type NodeId } from '../../../kernel/address.ts';
import { diff } from '../../../kernel/data/diff.ts';
import { print } from '../../../kernel/data/print.ts';
import type { Effect } from '../../../kernel/process.ts';
import type { TraceStep } from '../../../kernel/traces/trace.ts';
import { describeChange } from '../describe-change.ts';
import { type Action, describeTimer } from './action.ts';
import { COUNTERS, type WorldState } from './layout.ts';
import { NEVER_BOOTED, type NodeState } from './node-state.ts';
import { type NodeEnvironment, type NodeEvent, traceOf } from './node-stepper.ts';
import type { TransitionCache } from './transition-cache.ts';

/**
 * An event at the node with the given index, and the values that `choose` (a process's nondeterministic choice)
 * returned while the event was handled.
 */
export interface NodeEventChoice {
  readonly index: number;
  readonly event: NodeEvent;
  readonly chosen: readonly number[];
}

export function toNodeEvent(action: Exclude<Action, { readonly type: 'drop' | 'cut' }>): NodeEventChoice {
  switch (action.type) {
    case 'node':
      return { index: action.index, event: action.event, chosen: action.transition.doings.chosen };
    case 'deliver':
    case 'input': {
      const event: NodeEvent = { type: 'deliver', message: action.contents };
      return { index: action.index, event, chosen: action.transition.doings.chosen };
    }
    case 'failure':
      return { index: action.index, event: action.event, chosen: [] };
    default:
      return action satisfies never;
  }
}

/** Describes a step with one line for each effect and each changed field. */
export function describeStep(cache: TransitionCache, before: WorldState, action: Action): readonly string[] {
  if (action.type === 'drop' || action.type === 'cut') return [];
  const { index, event, chosen } = toNodeEvent(action);
  const state = cache.states.get(before[index] as number);
  const environment = cache.environments[index] as NodeEnvironment;
  const lines = describeEffects(traceOf(state, event, environment, { at: 0, chosen }));
  if (!('transition' in action) || event.type === 'crash') return lines;
  return [...lines, ...describeChanges(environment.node, state, cache.states.get(action.transition.state))];
}

/** Describes the initial boot of every node, with one line for each effect and each process. */
export function describeStart(cache: TransitionCache, start: WorldState): readonly string[] {
  return cache.nodes.flatMap((node, index) => {
    const state = cache.states.get(start[index] as number);
    return [...describeEffects(bootOf(cache, index, start)), ...describeChanges(node, NEVER_BOOTED, state)];
  });
}

/**
 * Returns the trace steps of a node's first boot. If processes make nondeterministic choices as they start, picks the
 * boot that leads to the initial state `start`.
 */
export function bootOf(cache: TransitionCache, index: number, start: WorldState): TraceStep[] {
  const event: NodeEvent = { type: 'boot' };
  const blank = cache.states.id(NEVER_BOOTED);
  const boots = cache.transitions(index, blank, event).filter(({ state }) => state === start[index]);
  // Boots with the same state can differ in what they send. The right one sends the most of what is in flight.
  const inFlight = start.slice(cache.nodes.length + COUNTERS);
  const fitting = boots.filter(({ sent }) => sent.every((message) => inFlight.includes(message)));
  const boot = fitting.sort((a, b) => b.sent.length - a.sent.length)[0] ?? boots[0];
  if (boot === undefined)
    throw new Error(
      `cannot describe the run: booting node '${cache.nodes[index]}' does not produce the run's initial state; the run may belong to another model`,
    );
  return traceOf(NEVER_BOOTED, event, cache.environments[index] as NodeEnvironment, {
    at: 0,
    chosen: boot.doings.chosen,
  });
}

function describeEffects(steps: readonly TraceStep[]): string[] {
  return steps.flatMap((step) => {
    if (!('process' in step)) return [];
    const lines = step.effects.map((effect) => `${step.process} ${describeEffect(effect)}`);
    return step.error === undefined ? lines : [...lines, ...describeError(step.process, step.error)];
  });
}

function describeChanges(node: NodeId, before: NodeState, after: NodeState): string[] {
  const lines: string[] = [];
  for (const [name, process] of after.processes) {
    const at = address(node, name);
    const earlier = before.processes.get(name);
    if (earlier === undefined) lines.push(`${at} is ${print(process)}`);
    else for (const change of diff(earlier, process)) lines.push(`${at}: ${describeChange(change)}`);
  }
  return lines;
}

export function describeEffect(effect: Effect): string {
  switch (effect.type) {
    case 'send':
      return `sends ${print(effect.message)} to ${effect.to}${effect.early ? ', early' : ''}`;
    case 'setTimer':
      return `sets ${describeTimer(effect.timer)} to ${describeLength(effect.minMs, effect.maxMs)}`;
    case 'cancelTimer':
      return `cancels ${describeTimer(effect.timer)}`;
    case 'persist':
      return `persists ${print(effect.record)}`;
    case 'checkpoint':
      return `checkpoints its log as ${print(effect.records)}`;
    case 'flush':
      return `flushes its storage, with the completion message ${print(effect.done)}`;
    case 'spawn':
      return `spawns '${effect.name}' from ${print(effect.argument)}`;
    case 'retire':
      return `retires '${effect.name}'`;
    case 'output':
      return `outputs ${print(effect.output)}${effect.early ? ', early' : ''}`;
    default:
      return effect satisfies never;
  }
}

function describeLength(minMs: number, maxMs: number): string {
  return minMs === maxMs ? `${minMs} ms` : `${minMs} to ${maxMs} ms`;
}

/** Describes a handler's error. The later lines of its message, such as a program's traceback, are indented. */
export function describeError(process: string, error: string): string[] {
  const [first, ...rest] = error.split('\n');
  return [`${process} throws: ${first}`, ...rest.map((line) => `  ${line}`)];
}
