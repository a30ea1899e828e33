/**
 * nodemon restarts a program when a JSON file changes, and every start of a store rewrites its `identity.json`. nodemon
 * does not announce itself to the program, so its settings are read from the npm script and its config file. They only
 * decide on a warning, and their glob patterns are approximated. Flags added after `npm run dev --` are not seen, nor is
 * a nodemon that `npx` starts or that runs another npm script.
 */
import { readFile } from 'node:fs/promises';
import { isAbsolute, join, relative, resolve, sep } from 'node:path';
import { isRecord } from '../../kernel/is-object.ts';
import { withoutByteOrderMark } from '../../kernel/text/text-file.ts';
import { IDENTITY_FILE } from '../../runtimes/host/directory/directory.ts';

interface NodemonSettings {
  readonly ignore: readonly string[];
  readonly watch: readonly string[];
  readonly ext: readonly string[];
}

const NODEMON = /^(?:\S*[/\\])?nodemon(?:\.js|\.cmd|@\S+)?$/;
/** A double-quoted word, a single-quoted word, or else a shell operator or a bare word. */
const SHELL_WORD = /"((?:\\.|[^"\\])*)"|'([^']*)'|[&|;]+|[^\s&|;]+/g;
const END_OF_FLAGS = /^(?:--|[&|;]+)$/;
const GLOB_TOKEN = /\*\*\/|\{[^{}]*\}|\W/g;

/** Returns a warning if the running npm script has nodemon watch `directory`, an absolute path. Otherwise returns null. */
export async function findNodemonProblem(
  directory: string,
  project: string,
  env: NodeJS.ProcessEnv,
): Promise<string | null> {
  const flags = findNodemonFlags(env['npm_lifecycle_script'] ?? '');
  // npx passes the command without its flags.
  if (flags === null || env['npm_lifecycle_event'] === 'npx') return null;
  if (!isWatched(directory, project, await readSettings(flags, project))) return null;
  const folder = relativeWithSlashes(project, directory);
  const rule = folder === '' ? '*.json' : `${folder}/`;
  return (
    `nodemon watches the data directory "${directory}", which changes at each start, so the program will restart forever. ` +
    `Add --ignore ${/[\s*]/.test(rule) ? `"${rule}"` : rule} after "nodemon" in the npm script`
  );
}

/** Returns nodemon's arguments, or null if the script does not run it. A quoted word can be a script, as for `concurrently`. */
function findNodemonFlags(script: string): string[] | null {
  const words = Array.from(
    script.matchAll(SHELL_WORD),
    ([bare, doubleQuoted, singleQuoted]) => doubleQuoted?.replaceAll('\\"', '"') ?? singleQuoted ?? bare,
  );
  for (const [index, word] of words.entries()) {
    if (NODEMON.test(word)) {
      const end = words.findIndex((later, at) => at > index && END_OF_FLAGS.test(later));
      return words.slice(index + 1, end === -1 ? undefined : end);
    }
    const nested = /\s/.test(word) ? findNodemonFlags(word) : null;
    if (nested !== null) return nested;
  }
  return null;
}

function isWatched(directory: string, project: string, { ignore, watch, ext }: NodemonSettings): boolean {
  if (ext.length > 0 && !/json|^\*$/.test(ext.join())) return false;
  const rules = watch.length > 0 ? watch : ['.'];
  const roots = rules.map((rule) => resolve(project, rule.replace(/[^/]*[*?{].*/, '')));
  if (!roots.some((root) => contains(root, directory))) return false;

  // nodemon skips names that start with a dot, unless a watched path has such a name itself.
  const isHidden = (path: string): boolean => path.includes(`${sep}.`);
  if (isHidden(directory) && !roots.some(isHidden)) return false;

  const isCoveredBy = (rule: string): boolean =>
    covers(rule, join(/* turbopackIgnore: true */ directory, IDENTITY_FILE), project);
  return rules.some(isCoveredBy) && !['node_modules', ...ignore].some(isCoveredBy);
}

/** Returns whether a rule matches the file or a folder above it. A rule that starts with a name matches at any depth. */
function covers(rule: string, file: string, project: string): boolean {
  const path = resolve(project, rule);
  if (contains(path, file)) return true;
  const start = rule.startsWith('.') || isAbsolute(rule) ? '^' : '(?:^|/)';
  const pattern = globToRegExpSource(relativeWithSlashes(project, path));
  return new RegExp(`${start}${pattern}(?:/|$)`).test(relativeWithSlashes(project, file));
}

/** `path.matchesGlob` skips names that start with a dot. */
function globToRegExpSource(glob: string): string {
  return glob.replace(GLOB_TOKEN, (token) => {
    if (token === '**/') return '(?:.*/)?';
    if (token === '*') return '[^/]*';
    if (token === '?') return '[^/]';
    if (token.length === 1) return `\\${token}`;
    return `(?:${token.slice(1, -1).split(',').map(globToRegExpSource).join('|')})`;
  });
}

function relativeWithSlashes(folder: string, path: string): string {
  return relative(folder, path).replaceAll(sep, '/');
}

function contains(folder: string, path: string): boolean {
  const way = relative(folder, path);
  return way.split(sep)[0] !== '..' && !isAbsolute(way);
}

async function readSettings(flags: readonly string[], project: string): Promise<NodemonSettings> {
  const valuesOf = (...names: string[]): string[] => flags.filter((_, at) => names.includes(flags[at - 1] ?? ''));
  const [file = 'nodemon.json'] = valuesOf('--config');
  const config = (await readJson(project, file)) ?? (await readJson(project, 'package.json'))?.['nodemonConfig'];
  const setting = (name: keyof NodemonSettings, shortFlag: string): string[] => {
    const given = valuesOf(`--${name}`, shortFlag);
    if (given.length > 0 || !isRecord(config)) return given;
    return [config[name]].flat().filter((value) => typeof value === 'string');
  };
  return { ignore: setting('ignore', '-i'), watch: setting('watch', '-w'), ext: setting('ext', '-e') };
}

/** Returns null for a file that is missing or malformed, which is for nodemon to report. */
async function readJson(project: string, file: string): Promise<Readonly<Record<string, unknown>> | null> {
  try {
    const path = resolve(/* turbopackIgnore: true */ project, file);
    const text = await readFile(/* turbopackIgnore: true */ path, 'utf8');
    const value: unknown = JSON.parse(withoutByteOrderMark(text));
    return isRecord(value) ? value : null;
  } catch {
    return null;
  }
}
