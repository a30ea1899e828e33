import { type Address, type NodeDefinition, type NodeId, print, Replay, type Trace } from '../kernel/index.ts';
import { ABSENT, partAt } from './state-parts.ts';

/** Gives the value that a part of a process's state has from a moment on. */
export interface Change {
  /** Counts as `Run.at` does. */
  readonly at: number;
  readonly process: Address;
  /** Is printed, unless it is a number. */
  readonly value: number | string;
}

/** Follows one part of every process through a run. */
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
    const part = partAt(replay.process(step.process), path);
    if (part === ABSENT) continue;
    const value = typeof part === 'number' ? part : print(part);
    if (values.get(step.process) === value) continue;
    values.set(step.process, value);
    changes.push({ at: index + 1, process: step.process, value });
  }
  return changes;
}
