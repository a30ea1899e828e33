/** The directory in which a student works: the handout, the code, and `lab.json`, which names the lab and the language. */
import { existsSync, globSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { errorMessage } from '../../kernel/realms.ts';
import { withoutByteOrderMark } from '../../kernel/text/text-file.ts';
import { type Lab, LabError, SubmissionError, type TextSource } from './lab.ts';

export const LANGUAGES = ['typescript', 'python', 'go', 'java', 'other'] as const;
export type Language = (typeof LANGUAGES)[number];

/** The content of `lab.json`. It cannot name a command: that comes from the language, or from the command line. */
export interface Manifest {
  /** The name of a built-in lab, or the path of a lab's module, relative to the directory. */
  readonly lab: string;
  readonly language: Language;
}

export const MANIFEST_FILE = 'lab.json';
/** Where `lab test` saves the traces of failed tests. */
export const FAILURES_DIRECTORY = 'failures';

const PACKAGE = new URL('../../../', import.meta.url);

export function courseFile(path: string): URL {
  return new URL(`course/${path}`, PACKAGE);
}

/** `marker` is the file by which the language is recognized. `ignored` is for `.gitignore`. */
export const TOOLCHAINS = {
  typescript: { marker: 'solution.ts', skeleton: 'solution.ts', ignored: 'node_modules/' },
  python: { marker: 'solution.py', skeleton: 'solution.py', ignored: '__pycache__/' },
  go: { marker: 'go.mod', skeleton: 'solution.go', ignored: '/lab' },
  java: { marker: 'pom.xml', skeleton: 'src/main/java/Solution.java', ignored: 'target/' },
} as const;

/** Returns the handout and skeletons of a built-in lab, which are in the package's `course` directory. */
export function courseMaterials(name: string): Pick<Lab, 'handout' | 'skeletons'> {
  const skeletons = Object.entries(TOOLCHAINS).map(([language, { skeleton }]) => [
    language,
    courseFile(`${name}/${basename(skeleton)}`),
  ]);
  return { handout: courseFile(`${name}/README.md`), skeletons: Object.fromEntries(skeletons) };
}

/** Returns the files of a language's library and project, by their paths in the solution's directory. */
function libraryOf(language: keyof typeof TOOLCHAINS): Record<string, TextSource> {
  if (language === 'python') return { 'coterie.py': courseFile('common/coterie.py') };
  if (language === 'typescript')
    return { 'coterie.ts': courseFile('common/coterie.ts'), 'package.json': '{ "private": true, "type": "module" }\n' };
  const paths = globSync('**/*.{go,mod,java,xml}', { cwd: fileURLToPath(courseFile(`common/${language}`)) });
  return Object.fromEntries(paths.sort().map((path) => [path, courseFile(`common/${language}/${path}`)]));
}

/** Creates the directory, which must not contain anything yet. Returns the names of the files. */
export function createWorkspace(directory: string, lab: Lab, manifest: Manifest): string[] {
  if (existsSync(directory) && (!statSync(directory).isDirectory() || readdirSync(directory).length > 0))
    throw new LabError(`${directory} already exists and is not an empty directory: name another directory`);
  const { language } = manifest;
  const files = new Map([
    ['README.md', handout(lab, language)],
    ['PROTOCOL.md', protocolPage()],
    [MANIFEST_FILE, `${JSON.stringify(manifest, null, 2)}\n`],
    ['.gitignore', `${FAILURES_DIRECTORY}/\n${language === 'other' ? '' : `${TOOLCHAINS[language].ignored}\n`}`],
  ]);
  if (language !== 'other') {
    for (const [path, text] of skeletonFiles(language, lab.skeletons?.[language])) files.set(path, text);
  }
  writeFiles(directory, files);
  return [...files.keys()];
}

/** Writes a solution that does nothing, and builds wherever the language's tools work. */
export function writeSkeleton(directory: string, language: keyof typeof TOOLCHAINS): void {
  writeFiles(directory, skeletonFiles(language));
}

function skeletonFiles(language: keyof typeof TOOLCHAINS, source?: TextSource): ReadonlyMap<string, string> {
  const { skeleton } = TOOLCHAINS[language];
  const sources = { [skeleton]: source ?? courseFile(`common/${basename(skeleton)}`), ...libraryOf(language) };
  return new Map(Object.entries(sources).map(([path, each]) => [path, read(each)]));
}

function writeFiles(directory: string, files: ReadonlyMap<string, string>): void {
  for (const [name, text] of files) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text, { flag: 'wx' });
  }
}

