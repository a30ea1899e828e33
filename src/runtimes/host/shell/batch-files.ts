/** On Windows, programs such as npm and Maven are batch files, which Node neither finds nor starts without cmd.exe. */
import { existsSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { doubleQuoted } from './words.ts';

/** Executable extensions, in the order in which cmd.exe tries them by default. */
const EXTENSIONS = ['.com', '.exe', '.bat', '.cmd'];
/**
 * A literal `%` for cmd.exe, which has no escape for it inside quotes. An empty substring of `%cd%` follows it, so it
 * cannot start a variable.
 */
const LITERAL_PERCENT = '%%cd:~,%';
const BATCH_FILE = /\.(?:bat|cmd)$/i;

export interface Invocation {
  readonly file: string;
  readonly words: readonly string[];
  /** If true, `words` are already quoted, and `spawn` needs `windowsVerbatimArguments`. */
  readonly isBatchFile: boolean;
}

/**
 * Returns what to pass to `spawn`, so that the program receives these arguments.
 * Ctrl-C also interrupts a batch file. One that passes its arguments on, as npm's scripts do, interprets `&`, `|`, `^`,
 * `<` and `>` in an argument that has no space, or has a `"`.
 * @throws RangeError if a batch file is missing, or cannot take the arguments
 */
export function invocationOf([program = '', ...words]: readonly string[], cwd = '.'): Invocation {
  const found = process.platform === 'win32' ? findProgram(program, cwd) : undefined;
  if (found === undefined || !BATCH_FILE.test(found)) return { file: program, words, isBatchFile: false };
  if (words.some((word) => /[\r\n]/.test(word)))
    throw new RangeError(
      `the batch file "${found}" cannot take an argument with a line break: pass the text in a file`,
    );
  const line = [found, ...words].map(batchWord).join(' ');
  return {
    file: process.env['ComSpec'] ?? 'cmd.exe',
    words: ['/d', '/e:on', '/v:off', '/s', '/c', `"${line}"`],
    isBatchFile: true,
  };
}

/** Returns the names of the files that a shell on this system would run for a command. */
export function fileNamesOf(program: string): string[] {
  const hasExtension = EXTENSIONS.some((extension) => program.toLowerCase().endsWith(extension));
  return process.platform !== 'win32' || hasExtension ? [program] : EXTENSIONS.map((extension) => program + extension);
}

/**
 * Finds a program on Windows. A bare name is not looked up in `cwd`, where a student's submission could have its own
 * `mvn.cmd`.
 */
function findProgram(program: string, cwd: string): string | undefined {
  const directories = (process.env['PATH'] ?? '').replaceAll('"', '').split(delimiter);
  const isPath = /[\\/]/.test(program);
  const paths = isPath
    ? [resolve(cwd, program)]
    : directories.filter((directory) => directory !== '').map((directory) => join(resolve(directory), program));
  const found = paths.flatMap(fileNamesOf).find((path) => existsSync(path));
  if (found !== undefined || !BATCH_FILE.test(program)) return found;
  // Report a missing batch file here. Node reports other missing programs clearly, but would throw only "spawn EINVAL"
  // for this one.
  const problem = isPath ? 'does not exist' : `is not on the PATH: write ./${program} for a file in this directory`;
  throw new RangeError(`the batch file "${program}" ${problem}`);
}

function batchWord(word: string): string {
  return /^[\w./:\\@+-]+$/.test(word) ? word : doubleQuoted(word).replaceAll('%', LITERAL_PERCENT);
}
