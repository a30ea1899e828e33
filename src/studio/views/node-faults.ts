/**
 * Recognizes two faults for which the runtimes have no event. The catalogue models a permanent crash as a restart that
 * runs nothing, and a lost disk as an input.
 */
import type { NodeId } from '../../kernel/address.ts';
import type { Message, NodeDefinition } from '../../kernel/process.ts';
import type { Trace, TraceHeader } from '../../kernel/traces/trace.ts';
import { SUBJECT } from '../../protocols/entry.ts';
import { staysDown } from '../../protocols/recovery.ts';
import type { Action } from '../../runtimes/check/process/action.ts';

export type Definitions = ReadonlyMap<NodeId, NodeDefinition>;

export const STAYS_DOWN = 'stays down';
export const LOSES_DISK = 'loses its disk';

/** For each catalogue entry that has one, the type of the input that empties a node's disk. */
const DISK_LOSSES: ReadonlyMap<string, string> = new Map([
  ['chunk-store', 'destroy'],
  ['erasure-coding', 'lose-disk'],
]);

export function diskLossOf({ subject }: TraceHeader): Message['type'] | undefined {
  return DISK_LOSSES.get(SUBJECT.exec(subject)?.[1] ?? '');
}

/** Describes an action that follows the first `at` steps, if it is one of the two faults. */
export function titleOfFault(action: Action, trace: Trace, at: number, definitions: Definitions): string | undefined {
  if (action.type === 'input' && action.contents.message.type === diskLossOf(trace.header))
    return `${action.node} ${LOSES_DISK}`;
  if (action.type !== 'node' || action.event.type !== 'boot') return undefined;
  const { node } = action;
  const boots = trace.steps.slice(0, at).filter((step) => 'node' in step && step.type === 'boot' && step.node === node);
  return staysDown(definitions.get(node), boots.length + 1) ? `${node} ${STAYS_DOWN}` : undefined;
}
