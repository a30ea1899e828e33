/**
 * nodemon restarts a program when a JSON file changes, and every start of a store rewrites its `identity.json`. nodemon
 * does not announce itself to the program, so its settings are read from the npm script and its config file. They only
 * decide on a warning, and their glob patterns are approximated.
 */
import { readFile } from 'node:fs/promises';
import { isAbsolute, relative, resolve, sep } from 'node:path';
import { parseArgs } from 'node:util';
import { isRecord } from '../../../kernel/is-object.ts';

interface NodemonSettings {
  readonly ignore: readonly string[];
  readonly watch: readonly string[];
  readonly ext: readonly string[];
}

const NODEMON_COMMAND = /(?:^|[\s"'/\\;&])nodemon(?:\.js|\.cmd|@\S+)?(?=$|[\s"'])(.*)/;
const FLAGS = {
  ignore: { type: 'string', short: 'i', multiple: true },
  watch: { type: 'string', short: 'w', multiple: true },
  ext: { type: 'string', short: 'e' },
  config: { type: 'string' },
} as const;

/** Returns a warning if the running npm script has nodemon watch `directory`, an absolute path. Otherwise returns null. */
export async function findNodemonProblem(
  directory: string,
  project: string,
  env: NodeJS.ProcessEnv,
): Promise<string | null> {
  const [, flags] = NODEMON_COMMAND.exec(env['npm_lifecycle_script'] ?? '') ?? [];
  // npx passes the command without its flags.
  if (flags === undefined || env['npm_lifecycle_event'] === 'npx') return null;
  if (!isWatched(directory, project, await readSettings(flags, project))) return null;
  const rule = `${relative(project, directory).replaceAll(sep, '/') || '.'}/`;
  return (
    `nodemon watches the data directory "${directory}", which changes at each start, so the program will restart forever. ` +
    `Add --ignore ${/\s/.test(rule) ? `"${rule}"` : rule} after "nodemon" in the npm script`
  );
}

function isWatched(directory: string, project: string, { ignore, watch, ext }: NodemonSettings): boolean {
  if (ext.length > 0 && !/json|\*/.test(ext.join())) return false;
  const folderOf = (rule: string): string => resolve(project, rule.replace(/(?:^|\/)[*/]*\*(?:\.\*)?$/, ''));
  const root = (watch.length > 0 ? watch.map(folderOf) : [project]).find((folder) => contains(folder, directory));
  if (root === undefined) return false;

  const names = relative(root, directory).split(sep);
  // nodemon skips names that start with a dot, unless the watched path has such a name itself.
  if (!root.includes(`${sep}.`) && names.some((name) => name.startsWith('.'))) return false;
  const isCoveredBy = (rule: string): boolean =>
    /(?:^|\*\/)(?:\*|identity)\.json$/.test(rule) || rule.split(/[/\\*]/).some((name) => names.includes(name));
  return !['node_modules', ...ignore].some(isCoveredBy);
}

function contains(folder: string, path: string): boolean {
  const way = relative(folder, path);
  return way.split(sep)[0] !== '..' && !isAbsolute(way);
}

async function readSettings(flags: string, project: string): Promise<NodemonSettings> {
  const args = Array.from(flags.matchAll(/"[^"]*"|'[^']*'|\S+/g), ([word]) => word.replace(/["']/g, ''));
  const { values } = parseArgs({ args, options: FLAGS, strict: false });
  const config =
    (await readJson(project, String(values.config ?? 'nodemon.json'))) ??
    (await readJson(project, 'package.json'))?.['nodemonConfig'];
  const setting = (name: keyof NodemonSettings): string[] =>
    [values[name] ?? (isRecord(config) ? config[name] : [])].flat().filter((value) => typeof value === 'string');
  return { ignore: setting('ignore'), watch: setting('watch'), ext: setting('ext') };
}

/** Returns null for a file that is missing or malformed, which is for nodemon to report. */
async function readJson(project: string, file: string): Promise<Readonly<Record<string, unknown>> | null> {
  try {
    const path = resolve(/* turbopackIgnore: true */ project, file);
    const value: unknown = JSON.parse(await readFile(/* turbopackIgnore: true */ path, 'utf8'));
    return isRecord(value) ? value : null;
  } catch {
    return null;
  }
}
