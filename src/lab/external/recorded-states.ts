import { type Address, type NodeId, nodeOf } from '../../kernel/address.ts';
import type { NodeDefinition } from '../../kernel/process.ts';
import { snapshotOf, updatesBetween } from '../../kernel/traces/recorded-state.ts';
import { Replay } from '../../kernel/traces/replay.ts';
import type { Trace } from '../../kernel/traces/trace.ts';

/** Why a trace with recorded states is shown, but cannot be continued. */
export const SHOWN_AS_RECORDED =
  'The steps and states of this run are shown as they were recorded. Nothing is executed.';

/**
 * Returns the trace with the state of every process after each of its steps, so that `coterie replay` and
 * `coterie studio` can show it without any program or module. Executes the trace once to get the states.
 */
export function withRecordedStates(trace: Trace, nodes: ReadonlyMap<NodeId, NodeDefinition>): Trace {
  const replay = new Replay(nodes);
  const states = new Map<Address, unknown>();
  const steps = trace.steps.map((step) => {
    const process = replay.take(step)?.process;
    if ('node' in step) {
      for (const at of states.keys())
        if (nodeOf(at) === step.node && replay.process(at) === undefined) states.delete(at);
    }
    if (!('process' in step) || process === undefined) return step;
    const state = snapshotOf(process);
    const updates = updatesBetween(states.get(step.process) ?? {}, state);
    states.set(step.process, state);
    return updates.length === 0 ? step : { ...step, updates };
  });
  return { header: { ...trace.header, hasStates: true }, steps };
}
