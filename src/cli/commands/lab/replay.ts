import { printable } from '../../../kernel/text/printable.ts';
import { recordedNodes } from '../../../kernel/traces/recorded-state.ts';
import type { ReplayResult } from '../../../kernel/traces/replay.ts';
import { formatTrace, type Trace, type TraceStep } from '../../../kernel/traces/trace.ts';
import { testOf } from '../../../lab/course/explanation.ts';
import { SHOWN_AS_RECORDED } from '../../../lab/external/recorded-states.ts';
import { type DescribedStep, describeStep, describeTrace, formatStep } from '../../../lab/scenarios/describe-trace.ts';
import { describeWriter, isOfOtherVersion, type Stamp, whyNotExecuted } from '../../../lab/scenarios/other-version.ts';
import { nodesInTrace, type Protocol } from '../../../lab/scenarios/protocol.ts';
import { selectExcerpt } from '../../../lab/scenarios/report.ts';
import { lastStepNumber, stepNumberAt } from '../../../lab/scenarios/step-numbers.ts';
import { counted, grouped } from '../../../runtimes/check/counted.ts';
import { argumentWords, flagWords, shellLine } from '../../../runtimes/host/shell/words.ts';
import { recordingAt } from '../../../store/verification/recordings/directory.ts';
import type { RecordedRun } from '../../../store/verification/recordings/recorded-run.ts';
import { reexecute } from '../../../store/verification/recordings/reexecute.ts';
import { readableStep, withoutValues } from '../../../store/verification/recordings/store-trace.ts';
import type { Arguments } from '../../arguments.ts';
import { type Command, CommandFailure, EXIT, type ExitCode, UsageError } from '../../command.ts';
import { EXEC_FLAGS } from '../../flags/exec.ts';
import { loadRecording } from '../../input/recording.ts';
import { readTrace } from '../../input/trace-file.ts';
import { withExternalNodes } from '../../modules/external-nodes.ts';
import { isMissingModule, isShippedSubject, MODULE_FLAG } from '../../modules/project.ts';
import { tracedProtocol, tracedSubject } from '../../modules/trials.ts';
import { requireTrace } from '../../modules/unknown-subject.ts';
import { printWarning, toJsonLine } from '../../output/json.ts';
import { withOutputFile } from '../../output/output-file.ts';
import { describeStudio } from '../../output/studio-line.ts';
import { displayPath } from '../../output/thrown.ts';
import type { Terminal } from '../../terminal.ts';

