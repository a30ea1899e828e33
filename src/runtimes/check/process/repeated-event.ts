import { processOf } from '../../../kernel/address.ts';
import { type Culprit, handlerOf } from '../../../kernel/determinism/handler.ts';
import { kindOfEvent, type RepeatableStep } from '../../../kernel/determinism/repeat.ts';
import type { Event } from '../../../kernel/process.ts';
import type { NodeState } from './node-state.ts';
import { branches, type NodeEnvironment, type NodeEvent } from './node-stepper.ts';

/** Returns the kind by which an event is sampled for repetition, or null if the event runs no protocol code. */
export function kindOfNodeEvent(event: NodeEvent): string | null {
  if (event.type === 'boot') return event.type;
  const target = targetOf(event);
  return target === null ? null : `${target.process} ${kindOfEvent(target.event)}`;
}

/** Returns an event in a node state as a step that the determinism check can execute again. */
export function repeatableEvent(state: NodeState, event: NodeEvent, environment: NodeEnvironment): RepeatableStep {
  return {
    execute: () => branches(state, event, environment),
    culprit: () => culpritOf(state, event, environment),
    shorten: (path) => path.replace(/^\[\d+\]\.?(?:state\.)?/, '').replace(/^processes\.get\(".*?"\)/, 'this'),
  };
}

function culpritOf(state: NodeState, event: NodeEvent, { node }: NodeEnvironment): Culprit {
  const target = targetOf(event);
  const process = target === null ? undefined : state.processes.get(target.process);
  if (target !== null && process !== undefined) return handlerOf(process, target.event);
  return { name: `the boot of node '${node}' (its definition, constructors, onRecord or onStart)`, origin: null };
}

/** Returns the name of the process that handles a node's event, and the event as that process sees it. */
function targetOf(event: NodeEvent): { readonly process: string; readonly event: Event } | null {
  if (event.type === 'timer')
    return { process: event.timer.process, event: { type: 'timer', timer: event.timer.timer } };
  if (event.type !== 'deliver' && event.type !== 'local') return null;
  const { from, to, message } = event.message;
  return { process: processOf(to), event: { type: 'message', from, message } };
}
