/** `studio [TRACE] --solution DIRECTORY`: opens a solution at the trace of a failed test, or at its initial state. */
import { isRecord } from '../../kernel/is-object.ts';
import type { Trace } from '../../kernel/traces/trace.ts';
import { explanationOf, testOf } from '../../lab/course/explanation.ts';
import { findTest } from '../../lab/course/first-steps.ts';
import type { Lab, LabTest } from '../../lab/course/lab.ts';
import type { Arguments } from '../arguments.ts';
import { type Flag, UsageError } from '../command.ts';
import { findSolution } from '../course/find-solution.ts';
import { requireTest } from '../course/select-tests.ts';
import { parseStepTimeout } from '../flags/exec.ts';
import { readTrace } from '../input/trace-file.ts';
import { type Terminal, warnLines } from '../terminal.ts';
import { ServedSolution } from './served-solution.ts';

/**
 * Flags for opening a lab solution. Like `--exec`, they are read only from the command line, because they name a
 * program to run.
 */
export const SOLUTION_FLAGS: Readonly<Record<string, Flag>> = {
  solution: {
    value: 'DIR',
    help: "Run the lab's solution in DIR, from its initial state or from a trace of 'lab test'",
  },
  test: {
    value: 'NAME',
    help: 'With --solution and no trace, use the nodes and requests of this test (default: the first)',
  },
  lab: { value: 'LAB', help: 'With --solution, use this lab or module, instead of the one in lab.json' },
  logs: { help: 'With --solution, show what the solution writes to stderr' },
};

/**
 * Flags that conflict with `--solution`. They choose the run or the nodes to replace, which the trace or the test
 * already determines.
 */
const INAPPLICABLE = ['without', 'as-is', 'module', 'mistake', 'nodes', 'exec-nodes', 'out'];

/** Returns whether the flags select a lab solution: `--solution`, or `--exec` with a trace from `lab test`. */
export async function namesSolution(given: Arguments, file: string | undefined): Promise<boolean> {
  if (given.has('solution')) return true;
  const trace = given.has('exec') && file?.endsWith('.trace') === true ? await readTrace(file, `'${file}'`) : null;
  if (trace !== null && testOf(trace) !== null) return true;
  const other = Object.keys(SOLUTION_FLAGS).find((flag) => given.has(flag));
  if (other !== undefined) throw new UsageError(`--${other} requires --solution DIR`);
  return false;
}

/**
 * Opens a lab solution for the studio.
 *
 * @param file  the trace of a failed test, or undefined for the initial state
 */
export async function openSolution(
  given: Arguments,
  terminal: Terminal,
  file: string | undefined,
): Promise<ServedSolution> {
  const other = INAPPLICABLE.find((flag) => given.has(flag));
  if (other !== undefined) throw new UsageError(`--${other} does not apply to --solution: remove it`);
  const gradingSeed = given.number('seed', { min: 0, max: Number.MAX_SAFE_INTEGER });
  const failed = file === undefined ? null : await readFailedTest(given, file, gradingSeed);
  const { directory, lab, build } = await findSolution(given, given.text('solution') ?? '.');
  const test = failed === null ? requireTest(lab, given.text('test') ?? lab.tests[0]?.name ?? '') : testIn(lab, failed);
  const onStderr = given.has('logs') ? (text: string) => warnLines(terminal, text) : undefined;
  const stepTimeoutMs = parseStepTimeout(given);
  const trace = failed?.trace ?? null;
  const solution = new ServedSolution({
    cwd: directory,
    build,
    lab,
    test,
    trace,
    gradingSeed,
    stepTimeoutMs,
    onStderr,
  });
  const { warning } = solution.open();
  if (warning !== null) terminal.warn(warning);
  return solution;
}

interface FailedTest {
  readonly file: string;
  readonly trace: Trace;
  readonly lab: string;
  readonly test: string;
}

async function readFailedTest(given: Arguments, file: string, seed: number | undefined): Promise<FailedTest> {
  const trace = await readTrace(file, `'${file}'`);
  const named = testOf(trace);
  if (named === null) throw new UsageError(`--solution needs a trace that 'lab test' saved, but ${file} is not one`);
  if (given.has('test')) throw new UsageError(`${file} is from the test '${named.test}': remove --test, or the trace`);
  if (explanationOf(trace) === null)
    throw new UsageError(
      `${file} is from an older version: run 'coterie lab test' again, or view it without --solution`,
    );
  requireSameSeed(file, seed, trace);
  return { file, trace, ...named };
}

function testIn(lab: Lab, failed: FailedTest): LabTest {
  const test = lab.name === failed.lab ? findTest(lab, failed.test) : undefined;
  if (test !== undefined) return test;
  throw new UsageError(
    `${failed.file} is from the test '${failed.test}' of the lab ${failed.lab}, which the solution's lab ${lab.name} does not have: name the right directory, or add --lab LAB`,
  );
}

/**
 * Throws if `--seed` differs from the trace's grading seed. The flag is optional, because the trace records everything
 * that the seed chose.
 */
function requireSameSeed(file: string, seed: number | undefined, { header: { options } }: Trace): void {
  const recorded = isRecord(options) ? options['gradingSeed'] : undefined;
  if (seed === undefined || seed === recorded) return;
  throw new UsageError(
    `${file} was saved ${recorded === undefined ? 'without --seed' : `with --seed ${recorded}`}: remove --seed, or run 'coterie lab test --seed ${seed}' first`,
  );
}
