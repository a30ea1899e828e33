/** Turns a solution's directory into the command that runs it. Go and Java are compiled first. */
import { createHash } from 'node:crypto';
import {
  accessSync,
  constants,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { errorMessage } from '../../kernel/realms.ts';
import { withoutText } from '../source-text.ts';
import { buildWith, CompileError, requireTool, ToolError } from './build-tools.ts';
import { LabError, SubmissionError } from './lab.ts';
import { scratchDirectory } from './scratch-directory.ts';
import { type Language, TOOLCHAINS, writeSkeleton } from './workspace.ts';

/** Disposing removes what was compiled. */
export interface Executable extends Disposable {
  /** Runs with the solution's directory as the working directory. */
  readonly command: string | readonly string[];
  /** The line at which the program resets itself, if it can do so faster than a new process starts. */
  readonly restartLine?: string;
}

const LIST_DEPENDENCIES = 'org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath';
/** A grade is too short to gain from the JVM's optimizing compiler. */
const QUICK_START = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-XX:-UsePerfData'];
/** The JVM's own warnings would go to stdout, which carries the protocol. */
const LOG_TO_STDERR = ['-Xlog:disable', '-Xlog:all=warning:stderr'];

const PYTHON_VERSION_CHECK =
  "import sys; sys.exit('this is Python ' + sys.version if sys.version_info < (3, 15) else 0)";

export function uncompiled(command: Executable['command']): Executable {
  return { command, [Symbol.dispose]() {} };
}

/**
 * Compiles into a new temporary directory, because a submission may be read-only, or come with outdated binaries.
 * @throws SubmissionError if a file is missing, or the solution does not compile
 * @throws LabError if a tool or a library is missing, or does not work
 */
export function buildSolution(directory: string, language: Language): Executable {
  if (language === 'other')
    throw new LabError('a solution in another language needs the command that runs it: add --exec COMMAND');
  const { marker } = TOOLCHAINS[language];
  if (!isFile(join(directory, marker)))
    throw new SubmissionError(
      `${join(directory, marker)} does not exist: restore it, or name your program with --exec COMMAND`,
    );
  accessSync(join(directory, marker), constants.R_OK);
  if (language === 'typescript') return uncompiled([...nodeCommand(), marker]);
  if (language === 'python') return uncompiled([...pythonCommand(directory), marker]);
  const output = scratchDirectory('coterie-build-');
  const remove = (): void => output[Symbol.dispose]();
  try {
    const command = compile(language, directory, output.path);
    return { command, ...(language === 'java' && { restartLine: 'restart' }), [Symbol.dispose]: remove };
  } catch (error) {
    remove();
    throw error;
  }
}

function isFile(path: string): boolean {
  return existsSync(path) && statSync(path).isFile();
}

/**
 * A compiler has one exit code for a mistake and for a full disk, and its output quotes the submission. So the machine
 * is at fault only if it cannot build a skeleton either.
 */
function compile(language: 'go' | 'java', directory: string, output: string): string[] {
  const build = language === 'go' ? buildGo : buildJava;
  try {
    return build(directory, output);
  } catch (error) {
    if (!(error instanceof CompileError)) throw error;
    const skeleton = mkdtempSync(join(output, 'skeleton-'));
    writeSkeleton(skeleton, language);
    try {
      build(skeleton, skeleton);
    } catch (cause) {
      throw new ToolError(`this machine cannot build even a skeleton: ${errorMessage(cause)}`, { cause });
    }
    throw error;
  }
}

function nodeCommand(): string[] {
  if (!process.features.typescript)
    throw new LabError(`${process.execPath} cannot run TypeScript: install Node 26 or later, with type stripping`);
  return [process.execPath];
}

function pythonCommand(directory: string): string[] {
  const python = process.platform === 'win32' ? 'python' : 'python3';
  requireTool(python, ['-c', PYTHON_VERSION_CHECK], directory);
  return [python, '-B'];
}

function buildGo(directory: string, output: string): string[] {
  const program = join(output, 'solution.exe');
  buildWith('go', ['build', '-buildvcs=false', '-buildmode=exe', '-o', program, '.'], directory);
  // The library finds goroutines, but this one would start only after a test in virtual time is over.
  for (const file of globSync('**/*.go', { cwd: directory, exclude: ['vendor', '**/*_test.go'] })) {
    if (!isFile(join(directory, file))) continue;
    const lines = withoutText(readFileSync(join(directory, file), 'utf8')).split('\n');
    const line = lines.findIndex((code) => /\btime\.AfterFunc\(/.test(code)) + 1;
    if (line > 0)
      throw new SubmissionError(
        `${file}:${line}: time.AfterFunc would run after its handler has returned: use node.SetTimer`,
      );
  }
  return [program];
}

/** Calls javac directly, which spares Maven's start, and prints its errors with their source lines. */
function buildJava(directory: string, output: string): string[] {
  requireTool('javac', ['-J-version'], directory);
  const sources = globSync('src/main/java/**/*.java', { cwd: directory }).sort();
  const noSolution = `${directory} must have the class Solution, without a package, in src/main/java/Solution.java`;
  if (sources.length === 0) throw new SubmissionError(noSolution);
  const pom = readFileSync(join(directory, 'pom.xml'), 'utf8');
  const classpath = `${output}${delimiter}${mavenClasspath(directory, pom, output)}`;
  const [, release] = /<maven\.compiler\.release>\s*(\d+)/.exec(pom) ?? [];
  const flags = [
    ...QUICK_START.map((flag) => `-J${flag}`),
    ...(release === undefined ? [] : ['--release', release]),
    // By default, the JVM generates the code for each concatenation of strings again at every start.
    '-XDstringConcat=inline',
    ...['-g', '-cp', classpath, '-d', output],
  ];
  buildWith('javac', [...flags, ...sources], directory);
  if (!existsSync(join(output, 'Solution.class'))) throw new SubmissionError(noSolution);
  const words = [...QUICK_START, ...LOG_TO_STDERR, '-ea', '-cp', classpath, 'coterie.Coterie'];
  // A JVM that is older than javac, or cannot reserve its memory, would look like a solution that exits.
  buildWith('java', ['--dry-run', ...words], directory);
  return ['java', ...words];
}

/** Maven runs once for each content of `pom.xml`, so later builds are quick, and need no network. */
function mavenClasspath(directory: string, pom: string, output: string): string {
  const caches = process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache');
  const cache = join(caches, 'coterie', `classpath-${createHash('sha256').update(pom).digest('hex')}`);
  const cached = existsSync(cache) ? readFileSync(cache, 'utf8') : '';
  if (cached.split(delimiter).every((jar) => jar.endsWith('.jar') && existsSync(jar))) return cached;
  const file = join(output, 'classpath');
  const words = ['--batch-mode', '--quiet', LIST_DEPENDENCIES, `-Dmdep.outputFile=${file}`];
  // A skeleton's classpath may be cached, so building one would not show that Maven is broken.
  requireTool('mvn', ['--version'], output);
  buildWith('mvn', words, directory);
  const classpath = readFileSync(file, 'utf8');
  try {
    mkdirSync(dirname(cache), { recursive: true });
    writeFileSync(cache, classpath);
  } catch {
    // With a read-only home directory, Maven runs every time.
  }
  return classpath;
}
