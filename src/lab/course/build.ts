/** Turns a solution's directory into the command that runs it. Go and Java are compiled first. */
import { spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { delimiter, dirname, join, resolve } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { printableLines } from '../../kernel/text/printable.ts';
import { withoutText } from '../source-text.ts';
import { LabError } from './lab.ts';
import { type Language, TOOLCHAINS } from './workspace.ts';

/** Disposing removes what was compiled. */
export interface Executable extends Disposable {
  /** Runs with the solution's directory as the working directory. */
  readonly command: string | readonly string[];
  /** The line at which the program resets itself, if it can do so faster than a new process starts. */
  readonly restartLine?: string;
}

const JDK = 'a JDK 17 or later';
const PACKAGES = { go: 'Go 1.23 or later', javac: JDK, java: JDK, mvn: 'Maven' };
const LIST_DEPENDENCIES = 'org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath';
/** A grade is too short to gain from the JVM's optimizing compiler. */
const QUICK_START = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-XX:-UsePerfData'];
/** The JVM's own warnings would go to stdout, which carries the protocol. */
const LOG_TO_STDERR = ['-Xlog:disable', '-Xlog:all=warning:stderr'];

/** The message has a tool's output, whose lines must stay as they are. */
class BuildError extends LabError {
  readonly isVerbatim = true;
}

export function uncompiled(command: Executable['command']): Executable {
  return { command, [Symbol.dispose]() {} };
}

/**
 * Compiles into a new temporary directory, because a submission may be read-only, or come with outdated binaries.
 * @throws LabError if a tool is missing, or the solution does not compile
 */
export function buildSolution(directory: string, language: Language): Executable {
  if (language === 'other')
    throw new LabError('a solution in another language needs the command that runs it: add --exec COMMAND');
  const { marker } = TOOLCHAINS[language];
  if (!existsSync(join(directory, marker)))
    throw new LabError(
      `${join(directory, marker)} does not exist: restore it, or name your program with --exec COMMAND`,
    );
  if (language === 'typescript') return uncompiled([process.execPath, '--disable-warning=ExperimentalWarning', marker]);
  if (language === 'python') return uncompiled([process.platform === 'win32' ? 'python' : 'python3', '-B', marker]);
  const output = mkdtempSync(resolve(tmpdir(), 'coterie-build-'));
  // No signal handler can run during a grade, so after Ctrl-C a shell removes the directory, when its input ends.
  const watcher = spawn('/bin/sh', ['-c', 'read line; rm -rf "$0"', output], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  watcher.on('error', () => {});
  const remove = (): void => {
    if (watcher.pid !== undefined) watcher.kill('SIGKILL');
    rmSync(output, { recursive: true, force: true });
  };
  try {
    if (language === 'go') return { command: buildGo(directory, output), [Symbol.dispose]: remove };
    return { command: buildJava(directory, output), restartLine: 'restart', [Symbol.dispose]: remove };
  } catch (error) {
    remove();
    throw error;
  }
}

function buildGo(directory: string, output: string): string[] {
  const program = join(output, 'solution.exe');
  runTool('go', ['build', '-buildvcs=false', '-buildmode=exe', '-o', program, '.'], directory);
  // The library finds goroutines, but this one would start only after a test in virtual time is over.
  for (const file of globSync('**/*.go', { cwd: directory, exclude: ['vendor', '**/*_test.go'] })) {
    const lines = withoutText(readFileSync(join(directory, file), 'utf8')).split('\n');
    const line = lines.findIndex((code) => /\btime\.AfterFunc\(/.test(code)) + 1;
    if (line > 0)
      throw new LabError(`${file}:${line}: time.AfterFunc would run after its handler has returned: use node.SetTimer`);
  }
  return [program];
}

/** Calls javac directly, which spares Maven's start, and prints its errors with their source lines. */
function buildJava(directory: string, output: string): string[] {
  runTool('javac', ['-J-version'], directory);
  const pom = readFileSync(join(directory, 'pom.xml'), 'utf8');
  const classpath = `${output}${delimiter}${mavenClasspath(directory, pom, output)}`;
  const [, release] = /<maven\.compiler\.release>\s*(\d+)/.exec(pom) ?? [];
  const flags = [
    ...QUICK_START.map((flag) => `-J${flag}`),
    ...(release === undefined ? [] : ['--release', release]),
    // By default, the JVM generates the code for each concatenation of strings again at every start.
    '-XDstringConcat=inline',
    ...['-g', '-encoding', 'UTF-8', '-cp', classpath, '-d', output],
  ];
  runTool('javac', [...flags, ...globSync('src/main/java/**/*.java', { cwd: directory }).sort()], directory);
  if (!existsSync(join(output, 'Solution.class')))
    throw new LabError(`${directory} must have the class Solution, without a package, in src/main/java/Solution.java`);
  // Java 17 would generate code for each reflective constructor, again after each restart.
  const reflection = '-Dsun.reflect.inflationThreshold=2147483647';
  return ['java', ...QUICK_START, ...LOG_TO_STDERR, reflection, '-ea', '-cp', classpath, 'coterie.Coterie'];
}

/** Maven runs once for each content of `pom.xml`, so later builds are quick, and need no network. */
function mavenClasspath(directory: string, pom: string, output: string): string {
  const caches = process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache');
  const cache = join(caches, 'coterie', `classpath-${createHash('sha256').update(pom).digest('hex')}`);
  const cached = existsSync(cache) ? readFileSync(cache, 'utf8') : '';
  if (cached.split(delimiter).every((jar) => jar.endsWith('.jar') && existsSync(jar))) return cached;
  const file = join(output, 'classpath');
  runTool('mvn', ['--batch-mode', '--quiet', LIST_DEPENDENCIES, `-Dmdep.outputFile=${file}`], directory);
  const classpath = readFileSync(file, 'utf8');
  try {
    mkdirSync(dirname(cache), { recursive: true });
    writeFileSync(cache, classpath);
  } catch {
    // With a read-only home directory, Maven runs every time.
  }
  return classpath;
}

function runTool(tool: keyof typeof PACKAGES, words: readonly string[], cwd: string): void {
  const { error, status, stdout, stderr } = spawnSync(tool, words, { cwd, encoding: 'utf8', maxBuffer: 1 << 26 });
  if (error !== undefined)
    throw new LabError(`cannot run '${tool}' (${error.message}): install ${PACKAGES[tool]}, and put it on the PATH`);
  const text = stripVTControlCharacters(stdout + stderr)
    .replaceAll('\t', ' '.repeat(8))
    .trimEnd();
  if (status !== 0) throw new BuildError(`'${tool}' cannot build the solution in ${cwd}:\n${printableLines(text)}`);
}