export const replay: Command = {
  name: 'replay',
  summary: "Replay a saved trace or a member's recording step by step",
  arguments: ['TRACE'],
  flags: {
    from: { value: 'N', help: 'First step to print' },
    to: { value: 'N', help: 'Last step to print' },
    node: { value: 'NAME', help: 'Print only the steps of this node' },
    save: { value: 'FILE', help: 'Save the selected steps of a recording as a trace' },
    'without-values': {
      help: 'With --save, replace values, password hashes and session ids so that the trace can be shared',
    },
    all: { help: 'Print every step of a failing run; for a recording, also print state changes' },
    ...MODULE_FLAG,
    ...EXEC_FLAGS,
  },
  notes: `
TRACE is a file saved by 'sim --trace' or 'check --trace', or a directory written by 'serve --record'. Every
step is executed again, and its effects are compared with the recorded effects (for a recording, with their
digest).

For a failing simulation, the default output is the steps that led to the violation. For a recording, it is
the leader changes, restarts and gaps, the executed slots and the last steps. If another version recorded the
run and this version executes it differently, the steps are listed without being executed. A trace of external
nodes is shown from its recorded states, and is executed only with --exec.

One step of the model checker can consist of several events. Each line then shows both numbers, and --from,
--to and --json count the events.

Exit codes: 0 the replay matches or was only listed, 1 the replay diverged, 2 usage error.

Example:

  $0 sim examples/lock-service.ts --seed 1 --trace lock.trace && $0 replay lock.trace --to 20
`,
  run: withExternalNodes(async (given, terminal, external) => {
    requireTrace(given.at(0));
    const recording = recordingAt(given.at(0));
    const number = { min: 1, max: Number.MAX_SAFE_INTEGER };
    const from = given.number('from', number) ?? 1;
    const to = given.number('to', number) ?? Number.MAX_SAFE_INTEGER;
    if (to < from) throw new UsageError(`--to must not be less than --from: got --from ${from} --to ${to}`);
    if (recording !== null) external.refuse('a recording has no external nodes');
    if (recording !== null)
      return printRecording(
        given,
        terminal,
        await loadRecording(
          recording,
          { from: given.number('from', number), to: given.number('to', number) },
          given.text('module'),
        ),
      );
    if (given.has('save') || given.has('without-values'))
      throw new UsageError(
        "--save and --without-values require a recording made by 'serve --record', but the argument is a trace file",
      );
    const trace = await readTrace(given.at(0), 'the trace', CommandFailure);
    const { header } = trace;
    const isInRange = (step: TraceStep, at: number): boolean =>
      at >= from && at <= to && isAt(step, given.text('node'));
    if (external.exec !== null) {
      const labTest = /^lab:[^/]+\/([a-z0-9-]+)$/.exec(header.subject)?.[1];
      if (labTest !== undefined)
        throw new UsageError(`this trace is from a lab: to execute its run again, use 'lab test --only ${labTest}'`);
      const protocol = external.connect(await tracedProtocol(header, given.text('module')));
      return report(given, terminal, trace, execute(given, trace, protocol, isInRange));
    }
    if (header.hasStates === true) {
      if (given.has('module'))
        throw new UsageError(
          'this trace has external nodes, so executing it with --module also requires --exec COMMAND',
        );
      const { steps } = describeTrace(trace, recordedNodes(trace), isInRange);
      return report(given, terminal, trace, {
        steps,
        rest: '',
        result: { type: 'notExecuted', why: SHOWN_AS_RECORDED },
      });
    }
    if (isOfOtherVersion(header) && !given.has('module') && isMissingModule(header.subject) && trace.steps.length > 0) {
      const why =
        `This run was recorded by ${describeWriter(header)}, and its module "${printable(header.subject)}" does not exist. ` +
        'Its steps are shown as recorded. To execute them again, use the version that recorded them, or name the module with --module FILE.';
      const result = { type: 'notExecuted', why } as const;
      return report(given, terminal, trace, { steps: listSteps(trace, isInRange), rest: '', result });
    }
    const subject = tracedSubject(header, given.text('module'));
    const load = (): Promise<Protocol> => tracedProtocol(header, given.text('module'));
    if (!isOfOtherVersion(header))
      return report(given, terminal, trace, execute(given, trace, await load(), isInRange));

    // The trace was recorded by another Coterie version, so the replay may diverge from it. For a user's module, report
    // the divergence, because the user may have edited the module. For a built-in module, the version explains the
    // divergence, so print the recorded steps instead of failing.
    const isUserModule = !isShippedSubject(subject);
    const loaded = isUserModule ? await load() : null;
    const attempt = async (): Promise<Replayed> => execute(given, trace, loaded ?? (await load()), isInRange);
    const replayed = await attempt().catch((error: unknown) => (isUserModule ? Promise.reject(error) : null));
    if (replayed?.result.type === 'same') return report(given, terminal, trace, replayed);
    const steps = listSteps(trace, isInRange);
    if (!isUserModule || replayed === null)
      return report(given, terminal, trace, { steps, rest: '', result: notExecuted(header) });
    const rest = `\nThese are the steps as ${describeWriter(header)} recorded them. If the module has not changed since, use that version to execute them again.\n`;
    return report(given, terminal, trace, { steps, rest, result: replayed.result });
  }),
};

/**
 * The result for a trace from another Coterie version, whose steps were printed as recorded instead of being
 * re-executed.
 */
interface NotExecuted {
  readonly type: 'notExecuted';
  readonly why: string;
}

type Result = ReplayResult | NotExecuted;

interface Replayed {
  readonly steps: readonly DescribedStep[];
  readonly rest: string;
  readonly result: Result;
}

