/** `lab test`: finds the lab and the solution, runs the tests, and saves and prints the results. */
import { formatTrace } from '../../kernel/traces/trace.ts';
import { gradeTest, type TestResult } from '../../lab/course/grade.ts';
import type { LabTest } from '../../lab/course/lab.ts';
import { argumentWords, flagWords, shellLine } from '../../runtimes/host/shell/words.ts';
import type { Arguments } from '../arguments.ts';
import { EXIT, type ExitCode } from '../command.ts';
import { parseStepTimeout } from '../flags/exec.ts';
import { printWarning, toJsonLine } from '../output/json.ts';
import { type Terminal, warnLines } from '../terminal.ts';
import { saveFailureFile } from './failure-files.ts';
import { findSolution } from './find-solution.ts';
import {
  describeFailures,
  describeFirstSteps,
  describeResult,
  describeScore,
  errorToGradescope,
  type Report,
  resultsToGradescope,
  resultsToJson,
  type SavedResult,
} from './report.ts';
import { selectTests } from './select-tests.ts';
import { startSolution } from './start-solution.ts';

const NOT_NEGATIVE = { min: 0, max: Number.MAX_SAFE_INTEGER };

export async function testSolution(given: Arguments, terminal: Terminal): Promise<ExitCode> {
  try {
    return await grade(given, terminal);
  } catch (error) {
    terminal.progress(null);
    // Write the error into the results, because Gradescope shows students only the results file.
    if (given.has('gradescope')) await terminal.write(toJsonLine(errorToGradescope(error)));
    throw error;
  }
}

async function grade(given: Arguments, terminal: Terminal): Promise<ExitCode> {
  const gradingSeed = given.number('seed', NOT_NEGATIVE);
  const safetyCap = given.number('safety-cap', NOT_NEGATIVE);
  const [directory = '.'] = given.from(0);
  const { lab: loaded, build } = await findSolution(given, directory);
  const lab = safetyCap === undefined ? loaded : { ...loaded, safetyCap };
  const { tests, areFirstSteps } = selectTests(lab, given);
  const stepTimeoutMs = parseStepTimeout(given);
  const isText = !given.has('json') && !given.has('gradescope');
  const nameWidth = Math.max(...tests.map(({ name }) => name.length));
  const results: SavedResult[] = [];
  terminal.progress('building the solution');
  using executable = build();
  terminal.progress(null);
  using program = startSolution(executable.command, {
    cwd: directory,
    stepTimeoutMs,
    restartLine: executable.restartLine,
    ...(given.has('logs') && { onStderr: (text: string) => warnLines(terminal, text) }),
  });
  for (const test of tests) {
    const result = gradeTest(lab, test, program, { gradingSeed, onProgress: (text) => terminal.progress(text) });
    // Restart the program, so that a test's result does not depend on earlier tests.
    program.restart();
    terminal.progress(null);
    const traceFile = saveTrace(directory, result, (why) => printWarning(given, terminal, why));
    const studio = traceFile && commandToDebug(given, traceFile, directory);
    results.push({ ...result, traceFile, studio, command: commandToRepeat(given, test) });
    if (isText) await terminal.write(describeResult(result, nameWidth, areFirstSteps));
    if (result.failure !== null && given.has('fail-fast')) break;
  }
  const report = { lab, gradingSeed, results };
  const failed = results.filter(({ failure }) => failure !== null);
  const warning = results.find((result) => result.warning !== null)?.warning;
  // Print the warning only if no failure message already includes one.
  if (warning && failed.every((result) => result.warning === null)) printWarning(given, terminal, warning);
  if (isText) {
    const summary = areFirstSteps
      ? describeFirstSteps(report)
      : `${suggestFirstSteps(given, report)}${describeScore(report)}`;
    await terminal.write(`${describeFailures(results)}\n${summary}`);
  } else {
    await terminal.write(toJsonLine((given.has('gradescope') ? resultsToGradescope : resultsToJson)(report)));
  }
  return failed.length === 0 ? EXIT.ok : EXIT.violated;
}

function commandToRepeat(given: Arguments, { name }: LabTest): string {
  // Students read Gradescope's output, and the grader's paths mean nothing to them.
  const words = given.has('gradescope')
    ? shellLine(['--only', name, ...given.words(['seed'])])
    : given.commandLine({ only: name, json: null, 'safety-cap': null, 'fail-fast': null });
  return `coterie lab test ${words}`;
}

function commandToDebug(given: Arguments, traceFile: string, directory: string): string {
  const flags = [...flagWords('solution', directory), ...given.typedWords(['exec', 'exec-timeout', 'lab', 'seed'])];
  return `coterie studio ${shellLine(argumentWords([traceFile], flags))}`;
}

/** Suggests `--first-steps` if every test failed before the solution completed a single operation. */
function suggestFirstSteps(given: Arguments, { lab, results }: Report): string {
  if (!lab.firstSteps?.length || results.some(({ failure, completed }) => failure === null || completed > 0)) return '';
  const words = given.commandLine({ only: null, 'safety-cap': null, 'fail-fast': null });
  const command = `coterie lab test ${words}`.trimEnd();
  return `to start with smaller steps: ${command} --first-steps --fail-fast\n`;
}

/** Saves a failure's trace, or removes the one from an earlier run. */
function saveTrace(directory: string, { test, failure }: TestResult, warn: (why: string) => void): string | null {
  return saveFailureFile(directory, `${test.name}.trace`, failure && formatTrace(failure.trace), warn);
}
