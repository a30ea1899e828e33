/** The directory in which a student works: the handout, the code, and `lab.json`, which names the lab and the language. */
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { errorMessage } from '../../kernel/realms.ts';
import { withoutByteOrderMark } from '../../kernel/text/text-file.ts';
import { type Lab, LabError, type TextSource } from './lab.ts';

export const LANGUAGES = ['typescript', 'python', 'other'] as const;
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

/** Returns the handout and skeletons of a built-in lab, which are in the package's `course` directory. */
export function courseMaterials(name: string): Pick<Lab, 'handout' | 'skeletons'> {
  const skeletons = { typescript: courseFile(`${name}/solution.ts`), python: courseFile(`${name}/solution.py`) };
  return { handout: courseFile(`${name}/README.md`), skeletons };
}

const TOOLCHAINS = {
  typescript: { extension: 'ts', interpreter: [process.execPath, '--disable-warning=ExperimentalWarning'] },
  python: { extension: 'py', interpreter: [process.platform === 'win32' ? 'python' : 'python3', '-B'] },
} as const;

/** Returns the command that runs the solution in `directory`, with that as the working directory. */
export function solutionCommand(directory: string, language: Language): readonly string[] {
  if (language === 'other')
    throw new LabError('a solution in another language needs the command that runs it: add --exec COMMAND');
  const { extension, interpreter } = TOOLCHAINS[language];
  const file = `solution.${extension}`;
  if (!existsSync(join(directory, file)))
    throw new LabError(`${join(directory, file)} does not exist: restore it, or name your program with --exec COMMAND`);
  return [...interpreter, file];
}

/** Creates the directory, which must not contain anything yet. Returns the names of the files. */
export function createWorkspace(directory: string, lab: Lab, manifest: Manifest, program: string): string[] {
  if (existsSync(directory) && (!statSync(directory).isDirectory() || readdirSync(directory).length > 0))
    throw new LabError(`${directory} already exists and is not an empty directory: name another directory`);
  const { language } = manifest;
  const files = new Map([
    ['README.md', handout(lab, language, program)],
    ['PROTOCOL.md', protocolPage()],
    [MANIFEST_FILE, `${JSON.stringify(manifest, null, 2)}\n`],
    ['.gitignore', `${FAILURES_DIRECTORY}/\n__pycache__/\nnode_modules/\n`],
  ]);
  if (language !== 'other') {
    const { extension } = TOOLCHAINS[language];
    files.set(`solution.${extension}`, read(lab.skeletons?.[language] ?? courseFile(`common/solution.${extension}`)));
    files.set(`coterie.${extension}`, read(courseFile(`common/coterie.${extension}`)));
  }
  if (language === 'typescript') files.set('package.json', '{ "private": true, "type": "module" }\n');
  mkdirSync(directory, { recursive: true });
  for (const [name, text] of files) writeFileSync(join(directory, name), text, { flag: 'wx' });
  return [...files.keys()];
}

/** Returns the sections of the manual that specify the line protocol. */
export function protocolPage(): string {
  const sections = read(new URL('docs/lab/external-nodes.md', PACKAGE)).split(/^(?=## )/m);
  const wanted = sections.filter((section) => /^## (?:The protocol|Failures)\r?\n/.test(section));
  return [commonText('protocol'), ...wanted].join('\n');
}

/** Returns the part of a handout that is the same for every language: the task and its tests. */
export function assignmentOf(lab: Lab): string {
  const rows = lab.tests.map(({ name, points, description }) => `| \`${name}\` | ${points} | ${description} |`);
  const tests = `## Tests\n\n| Test | Points | What it does |\n| --- | --: | --- |\n${rows.join('\n')}`;
  return `${read(lab.handout).trimEnd()}\n\n${tests}`;
}

/** Returns a Markdown file that all labs share, by its name without the extension. */
export function commonText(name: string): string {
  return read(courseFile(`common/${name}.md`));
}

function handout(lab: Lab, language: Language, program: string): string {
  const test = `${program} lab test${language === 'other' ? " --exec 'COMMAND'" : ''}`;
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
    throw new LabError(`${expected}: ${errorMessage(cause)}`, { cause });
  }
  const { lab, language: given, ...others } = fields;
  const language = LANGUAGES.find((known) => known === given);
  const [unknown] = Object.keys(others);
  if (unknown !== undefined)
    throw new LabError(`${file} has the unknown field '${unknown}': remove it. A command is given with --exec COMMAND`);
  if (typeof lab !== 'string') throw new LabError(`${expected}: "lab" is ${JSON.stringify(lab) ?? 'missing'}`);
  if (language === undefined) throw new LabError(`${expected}: "language" is ${JSON.stringify(given) ?? 'missing'}`);
  return { lab, language };
}

/** Guesses the language of a directory that has no `lab.json`, as a submission may not. */
export function detectLanguage(directory: string): Language {
  const found = (['typescript', 'python'] as const).filter((language) =>
    existsSync(join(directory, `solution.${TOOLCHAINS[language].extension}`)),
  );
  const [language] = found;
  if (language !== undefined && found.length === 1) return language;
  throw new LabError(
    `${directory} must contain either solution.ts or solution.py; for another program, add --exec COMMAND`,
  );
}
