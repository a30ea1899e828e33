import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { COLOURS } from '../../kernel/html/colours.ts';
import { imports, withoutComments } from '../../lab/source-text.ts';
import { COURSE } from '../../protocols/course.ts';
import { parseScenario } from '../../store/verification/parse-scenario.ts';
import type { ServedSource } from '../../studio/source/file.ts';
import { CommandFailure } from '../command.ts';
import { entries } from '../commands/lab/protocols.ts';
import { withoutTypes } from '../modules/import-module.ts';
import { packagedSources } from './packaged-sources.ts';
import type { UserModules } from './user-modules.ts';

const PACKAGE = fileURLToPath(new URL('../../../', import.meta.url));
/** The directory served to the browser under `src/`: the sources in a checkout, or `dist/` in an installed package. */
const CODE = fileURLToPath(new URL('../../', import.meta.url));
const IS_BUILT = !import.meta.url.endsWith('.ts');

/**
 * Source folders that the studio's browser code imports. The browser gets the same modules that Node runs, with types
 * stripped.
 */
const FOLDERS = [
  'kernel',
  'replication',
  'protocols',
  'runtimes/sim',
  'runtimes/check',
  'lab',
  'studio',
  'store/api',
  'store/machine',
  'store/sharding',
  'store/verification',
  'compat/lab',
  'compat/protocols',
  'compat/sim',
];
/**
 * The studio's UI libraries. They are only development dependencies, because the build bundles them into the browser
 * code.
 */
const UI_PACKAGES = ['preact', 'preact/hooks', '@preact/signals', '@preact/signals-core', 'htm', 'htm/preact'];
/** Packages served to the page unmodified. */
const PACKAGES = ['@humanwhocodes/momoa', ...(IS_BUILT ? [] : UI_PACKAGES)];
/** Entry points of this package that protocols import, and their URLs. */
const ENTRIES: Readonly<Record<string, string>> = {
  'coterie/kernel': 'src/kernel/index.js',
  'coterie/protocols': 'src/protocols/index.js',
  'coterie/sim': 'src/runtimes/sim/index.js',
  'coterie/check': 'src/lab/check.js',
};
const CATALOGUE_ENTRY = /^coterie\/(protocols\/[a-z-]+)$/;
const SERVED = new RegExp(`^(?:examples/questions|src/(?:${FOLDERS.join('|')}))/.*\\.(?:m?js|css)$`);
/** Matches files that are never served: test code, type declarations, and the folders that need Node's APIs. */
const NOT_FOR_BROWSERS =
  /\/(?:verification\/+(?:\.\/+)*recordings|lab\/+(?:\.\/+)*external\/+(?:\.\/+)*child)\/|\.(?:test|suite|fixture|thread|d)\.[jt]s$/;
