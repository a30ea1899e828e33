import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { assert } from '../../kernel/assert.ts';
import { imports, withoutComments } from '../../lab/source-text.ts';
import { parseScenario } from '../../store/verification/parse-scenario.ts';
import type { ServedSource } from '../../studio/source/file.ts';
import { withoutTypes } from '../modules/import-module.ts';
import { addressOf, modulePathOf } from './addresses.ts';
import { studioBundle } from './bundle.ts';
import { HANDOUT_ADDRESSES, handoutPage } from './handouts.ts';
import { packagedSources } from './packaged-sources.ts';
import { exampleQuestions, syllabus } from './syllabus.ts';
import type { UserModules } from './user-modules.ts';

const PACKAGE = fileURLToPath(new URL('../../../', import.meta.url));
const NAMED_IMPORT = /(?<=\b(?:from|import)\s*\(?\s*(['"]))[@\w][^'"\n]*(?=\1)/g;

/** The data that the pages fetch, by its address. */
const DATA: ReadonlyMap<string, () => unknown> = new Map<string, () => unknown>([
  ['course.json', syllabus],
  ['scenarios.json', storeScenarios],
  ['questions.json', exampleQuestions],
  ['sources.json', allPackagedSources],
]);

/**
 * Returns the contents of a file of the studio's site.
 *
 * @param path  the decoded URL path: `index.html`, `labs/…`, `src/…`, `own/…`, or `source/…`
 * @param own  the user's protocol and its imports
 * @returns null if the site has no such file. Files outside the site are never read.
 */
export async function siteFile(path: string, own: UserModules | null): Promise<string | null> {
  const data = DATA.get(path);
  if (data !== undefined) return JSON.stringify(await data());
  if (/^scenarios\/[a-z-]+\.jsonc$/.test(path)) return readFile(PACKAGE + path, 'utf8').catch(() => null);
  const displayed = /^source\/(.+)\.json$/.exec(path)?.[1];
  if (displayed !== undefined) {
    const source = sourceOf(displayed, own);
    return source && JSON.stringify(source);
  }
  if (!path.startsWith('own/')) return (await studioBundle()).get(path) ?? handoutPage(path);
  const code = own?.code(path) ?? null;
  return code && withAddresses(code, path);
}

/** Returns the source of a protocol's module for the source panel, or null if `address` is not such a module. */
function sourceOf(address: string, own: UserModules | null): ServedSource | null {
  const source = address.startsWith('own/') ? (own?.source(address) ?? null) : packagedSource(address);
  if (source === null) return null;
  const packaged = imports(withoutComments(source.text))
    .map(({ from }) => modulePathOf(from) ?? posix.join(posix.dirname(address), from).replace(/ts$/, 'js'))
    .filter((imported) => packagedSources().has(imported));
  return { ...source, imports: [...source.imports, ...packaged] };
}

function packagedSource(address: string): ServedSource | null {
  const text = packagedSources().get(address);
  const name = address.replace(/^src\/(?:protocols\/)?/, '').replace(/js$/, 'ts');
  return text === undefined ? null : { name, text, script: withoutTypes(text), imports: [] };
}

/** Returns the sources of the catalogue and the store together, because a protocol can consist of a hundred modules. */
function allPackagedSources(): Readonly<Record<string, ServedSource | null>> {
  return Object.fromEntries([...packagedSources().keys()].map((address) => [address, sourceOf(address, null)]));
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

/** Rewrites bare import specifiers to relative URLs, because workers do not support import maps. */
function withAddresses(text: string, path: string): string {
  const root = '../'.repeat(path.split('/').length - 1);
  return text.replace(NAMED_IMPORT, (name) => {
    const address = addressOf(name);
    return address === null ? name : root + address;
  });
}

/** Writes the whole site as static files. */
export async function writeSite(directory: string): Promise<void> {
  const scenarios = (await readdir(`${PACKAGE}scenarios`)).map((name) => `scenarios/${name}`);
  for (const path of [...(await studioBundle()).keys(), ...DATA.keys(), ...HANDOUT_ADDRESSES, ...scenarios]) {
    const text = await siteFile(path, null);
    assert(text !== null, `the site has no ${path}`);
    const file = join(directory, path);
    await mkdir(dirname(file), { recursive: true });
    await writeFile(file, text);
  }
}