function notExecuted(stamp: Stamp): NotExecuted {
  return { type: 'notExecuted', why: whyNotExecuted(stamp) };
}

/**
 * Returns the result for a recording that may span an upgrade. Steps that another version recorded and this version
 * would execute differently are only printed. The other steps are re-executed.
 */
function partlyExecuted(listed: NonNullable<RecordedRun['listed']>, count: number): NotExecuted {
  if (listed.steps === count) return notExecuted(listed);
  const why =
    `${grouped(listed.steps)} of the ${grouped(count)} steps were recorded by ${describeWriter(listed)}, and are only listed. ` +
    'The others were executed, and are the same. To execute the listed steps, use the version that recorded them. ' +
    'If the recording spans an upgrade, use a copy without the files of other versions.';
  return { type: 'notExecuted', why };
}

function listSteps({ steps }: Trace, isInRange: (step: TraceStep, at: number) => boolean): DescribedStep[] {
  return steps.flatMap((step, index) => (isInRange(step, index + 1) ? describeStep(step, index + 1) : []));
}

function execute(
  given: Arguments,
  trace: Trace,
  protocol: Protocol,
  isInRange: (step: TraceStep, at: number) => boolean,
): Replayed {
  const { origin, reason = '' } = trace.header;
  const isChosen = ['from', 'to', 'node', 'all', 'json'].some((flag) => given.has(flag));
  const excerpt =
    isChosen || origin !== 'sim' || reason === '' ? null : selectExcerpt(trace, protocol, propertyIn(reason));
  const isSelected = (step: TraceStep, at: number): boolean => excerpt?.steps.has(step) ?? isInRange(step, at);
  return { ...describeTrace(trace, nodesInTrace(protocol), isSelected), rest: excerpt?.rest ?? '' };
}

async function printRecording(given: Arguments, terminal: Terminal, run: RecordedRun): Promise<ExitCode> {
  const { trace, stepsBefore: ahead, count, beganAtMs, events, gaps, divergence, listed, hasEffects } = run;
  const { header } = trace;
  const file = given.text('save');
  if (file !== undefined && !hasEffects)
    throw new UsageError(
      `--save must re-execute the recorded steps, but they were recorded by ${describeWriter(header)}: run this command with that version`,
    );
  if (file !== undefined) {
    const saved = given.has('without-values') ? await shareableTrace(given, terminal, run) : trace;
    await withOutputFile(file, (write) => write(formatTrace(saved)));
  }
  const described =
    given.has('all') && hasEffects
      ? describeTrace(trace, nodesInTrace(await tracedProtocol(header, given.text('module'))), () => true).steps
      : trace.steps.map((step, index) => describeStep(readableStep(step), index + 1));
  const isSelected = ({ number }: DescribedStep): boolean =>
    isAt(trace.steps[number - 1] as TraceStep, given.text('node'));
  const steps = described.filter(isSelected).map((step) => ({ ...step, number: step.number + ahead }));
  const completed: Result = listed === null ? { type: 'same', steps: count } : partlyExecuted(listed, count);
  const result: Result =
    divergence === null ? completed : { type: 'diverged', ...divergence, step: divergence.step - 1 };
  if (given.has('json')) {
    for (const event of events) await terminal.write(toJsonLine(event));
    for (const step of steps) await terminal.write(toJsonLine(step));
    await terminal.write(
      toJsonLine({ origin: 'host', subject: header.subject, steps: count, beganAtMs, gaps, result }),
    );
    return exitCode(result);
  }
  const since = new Date(beganAtMs).toISOString();
  await terminal.write(`${counted(count, 'step')} of a member, from ${ORIGINS.host}: time counts from ${since}\n\n`);
  for (const { step, atMs, what } of events)
    await terminal.write(formatStep({ number: step, atMs, what, details: [] }));
  await terminal.write('\n');
  for (const step of steps) await terminal.write(formatStep(step, displayPath));
  await terminal.write(`\n${verdict(result, null)}\n${describeGaps(gaps)}${studioLine(given)}`);
  return exitCode(result);
}

