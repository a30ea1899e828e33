/** `lab test`: finds the lab and the solution, runs the tests, and saves and prints the results. */
import { nearest } from '../../kernel/text/nearest.ts';
import { formatTrace } from '../../kernel/traces/trace.ts';
import { gradeTest, type TestResult } from '../../lab/course/grade.ts';
import type { Lab, LabTest } from '../../lab/course/lab.ts';
import { splitList } from '../../runtimes/host/net/endpoint.ts';
import { argumentWords, flagWords, shellLine } from '../../runtimes/host/shell/words.ts';
import type { Arguments } from '../arguments.ts';
import { EXIT, type ExitCode, UsageError } from '../command.ts';
import { parseStepTimeout } from '../flags/exec.ts';
import { printWarning, toJsonLine } from '../output/json.ts';
import { programName } from '../program-name.ts';
import { type Terminal, warnLines } from '../terminal.ts';
import { saveFailureFile } from './failure-files.ts';
import { findSolution } from './find-solution.ts';
import {
  describeFailure,
  describeResult,
  describeScore,
  errorToGradescope,
  resultsToGradescope,
  resultsToJson,
  type SavedResult,
} from './report.ts';
import { startSolution } from './start-solution.ts';

const NOT_NEGATIVE = { min: 0, max: Number.MAX_SAFE_INTEGER };

export async function testSolution(given: Arguments, terminal: Terminal): Promise<ExitCode> {
  try {
    return await grade(given, terminal);
  } catch (error) {
    terminal.progress(null);
    // Gradescope shows a student nothing but the results file.
    if (given.has('gradescope')) await terminal.write(toJsonLine(errorToGradescope(error)));
    throw error;
  }
}

async function grade(given: Arguments, terminal: Terminal): Promise<ExitCode> {
  const gradingSeed = given.number('seed', NOT_NEGATIVE);
  const safetyCap = given.number('safety-cap', NOT_NEGATIVE);
  const [directory = '.', extra] = given.from(0);
  if (extra !== undefined) throw new UsageError(`lab test takes one directory: unexpected '${extra}'`);
  const { lab: loaded, build } = await findSolution(given, directory);
  const lab = safetyCap === undefined ? loaded : { ...loaded, safetyCap };
  const tests = selectTests(lab, given.text('only'));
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
    // A test's result must not depend on the tests before it.
    program.restart();
    terminal.progress(null);
    const traceFile = saveTrace(directory, result, (why) => printWarning(given, terminal, why));
    const studio = traceFile && commandToDebug(given, traceFile, directory);
    results.push({ ...result, traceFile, studio, command: commandToRepeat(given, test) });
    if (isText) await terminal.write(describeResult(result, nameWidth));
  }
  const report = { lab, gradingSeed, results };
  const failed = results.filter(({ failure }) => failure !== null);
  if (isText) {
    const explanations = failed.map((result) => `\n── ${result.test.name} ──\n${describeFailure(result)}`);
    await terminal.write(`${explanations.join('')}\n${describeScore(report)}`);
  } else {
    await terminal.write(toJsonLine((given.has('gradescope') ? resultsToGradescope : resultsToJson)(report)));
  }
  return failed.length === 0 ? EXIT.ok : EXIT.violated;
}

function commandToRepeat(given: Arguments, { name }: LabTest): string {
  // Students read Gradescope's output, and the grader's paths mean nothing to them.
  const words = given.has('gradescope')
    ? shellLine(['--only', name, ...given.words(['seed'])])
    : given.commandLine({ only: name, json: null, 'safety-cap': null });
  return `${programName()} lab test ${words}`;
}

function commandToDebug(given: Arguments, traceFile: string, directory: string): string {
  const flags = [...flagWords('solution', directory), ...given.typedWords(['exec', 'exec-timeout', 'lab', 'seed'])];
  return `${programName()} studio ${shellLine(argumentWords([traceFile], flags))}`;
}

function selectTests({ name: lab, tests }: Lab, only: string | undefined): readonly LabTest[] {
  if (only === undefined) return tests;
  const names = tests.map(({ name }) => name);
  const wanted = splitList(only);
  const unknown = wanted.length === 0 ? only : wanted.find((name) => !names.includes(name));
  if (unknown === undefined) return tests.filter(({ name }) => wanted.includes(name));
  const close = nearest(unknown, names);
  const hint = close === null ? `expected one of ${names.join(', ')}` : `did you mean ${close}?`;
  throw new UsageError(`the lab ${lab} has no test '${unknown}': ${hint}`);
}

/** Saves a failure's trace, or removes the one from an earlier run. */
function saveTrace(directory: string, { test, failure }: TestResult, warn: (why: string) => void): string | null {
  return saveFailureFile(directory, `${test.name}.trace`, failure && formatTrace(failure.trace), warn);
}
