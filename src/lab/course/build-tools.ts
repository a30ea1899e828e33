/** Runs compilers and interpreters, and tells a mistake in a submission from a problem of the machine. */
import { spawnSync } from 'node:child_process';
import { stripVTControlCharacters } from 'node:util';
import { printableLines } from '../../kernel/text/printable.ts';
import { LabError, SubmissionError } from './lab.ts';

type Tool = 'go' | 'java' | 'javac' | 'mvn' | 'python' | 'python3';

const JDK = 'a JDK 17 or later';
const PYTHON = 'Python 3.8 or later';
const PACKAGES: Readonly<Record<Tool, string>> = {
  go: 'Go 1.23 or later',
  javac: JDK,
  java: JDK,
  mvn: 'Maven',
  python: PYTHON,
  python3: PYTHON,
};

/** A compiler reports these with the same exit code as a mistake in the source. */
const MACHINE_FAILURE =
  /no space left on device|disk quota exceeded|cannot allocate memory|insufficient memory|signal: killed|: permission denied|error: error reading /i;

/** A tool's unsuccessful run. `status` is null if a signal ended it. */
interface ToolFailure {
  readonly status: number | null;
  readonly text: string;
}

/** The messages of these two have a tool's output, whose lines must stay as they are. */
class CompileError extends SubmissionError {
  readonly isVerbatim = true;
}

class ToolError extends LabError {
  readonly isVerbatim = true;
}

/** Runs a command that succeeds wherever the tool is properly installed. */
export function requireTool(tool: Tool, words: readonly string[], cwd: string): void {
  const failure = run(tool, words, cwd);
  if (failure !== null)
    throw new ToolError(`'${tool}' does not work on this machine, which needs ${PACKAGES[tool]}:\n${failure.text}`);
}

/** Runs one step of a build. If it fails, `isMistake` says whether the submission is the cause. */
export function buildWith(
  tool: Tool,
  words: readonly string[],
  cwd: string,
  isMistake: (failure: ToolFailure) => boolean,
): void {
  const failure = run(tool, words, cwd);
  if (failure === null) return;
  const { status, text } = failure;
  if (status !== null && !MACHINE_FAILURE.test(text) && isMistake(failure))
    throw new CompileError(`'${tool}' cannot build the solution in ${cwd}:\n${text}`);
  throw new ToolError(`'${tool}' cannot build the solution in ${cwd} with what this machine has:\n${text}`);
}

function run(tool: Tool, words: readonly string[], cwd: string): ToolFailure | null {
  const { error, status, signal, stdout, stderr } = spawnSync(tool, words, {
    cwd,
    encoding: 'utf8',
    maxBuffer: 1 << 26,
  });
  if (error !== undefined)
    throw new LabError(`cannot run '${tool}' (${error.message}): install ${PACKAGES[tool]}, and put it on the PATH`);
  if (status === 0) return null;
  const output = `${stdout}${stderr}${signal === null ? '' : `it was killed by ${signal}`}`;
  return { status, text: printableLines(stripVTControlCharacters(output).replaceAll('\t', ' '.repeat(8)).trimEnd()) };
}