async function shareableTrace(given: Arguments, terminal: Terminal, run: RecordedRun): Promise<Trace> {
  const nodes = nodesInTrace(await tracedProtocol(run.trace.header, given.text('module')));
  const { trace, firstChanged } = reexecute(withoutValues(run.trace, nodes), nodes);
  if (firstChanged === null) return trace;
  const step = run.stepsBefore + firstChanged;
  const isCut = trace.steps.length < run.trace.steps.length;
  const end = isCut ? `, and it ends at step ${run.stepsBefore + trace.steps.length}` : '';
  const warning = `the run depends on its values, so from step ${step} on the saved trace differs from the recording${end}`;
  printWarning(given, terminal, warning);
  return trace;
}

function describeGaps(gaps: RecordedRun['gaps']): string {
  const [first] = gaps;
  if (first === undefined) return '';
  const where = gaps.length === 1 ? 'a gap at' : `${grouped(gaps.length)} gaps, the first at`;
  const advice = gaps.some(({ reason }) => reason === 'sizeLimit') ? ' A larger --record-bytes avoids this.' : '';
  return `The recording is incomplete: it has ${where} step ${first.step}, where the member's steps are missing.${advice}\n`;
}

async function report(
  given: Arguments,
  terminal: Terminal,
  trace: Trace,
  { steps, rest, result }: Replayed,
): Promise<ExitCode> {
  const { origin, subject, seed, reason } = trace.header;
  if (given.has('json')) {
    for (const step of steps) await terminal.write(toJsonLine(step));
    await terminal.write(toJsonLine({ origin, subject, seed, reason, steps: trace.steps.length, result }));
    return exitCode(result);
  }
  const of = seed === undefined ? '' : `, ${testOf(trace) === null ? 'seed' : 'run'} ${seed}`;
  await terminal.write(`${printable(subject + of)}: ${describeLength(trace)}, from ${ORIGINS[origin]}\n`);
  if (reason !== undefined) await terminal.write(`saved because of ${printable(String(reason))}\n`);
  await terminal.write('\n');
  for (const step of steps) await terminal.write(formatStep(step, displayPath, origin === 'check'));
  await terminal.write(`${rest}\n${verdict(result, trace)}\n${studioLine(given)}`);
  return exitCode(result);
}

function studioLine(given: Arguments): string {
  const module = given.text('module');
  const flag = module === undefined || given.has('exec') ? [] : flagWords('module', module);
  return describeStudio(shellLine(argumentWords([given.at(0)], flag)));
}

/** Extracts the property name from a trace's reason, which has the form `property: description`. */
function propertyIn(reason: string): string {
  return reason.slice(0, reason.indexOf(':'));
}

const ORIGINS = { sim: 'the simulator', check: 'the checker', host: 'a real machine' } as const;

function describeLength(trace: Trace): string {
  const steps = counted(trace.header.origin === 'check' ? lastStepNumber(trace) : trace.steps.length, 'step');
  return trace.header.origin === 'check' ? `${steps} (${counted(trace.steps.length, 'event')})` : steps;
}

/**
 * Describes whether the replay matched the recorded run.
 *
 * @param file  the trace, or null for a recording
 */
function verdict(result: Result, file: Trace | null): string {
  if (result.type === 'notExecuted') return result.why;
  if (result.type === 'same')
    return `replay matches: all effects of ${file === null ? counted(result.steps, 'step') : describeLength(file)} are identical`;
  const { step, expected, found } = result;
  const number = file?.header.origin === 'check' ? stepNumberAt(file, step + 1) : step + 1;
  const line = file !== null ? ` (line ${step + 2} of the file)` : '';
  return `replay diverges at step ${number}${line}: expected ${printable(expected)}, found ${printable(found)}`;
}

function exitCode(result: Result): ExitCode {
  return result.type === 'diverged' ? EXIT.failed : EXIT.ok;
}

function isAt(step: TraceStep, node: string | undefined): boolean {
  if (node === undefined) return true;
  if ('process' in step) return step.process === node || step.process.startsWith(`${node}/`);
  return 'node' in step && step.node === node;
}
