/** Executes a solution from the states that a trace has recorded, for the studio. */
import type { NodeId } from '../../kernel/address.ts';
import { assert } from '../../kernel/assert.ts';
import { clone } from '../../kernel/data/clone.ts';
import { equal } from '../../kernel/data/equal.ts';
import { type AnyProcess, type NodeDefinition, processesOf, step } from '../../kernel/process.ts';
import { MemoryStorage } from '../../kernel/storage/memory-storage.ts';
import { recordedNodes, snapshotOf, updatesBetween } from '../../kernel/traces/recorded-state.ts';
import { Replay } from '../../kernel/traces/replay.ts';
import type { ProcessStep, Trace, TraceStep } from '../../kernel/traces/trace.ts';
import { ProgramError } from '../external/index.ts';
import { APP, LabError } from './lab.ts';

type Nodes = ReadonlyMap<NodeId, NodeDefinition>;

/** Returns a node's process with the fields that a trace has recorded for it. */
export function resumeProcess(nodes: Nodes, node: NodeId, fields: unknown): AnyProcess {
  const definition = nodes.get(node);
  if (definition === undefined)
    throw new LabError(`the test has no node '${node}': the trace is from another version of the lab`);
  const process = processesOf(definition, { node, life: 1, storage: () => new MemoryStorage() }).get('');
  assert(process !== undefined, "a solution's node has one unnamed process");
  return Object.assign(process, clone(fields));
}

/**
 * Executes the steps of one event, and returns them with their effects and state updates.
 * @param fields  the recorded fields of the process at which the event happens
 */
export function executeSteps(nodes: Nodes, steps: readonly TraceStep[], fields: unknown): TraceStep[] {
  let current = fields;
  return steps.map((planned) => {
    if (!('process' in planned)) return planned;
    const { executed, after } = executeStep(nodes, planned, current);
    current = after;
    return executed;
  });
}

interface Executed {
  readonly executed: ProcessStep;
  readonly after: unknown;
  readonly error: ProgramError | null;
}

function executeStep(nodes: Nodes, { at, process: self, event }: ProcessStep, fields: unknown): Executed {
  const process = resumeProcess(nodes, self, fields);
  let result: Pick<ProcessStep, 'effects' | 'error'>;
  let error: ProgramError | null = null;
  try {
    result = { effects: step(process, clone(event), { self, now: at, choose: () => 0 }) };
  } catch (thrown) {
    if (!(thrown instanceof ProgramError)) throw thrown;
    error = thrown;
    result = { effects: [], error: thrown.message };
  }
  const after = snapshotOf(process);
  const updates = updatesBetween(fields, after);
  const executed = { at, process: self, event, choices: [], ...result, ...(updates.length > 0 && { updates }) };
  return { executed, after, error };
}

/** Of a long trace, this many steps at each end are compared. */
const STEPS_COMPARED = 1_000;

export interface ChangedStep {
  /** Counted from 1. */
  readonly step: number;
  /** How the solution now fails in this step, or null. */
  readonly error: ProgramError | null;
}

/** Returns the first step of a trace for which the solution now gives another result, or null. */
export function findChangedStep(nodes: Nodes, trace: Trace): ChangedStep | null {
  const replay = new Replay(recordedNodes(trace));
  for (const [index, recorded] of trace.steps.entries()) {
    const isCompared = index < STEPS_COMPARED || index >= trace.steps.length - STEPS_COMPARED;
    if (isCompared && 'process' in recorded && recorded.process !== APP) {
      const { executed, error } = executeStep(nodes, recorded, snapshotOf(replay.process(recorded.process) ?? {}));
      // An error's text has paths and addresses, which may differ.
      const resultOf = (each: ProcessStep): unknown => (each.error === undefined ? [each.effects, each.updates] : null);
      if (!equal(resultOf(executed), resultOf(recorded))) return { step: index + 1, error };
    }
    replay.take(recorded);
  }
  return null;
}
