/** Reads the logical timestamps of a run's events, for the diagram. */
import { address, type NodeId } from '../../kernel/address.ts';
import type { NodeDefinition } from '../../kernel/process.ts';
import { Replay } from '../../kernel/traces/replay.ts';
import type { Trace } from '../../kernel/traces/trace.ts';

/** Longer runs get no timestamps, because reading them takes a replay of the whole run. */
const STEPS_MAX = 20_000;

/**
 * Returns, for each step that handles a message or timer, the logical clock of its process afterwards. By convention,
 * that is the field `time`. Other steps have null, and a run without clocks gives an empty array.
 */
export function timestampsOf({ steps }: Trace, nodes: ReadonlyMap<NodeId, NodeDefinition>): readonly (string | null)[] {
  if (steps.length > STEPS_MAX) return [];
  const replay = new Replay(nodes);
  const timestamps: (string | null)[] = [];
  let hasClocks = false;
  for (const step of steps) {
    const process = replay.take(step)?.process;
    const timestamp =
      process !== undefined && 'time' in process ? formatTimestamp(process.time, [...nodes.keys()]) : null;
    const isEvent = 'process' in step && (step.event.type === 'message' || step.event.type === 'timer');
    hasClocks ||= timestamp !== null;
    // The first processes have started by now. Most runs have no clocks, and need no further replay.
    if (isEvent && !hasClocks) return [];
    timestamps.push(isEvent ? timestamp : null);
  }
  return timestamps;
}

/** Formats a Lamport timestamp, a vector in the order of the nodes, or a hybrid timestamp. */
function formatTimestamp(time: unknown, nodes: readonly NodeId[]): string | null {
  if (typeof time === 'number') return String(time);
  if (time instanceof Map) return `[${nodes.map((node) => time.get(address(node)) ?? 0).join(',')}]`;
  if (typeof time === 'object' && time !== null && 'ms' in time && 'count' in time)
    return `(${time.ms}, ${time.count})`;
  return null;
}