/** Returns the sections of the manual that specify the line protocol. */
export function protocolPage(): string {
  const sections = read(new URL('docs/reference/line-protocol.md', PACKAGE)).split(/^(?=## )/m);
  const wanted = sections.filter((section) => /^## (?:The protocol|Failures)\r?\n/.test(section));
  return [commonText('protocol'), ...wanted].join('\n');
}

/** Returns the part of a handout that is the same for every language: the task and its tests. */
export function assignmentOf(lab: Lab): string {
  const rows = lab.tests.map(({ name, points, description }) => `| \`${name}\` | ${points} | ${description} |`);
  const tests = `## Tests\n\n| Test | Points | What it does |\n| --- | --: | --- |\n${rows.join('\n')}`;
  return [read(lab.handout).trimEnd(), ...firstStepsSection(lab), tests].join('\n\n');
}

function firstStepsSection({ firstSteps = [] }: Lab): string[] {
  if (firstSteps.length === 0) return [];
  const rows = firstSteps.map(({ name, description }) => `| \`${name}\` | ${description} |`);
  const introduction =
    'Start with these, which earn no points. `lab test --first-steps --fail-fast` checks them in order.';
  return [`## First steps\n\n${introduction}\n\n| Step | What it does |\n| --- | --- |\n${rows.join('\n')}`];
}

/** Returns a Markdown file that all labs share, by its name without the extension. */
export function commonText(name: string): string {
  return read(courseFile(`common/${name}.md`));
}

function handout(lab: Lab, language: Language): string {
  const test = `coterie lab test${language === 'other' ? ' --exec "COMMAND"' : ''}`;
  const testing = commonText('testing').replaceAll('$TEST', () => test);
  return [assignmentOf(lab), commonText(language).trimEnd(), testing].join('\n\n');
}

function read(source: TextSource): string {
  try {
    return typeof source === 'string' ? source : readFileSync(source, 'utf8');
  } catch (cause) {
    throw new LabError(`cannot read a file of the lab: ${errorMessage(cause)}`, { cause });
  }
}

/** Returns null if the directory has no `lab.json`. */
export function readManifest(directory: string): Manifest | null {
  const file = join(directory, MANIFEST_FILE);
  if (!existsSync(file)) return null;
  const expected = `${file} must be like {"lab": "rpc", "language": "python"}, with one of the languages ${LANGUAGES.join(', ')}`;
  let fields: Readonly<Record<string, unknown>>;
  try {
    fields = { ...JSON.parse(withoutByteOrderMark(readFileSync(file, 'utf8'))) };
  } catch (cause) {
    throw new SubmissionError(`${expected}: ${errorMessage(cause)}`, { cause });
  }
  const { lab, language: given, ...others } = fields;
  const language = LANGUAGES.find((known) => known === given);
  const [unknown] = Object.keys(others);
  if (unknown !== undefined)
    throw new SubmissionError(
      `${file} has the unknown field '${unknown}': remove it. A command is given with --exec COMMAND`,
    );
  if (typeof lab !== 'string') throw new SubmissionError(`${expected}: "lab" is ${JSON.stringify(lab) ?? 'missing'}`);
  if (language === undefined)
    throw new SubmissionError(`${expected}: "language" is ${JSON.stringify(given) ?? 'missing'}`);
  return { lab, language };
}

/** Guesses the language of a directory that has no `lab.json`, as a submission may not. */
export function detectLanguage(directory: string): Language {
  const has = (language: keyof typeof TOOLCHAINS): boolean => existsSync(join(directory, TOOLCHAINS[language].marker));
  // A script decides, because its directory may also hold a tool in another language.
  const scripts = (['typescript', 'python'] as const).filter(has);
  const [language, other] = scripts.length > 0 ? scripts : (['go', 'java'] as const).filter(has);
  if (language !== undefined && other === undefined) return language;
  throw new SubmissionError(
    `${directory} must contain exactly one of solution.ts, solution.py, go.mod and pom.xml; for another program, add --exec COMMAND`,
  );
}
