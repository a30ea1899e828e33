/** Runs compilers and interpreters, and reports their failures. */
import { spawnSync } from 'node:child_process';
import { stripVTControlCharacters } from 'node:util';
import { printableLines } from '../../kernel/text/printable.ts';
import { invocationOf } from '../../runtimes/host/shell/batch-files.ts';
import { LabError, SubmissionError } from './lab.ts';

type Tool = 'go' | 'java' | 'javac' | 'mvn' | 'python' | 'python3';

const JDK = 'a JDK 25 or later';
const PYTHON = 'Python 3.15 or later';
const PACKAGES: Readonly<Record<Tool, string>> = {
  go: 'Go 1.27 or later',
  javac: JDK,
  java: JDK,
  mvn: 'Maven 3.10 or later',
  python: PYTHON,
  python3: PYTHON,
};

/** A tool's unsuccessful run. `status` is null if a signal ended it. */
interface ToolFailure {
  readonly status: number | null;
  readonly text: string;
}

/** The messages of these two have a tool's output, whose lines must stay as they are. */
export class CompileError extends SubmissionError {
  readonly isVerbatim = true;
}

export class ToolError extends LabError {
  readonly isVerbatim = true;
}

/** Runs a command that succeeds wherever the tool is properly installed. */
export function requireTool(tool: Tool, words: readonly string[], cwd: string): void {
  const failure = run(tool, words, cwd);
  if (failure !== null)
    throw new ToolError(`'${tool}' does not work on this machine, which needs ${PACKAGES[tool]}:\n${failure.text}`);
}

/** Runs one step of a build. */
export function buildWith(tool: Tool, words: readonly string[], cwd: string): void {
  const failure = run(tool, words, cwd);
  if (failure === null) return;
  const message = `'${tool}' cannot build the solution in ${cwd}:\n${failure.text}`;
  throw failure.status === null ? new ToolError(message) : new CompileError(message);
}

function run(tool: Tool, words: readonly string[], cwd: string): ToolFailure | null {
  const invocation = invocationOf([tool, ...words], cwd);
  const { error, status, signal, stdout, stderr } = spawnSync(invocation.file, invocation.words, {
    windowsVerbatimArguments: invocation.isBatchFile,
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
