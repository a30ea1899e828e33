import { printable } from '../../../kernel/text/printable.ts';
import { formatTrace, type Trace, type TraceStep } from '../../../kernel/traces/trace.ts';
import { describeWriter, isOfOtherVersion } from '../../../lab/scenarios/other-version.ts';
import { splitSize } from '../../../protocols/sizing.ts';
import type { Run } from '../../../runtimes/check/model.ts';
import type { Action } from '../../../runtimes/check/process/action.ts';
import type { WorldState } from '../../../runtimes/check/process/layout.ts';
import type { ProcessModel } from '../../../runtimes/check/process/process-model.ts';
import { runOfTrace, traceOfRun } from '../../../runtimes/check/process/run-trace.ts';
import type { Result, Violation } from '../../../runtimes/check/result.ts';
import type { Arguments } from '../../arguments.ts';
import { UsageError } from '../../command.ts';
import { saveText } from '../../input/files.ts';
import { readTrace } from '../../input/trace-file.ts';
import { subjectOf } from '../../modules/catalogue.ts';
import { blamingModule } from '../../modules/checkable.ts';
import { traceArguments } from '../../modules/project.ts';
import type { Terminal } from '../../terminal.ts';

/**
 * Returns the prefix of a saved trace (`--from`, up to `--step`) from whose last state the model checker continues.
 * Returns null without `--from`: the search then starts at the model's initial states.
 */
export async function startOf<H>(given: Arguments, model: ProcessModel<H>): Promise<Run<WorldState, Action> | null> {
  const file = given.text('from');
  const step = given.number('step', { min: 0, max: Number.MAX_SAFE_INTEGER });
  if (file === undefined) {
    if (step === undefined) return null;
    throw new UsageError('--step requires --from TRACE');
  }
  const trace = await readTrace(file, 'the trace');
  const { origin } = trace.header;
  if (origin !== 'check') {
    const whose = origin === 'sim' ? 'the simulator' : 'a real machine';
    throw new UsageError(
      `--from requires a trace saved by 'check --trace': ${file} comes from ${whose}, whose timing and faults ` +
        'the checker does not model',
    );
  }
  const steps = trace.steps.at(-1)?.at ?? 0;
  if (step !== undefined && step > steps) {
    throw new UsageError(`--step must be at most ${steps}, the length of ${file}: got ${step}`);
  }
  const upTo = trace.steps.filter(({ at }) => at <= (step ?? steps)).map(withoutUpdates);
  try {
    return blamingModule(() => runOfTrace(model, { ...trace, steps: upTo }));
  } catch (cause) {
    if (!(cause instanceof UsageError)) throw cause;
    const { subject } = trace.header;
    if (splitSize(subject).count !== splitSize(subjectOf(given)).count) {
      const mismatch = `${file} is a run of ${printable(subject)}, which ${subjectOf(given)} cannot continue`;
      throw new UsageError(`${mismatch}: use the same size`, { cause });
    }
    if (!isOfOtherVersion(trace.header)) throw cause;
    const advice = `${describeWriter(trace.header)} saved it: use that version, or save the trace again`;
    throw new UsageError(`${cause.message}; ${advice}`, { cause });
  }
}

function withoutUpdates(step: TraceStep): TraceStep {
  if (!('process' in step)) return step;
  const { updates: _, ...rest } = step;
  return rest;
}

/** Saves the first counterexample to the file named by `--trace`. */
export async function saveTrace<H>(
  given: Arguments,
  terminal: Terminal,
  model: ProcessModel<H>,
  { violations }: Result<WorldState, Action>,
  complete: (trace: Trace) => Trace,
): Promise<void> {
  const out = given.text('trace') ?? '';
  const found = firstTraceable(violations);
  if (found === null) {
    terminal.warn(`${out} was not written: there is no counterexample to save`);
    return;
  }
  const { run, reason, attempted } = found;
  const trace = traceOfRun(model, run, { subject: subjectOf(given), reason }, attempted);
  await saveText(out, 'the trace', formatTrace(complete(trace)));
  if (!given.has('json'))
    await terminal.write(
      `\ntrace saved; to view it: coterie studio ${traceArguments(out, subjectOf(given), given.has('exec'))}\n`,
    );
}

interface Traceable {
  readonly run: Run<WorldState, Action>;
  readonly reason: string;
  readonly attempted: Action | null;
}

/**
 * Returns the first violation that has a counterexample trace. A goal that no run reached is also a violation, but
 * there is no trace to show for it.
 */
export function firstTraceable(violations: readonly Violation<WorldState, Action>[]): Traceable | null {
  return violations.map(traceable).find((run) => run !== null) ?? null;
}

function traceable(violation: Violation<WorldState, Action>): Traceable | null {
  switch (violation.type) {
    case 'invariant':
    case 'step':
      return { run: violation.run, reason: `'${violation.property}': ${violation.reason}`, attempted: null };
    case 'error':
      return violation;
    case 'eventually': {
      const { property, run, cycle } = violation;
      const reason = `'${property}' may never hold: the last ${cycle.length === 1 ? 'step' : `${cycle.length} steps`} can repeat forever`;
      return { run: { start: run.start, steps: [...run.steps, ...cycle] }, reason, attempted: null };
    }
    case 'goal':
      return null;
    default:
      return violation satisfies never;
  }
}
