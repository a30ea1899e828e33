import type { NodeId } from '../../kernel/address.ts';
import { diff } from '../../kernel/data/diff.ts';
import { print } from '../../kernel/data/print.ts';
import type { NodeDefinition } from '../../kernel/process.ts';
import { printable } from '../../kernel/text/printable.ts';
import { describeFrame, framesOf, type StackFrame } from '../../kernel/thrown.ts';
import { describeChoice, describeChoices } from '../../kernel/traces/describe-choice.ts';
import { UNKNOWN_CAUSE } from '../../kernel/traces/recorded-state.ts';
import { type Repeated, type Replay, type ReplayResult, replayTrace } from '../../kernel/traces/replay.ts';
import type { ProcessStep, Trace, TraceStep } from '../../kernel/traces/trace.ts';
import { describeChange } from '../../runtimes/check/describe-change.ts';
import { describeTimer } from '../../runtimes/check/process/action.ts';
import { describeEffect, describeError } from '../../runtimes/check/process/describe-step.ts';

/** A trace step in readable form: the event, and one line of detail for each effect or state change. */
export interface DescribedStep {
  /** 1-based position in the trace. */
  readonly number: number;
  readonly atMs: number;
  readonly what: string;
  readonly details: readonly string[];
  /** Stack frames of the error, if the step threw. */
  readonly frames?: readonly StackFrame[];
}

const CHANGES_SHOWN = 8;

/** Replays a trace and describes the selected steps. Stops where the replay diverges from the recording. */
export function describeTrace(
  trace: Trace,
  nodes: ReadonlyMap<NodeId, NodeDefinition>,
  isSelected: (step: TraceStep, number: number) => boolean,
): { readonly steps: readonly DescribedStep[]; readonly result: ReplayResult } {
  const isShown = (index: number): boolean => isSelected(trace.steps[index] as TraceStep, index + 1);
  const changes = new Changes(trace.steps, isShown);
  const result = replayTrace(trace, nodes, { watcher: changes });
  const through = result.type === 'same' ? trace.steps.length : result.step;
  const steps: DescribedStep[] = [];
  for (let index = 0; index < through; index += 1) {
    const step = trace.steps[index] as TraceStep;
    if (!isShown(index)) continue;
    const frames = changes.frames.get(index);
    const described = describeStep(step, index + 1, changes.of(index), changes.chosen.get(index));
    steps.push(frames === undefined ? described : { ...described, frames });
  }
  return { steps, result };
}

/** A replay observer that records which process fields each step changed. Storage content is not compared. */
class Changes {
  readonly #steps: readonly TraceStep[];
  readonly #isShown: (index: number) => boolean;
  readonly #lines = new Map<number, readonly string[]>();
  readonly frames: Map<number, readonly StackFrame[]> = new Map();
  readonly chosen: Map<number, readonly string[]> = new Map();
  #before: Replay | null = null;

  constructor(steps: readonly TraceStep[], isShown: (index: number) => boolean) {
    this.#steps = steps;
    this.#isShown = isShown;
  }

  before(index: number, replay: Replay): void {
    if (this.#isShown(index)) this.#before = replay.copy();
  }

  after(index: number, _: Replay, repeated: Repeated | null): void {
    if (repeated === null) return;
    if (repeated.failure !== null) this.frames.set(index, framesOf(repeated.failure.thrown));
    const step = this.#steps[index];
    if (step === undefined || !('process' in step) || !this.#isShown(index)) return;
    this.chosen.set(index, repeated.choices.values);
    const changes = diff(this.#before?.process(step.process), repeated.process);
    const lines = changes.slice(0, CHANGES_SHOWN).map((change) => `${step.process}: ${describeChange(change)}`);
    const more = changes.length - lines.length;
    this.#lines.set(index, more === 0 ? lines : [...lines, `${step.process}: ${more} more changes`]);
  }

  /** Returns one line for each field that the step changed. */
  of(index: number): readonly string[] {
    return this.#lines.get(index) ?? [];
  }
}

/** @param chosen  the values that `choose` returned. A trace has only their positions, so they come from a replay */
export function describeStep(
  step: TraceStep,
  number: number,
  changes: readonly string[] = [],
  chosen?: readonly string[],
): DescribedStep {
  const common = { number, atMs: step.at };
  if (!('process' in step)) return { ...common, what: describeNodeStep(step), details: [] };
  const details = step.effects.map((effect) => `${step.process} ${describeEffect(effect)}`);
  if (step.error !== undefined) details.push(...describeError(step.process, String(step.error)));
  return { ...common, what: describeEvent(step, chosen), details: [...details, ...changes] };
}

/**
 * Formats a step as one line followed by indented details.
 * @param fileName  shortens file names in stack traces
 * @param isChecked  whether the trace is from the model checker, whose times are the numbers of its own steps
 */
export function formatStep(
  { number, atMs, what, details, frames = [] }: DescribedStep,
  fileName?: (file: string) => string,
  isChecked = false,
): string {
  const when = isChecked ? `step ${atMs}` : `${atMs.toFixed(3)} ms`;
  const head = `${String(number).padStart(5)}. ${when.padStart(14)}  ${printable(what)}\n`;
  const below = [...details, ...frames.map((frame) => `  ${describeFrame(frame, fileName)}`)];
  return head + below.map((line) => `${' '.repeat(24)}${printable(line)}\n`).join('');
}

function describeNodeStep(step: Exclude<TraceStep, ProcessStep>): string {
  switch (step.type) {
    case 'boot':
      return step.state === undefined ? `${step.node} boots` : `${step.node} is running`;
    case 'crash':
      return `${step.node} crashes`;
    case 'spawn':
      return `${step.node} ${step.isNew ? 'spawns' : 'respawns'} '${step.birth.name}' with the storage '${step.birth.storage}'`;
    case 'retire':
      return `${step.node} retires '${step.name}'`;
    case 'beginFlush':
      return `${step.node} begins to flush its storage '${step.storage}'`;
    case 'completeFlush':
      return `${step.node} completes the flush of its storage '${step.storage}'`;
    case 'lost':
    case 'duplicated':
    case 'delayed':
    case 'corrupted':
      return `${print(step.message)} from ${step.from} to ${step.to} is ${step.type}: ${step.reason}`;
    case 'note':
      return step.text;
    default:
      return step satisfies never;
  }
}

function describeEvent({ process, event, choices }: ProcessStep, values?: readonly string[]): string {
  const chosen = describeChoices(choices.map((index, at) => values?.[at] ?? describeChoice(index)));
  switch (event.type) {
    case 'start':
      return `${process} starts${chosen}`;
    case 'recover':
      return `${process} recovers ${print(event.record)}`;
    case 'message':
      return `${process} receives ${print(event.message)} from ${event.from}${chosen}`;
    case 'timer':
      if (event.timer === UNKNOWN_CAUSE) return `${process} runs`;
      return `${describeTimer(event.timer)} fires at ${process}${chosen}`;
    default:
      return event satisfies never;
  }
}
