import type { Address, NodeId } from '../../kernel/address.ts';
import { print } from '../../kernel/data/print.ts';
import type { NodeDefinition } from '../../kernel/process.ts';
import { Replay } from '../../kernel/traces/replay.ts';
import type { Trace } from '../../kernel/traces/trace.ts';
import { ABSENT, fieldsOf, partAt } from './state-parts.ts';

/** A new value of a field in a process's state. */
export interface Change {
  /** The step that set the value, counted from 1 like `Run.at`. */
  readonly at: number;
  readonly process: Address;
  /** The field's new value: a number as is, and any other value formatted as a string. */
  readonly value: number | string;
}

/** Replays a trace and returns every change of the field at `path`, in every process. */
export function changesOf(
  trace: Trace,
  definitions: ReadonlyMap<NodeId, NodeDefinition>,
  path: readonly string[],
): readonly Change[] {
  const replay = new Replay(definitions);
  const values = new Map<Address, number | string>();
  const changes: Change[] = [];
  for (const [index, step] of trace.steps.entries()) {
    replay.take(step);
    if (!('process' in step)) continue;
    const part = partAt(fieldsOf(replay.process(step.process)), path);
    if (part === ABSENT) {
      values.delete(step.process);
      continue;
    }
    const value = typeof part === 'number' ? part : print(part);
    if (values.get(step.process) === value) continue;
    values.set(step.process, value);
    changes.push({ at: index + 1, process: step.process, value });
  }
  return changes;
}