/** Matches the `ts` at the end of a relative import, which becomes `js` for a browser. */
const TYPED_IMPORT = /(?<=(['"])\.\.?\/[^'"\n]*\.m?)ts(?=\1)/g;
const NAMED_IMPORT = /(?<=\b(?:from|import)\s*\(?\s*(['"]))[@\w][^'"\n]*(?=\1)/g;

/**
 * Returns the contents of a file of the studio's site.
 *
 * @param path  the decoded URL path: `index.html`, `src/…`, `own/…`, or `source/…`
 * @param own  the user's protocol and its imports
 * @returns null if the site has no such file. Files outside the site are never read.
 */
export async function siteFile(path: string, own: UserModules | null): Promise<string | null> {
  if (path === 'index.html') return page('page');
  if (path === 'questions.html') return page('questions');
  if (path === 'colours.css') return COLOURS;
  if (/^scenarios\/[a-z-]+\.jsonc$/.test(path)) return readFile(PACKAGE + path, 'utf8').catch(() => null);
  if (path === 'course.json') return JSON.stringify(await course());
  if (path === 'scenarios.json') return JSON.stringify(await storeScenarios());
  if (path === 'questions.json') return questions();
  const displayed = /^source\/(.+)\.json$/.exec(path)?.[1];
  if (displayed !== undefined) return sourceJson(displayed, own);
  const text = path.startsWith('own/') ? (own?.code(path) ?? null) : await packagedFile(path);
  return text && withAddresses(text, path);
}

/** Returns the source of a protocol's module for the source panel, or null if `address` is not such a module. */
function sourceJson(address: string, own: UserModules | null): string | null {
  const source = address.startsWith('own/') ? (own?.source(address) ?? null) : packagedSource(address);
  if (source === null) return null;
  const packaged = imports(withoutComments(source.text))
    .map(({ from }) => addressOf(from) ?? posix.join(posix.dirname(address), from).replace(/ts$/, 'js'))
    .filter((imported) => packagedSources().has(imported));
  return JSON.stringify({ ...source, imports: [...source.imports, ...packaged] } satisfies ServedSource);
}

function packagedSource(address: string): ServedSource | null {
  const text = packagedSources().get(address);
  const name = address.replace(/^src\/(?:protocols\/)?/, '').replace(/js$/, 'ts');
  return text === undefined ? null : { name, text, imports: [] };
}

/** Throws if the page would fail to load, as in a checkout after `npm ci --omit=dev`. */
export function requirePagePackages(): void {
  for (const name of PACKAGES) {
    try {
      import.meta.resolve(name);
    } catch {
      throw new CommandFailure(`the studio needs the package '${name}', which is not installed: run 'npm install'`);
    }
  }
}

/** Returns the HTML of a page. The pages differ only in their entry module. */
async function page(module: string): Promise<string> {
  const text = await readFile(fileOf('src/studio/page/index.html'), 'utf8');
  return text.replace('/page/page.js', `/page/${module}.js`);
}

/** Returns the Lessons page's list of protocols, grouped by theme, in course order. */
async function course(): Promise<readonly object[]> {
  const lessons = (await entries()).map(({ name, about: { what, year }, lesson }): [string, object] => {
    return [name, { name, what, year, title: lesson?.title ?? name }];
  });
  const byName = new Map(lessons);
  return COURSE.map(({ theme, protocols }) => ({ theme, lessons: protocols.map((name) => byName.get(name)) }));
}

/** Returns the built-in scenarios that the studio can simulate. */
async function storeScenarios(): Promise<readonly object[]> {
  const listed: object[] = [];
  for (const file of (await readdir(`${PACKAGE}scenarios`)).sort()) {
    const scenario = parseScenario(await readFile(`${PACKAGE}scenarios/${file}`, 'utf8'), file);
    if (scenario.system === 'store') listed.push({ name: file.replace(/\.jsonc$/, ''), about: scenario.about });
  }
  return listed;
}

/** Returns the example questions as a JSON array, in numerical order. */
async function questions(): Promise<string> {
  const names = (await readdir(`${PACKAGE}questions`)).sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10));
  const texts = await Promise.all(names.map((name) => readFile(`${PACKAGE}questions/${name}`, 'utf8')));
  return `[${texts.join()}]`;
}

async function packagedFile(path: string): Promise<string | null> {
  const named = /^packages\/(.*)\.js$/.exec(path)?.[1];
  if (named !== undefined) return PACKAGES.includes(named) ? source(fileURLToPath(import.meta.resolve(named))) : null;
  return SERVED.test(path) && !path.includes('..') && !NOT_FOR_BROWSERS.test(path) ? source(fileOf(path)) : null;
}

function fileOf(path: string): string {
  return path.startsWith('src/') ? CODE + path.slice('src/'.length) : PACKAGE + path;
}

/** Rewrites bare import specifiers to relative URLs, because workers do not support import maps. */
function withAddresses(text: string, path: string): string {
  const root = path.includes('/') ? '../'.repeat(path.split('/').length - 1) : './';
  return text.replace(NAMED_IMPORT, (name) => {
    const address = addressOf(name);
    return address === null ? name : root + address;
  });
}

function addressOf(name: string): string | null {
  if (PACKAGES.includes(name)) return `packages/${name}.js`;
  if (CATALOGUE_ENTRY.test(name)) return name.replace(CATALOGUE_ENTRY, 'src/$1/index.js');
  return ENTRIES[name] ?? null;
}

/** Cache of the site's own sources, which do not change while it is served. User modules are not cached here. */
const known = new Map<string, string>();

async function source(file: string): Promise<string | null> {
  const text = known.get(file) ?? (await read(file));
  if (text !== null) known.set(file, text);
  return text;
}

async function read(file: string): Promise<string | null> {
  const written = await readFile(file, 'utf8').catch(() => null);
  if (written !== null) return written.replace(TYPED_IMPORT, 'js');
  const typed = await readFile(file.replace(/js$/, 'ts'), 'utf8').catch(() => null);
  return typed && withoutTypes(typed).replace(TYPED_IMPORT, 'js');
}

/** Writes the whole site as static files. */
export async function writeSite(directory: string): Promise<void> {
  const paths = [
    'index.html',
    'colours.css',
    'course.json',
    'scenarios.json',
    'questions.html',
    'questions.json',
    ...PACKAGES.map((name) => `packages/${name}.js`),
    ...packagedSources()
      .keys()
      .map((address) => `source/${address}.json`),
  ];
  for (const name of await readdir(`${PACKAGE}scenarios`)) paths.push(`scenarios/${name}`);
  for (const folder of [...FOLDERS.map((name) => `src/${name}`), 'examples/questions']) {
    for (const name of await readdir(fileOf(folder), { recursive: true })) {
      paths.push(`${folder}/${name.replaceAll('\\', '/').replace(/ts$/, 'js')}`);
    }
  }
  for (const path of paths) {
    const text = await siteFile(path, null);
    if (text === null) continue; // a folder, or a file that is not served
    const file = join(directory, path);
    await mkdir(dirname(file), { recursive: true });
    await writeFile(file, text);
  }
}
