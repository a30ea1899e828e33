/**
 * Bundles the studio's browser code, so that a page loads in a few requests. The build calls this with the compiled
 * modules, and `coterie studio` in a checkout calls it with the sources. Both give the same files:
 *   - one library with the kernel, the runtimes, the catalogue, the store and the UI packages;
 *   - the two pages and their workers, which import the library;
 *   - a facade for each module that is imported by its address, which re-exports from the library. So a user's protocol,
 *     also one that is embedded in an old link, extends the same `Process` class that the page knows.
 * Rollup does the bundling because it keeps the names of classes, which traces store and the source panel looks up.
 */
import { readdirSync, readFileSync, realpathSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { parse } from 'acorn';
import { rollup } from 'rollup';

const ROOT = realpathSync(fileURLToPath(new URL('..', import.meta.url)));
const PAGE = 'src/studio/page';
/** The two pages and their workers. */
const PAGE_ENTRIES = ['page', 'questions', 'work', 'answer'].map((name) => `${PAGE}/${name}`);
/** The application that answers the questions. */
const QUESTIONS = 'examples/questions/index';
/** The library is in the kernel's folder, by which `framesOf` tells its stack frames from those of a user's protocol. */
const LIBRARY = 'src/kernel/library.bundle';
/** The suffix of the id of a generated module that re-exports a bundled one. */
const FACADE = '?facade';
/** Matches the `ts` at the end of a path such as that of a worker, which the bundler does not take for an import. */
const TYPED_URL = /(?<=new URL\('\.[^']*\.)ts(?=')/g;

/**
 * Returns the text of each file, by its address on the site.
 * @param code  the real path of the directory that has the modules: `src`, or its compiled form
 * @param withoutTypes  compiles a TypeScript module
 */
export async function bundleStudio(code, withoutTypes) {
  const extension = code === join(ROOT, 'src') ? '.ts' : '.js';
  const fileOf = (name) => (name.startsWith('src/') ? join(code, name.slice(4) + extension) : join(ROOT, `${name}.ts`));
  const { PUBLIC_MODULES, modulePathOf } = await import(pathToFileURL(fileOf('src/cli/studio/addresses')).href);
  const { COLOURS } = await import(pathToFileURL(fileOf('src/kernel/html/colours')).href);
  const nameOf = (address) => address.replace(/\.js$/, '');
  const build = await rollup({
    input: Object.fromEntries([
      ...[...PAGE_ENTRIES, QUESTIONS].map((name) => [name, fileOf(name)]),
      ...catalogueModules().map((name) => [name, fileOf(name) + FACADE]),
      ...Object.entries(PUBLIC_MODULES).map(([id, address]) => [
        nameOf(address),
        fileOf(nameOf(modulePathOf(id))) + FACADE,
      ]),
    ]),
    preserveEntrySignatures: 'allow-extension',
    treeshake: false,
    onwarn({ code, message }) {
      // The compiler's helpers for `using` read `this`, and a module of types is empty.
      if (!['THIS_IS_UNDEFINED', 'EMPTY_BUNDLE', 'CIRCULAR_DEPENDENCY'].includes(code))
        throw new Error(`cannot bundle the studio: ${message}`);
    },
    plugins: [
      {
        name: 'studio',
        resolveId(id, importer) {
          if (id.endsWith(FACADE)) return id;
          if (importer === undefined || importer.endsWith(FACADE) || id.startsWith('.')) return null;
          const path = modulePathOf(id);
          if (path !== null) return fileOf(nameOf(path));
          return id.startsWith('node:') ? null : fileURLToPath(import.meta.resolve(id));
        },
        load(id) {
          if (id.endsWith(FACADE)) return `export * from ${JSON.stringify(id.slice(0, -FACADE.length))};`;
          return id.endsWith('.ts') ? withoutTypes(readFileSync(id, 'utf8')) : null;
        },
      },
    ],
  });
  const { output } = await build.generate({
    entryFileNames: '[name].js',
    chunkFileNames: '[name].js',
    manualChunks: (id, graph) => chunkOf(id, graph, fileOf),
    onlyExplicitManualChunks: true,
    hoistTransitiveImports: false,
    generatedCode: { preset: 'es2015', symbols: false },
  });
  const files = new Map(output.map(({ fileName, code }) => [fileName, compact(code).replace(TYPED_URL, 'js')]));
  files.set('licenses.txt', licensesOf(build.watchFiles));
  return new Map([...files, ...pages(COLOURS)]);
}

/** Returns the modules that a name such as `paxos/mistake` can refer to. A second dot marks test code. */
function catalogueModules() {
  return readdirSync(join(ROOT, 'src/protocols'), { recursive: true })
    .flatMap((path) => /^([a-z-]+\/[a-z-]+)\.ts$/.exec(path.replaceAll(sep, '/'))?.[1] ?? [])
    .map((name) => `src/protocols/${name}`)
    .sort();
}

/** A module of the pages goes with the only page or worker that uses it. Every other module goes into the library. */
function chunkOf(id, { getModuleInfo }, fileOf) {
  if (id.endsWith(FACADE)) return null;
  const users = new Set([id]);
  const isIn = (name) => !relative(join(fileOf(name), '..'), id).startsWith('..');
  if (!isIn(PAGE_ENTRIES[0]) && !isIn(QUESTIONS)) return LIBRARY;
  for (const user of users) {
    const { importers, dynamicImporters } = getModuleInfo(user);
    for (const importer of [...importers, ...dynamicImporters]) users.add(importer);
  }
  const entries = [...PAGE_ENTRIES, QUESTIONS].filter((name) => users.has(fileOf(name)));
  return entries.length === 1 ? entries[0] : LIBRARY;
}

/** Removes comments, indentation and empty lines. It changes no token, because the source panel compares them. */
function compact(code) {
  let compacted = '';
  let last = 0;
  const onToken = ({ start, end }) => {
    const gap = code.slice(last, start);
    compacted += (gap.includes('\n') ? '\n' : gap && ' ') + code.slice(start, end);
    last = end;
  };
  parse(code, { ecmaVersion: 'latest', sourceType: 'module', onToken });
  return compacted;
}

/** Returns the HTML of the pages, which differ only in their entry module, and their style sheets joined into one. */
function pages(colours) {
  const STYLE_SHEET = /<link rel="stylesheet" href="\.\/(.*)">\r?\n/g;
  const template = readFileSync(join(ROOT, PAGE, 'index.html'), 'utf8');
  const sheets = [...template.matchAll(STYLE_SHEET)].map(([, path]) =>
    path === 'colours.css' ? colours : readFileSync(join(ROOT, path), 'utf8'),
  );
  const html = template.replace(STYLE_SHEET, (link, path) =>
    path === 'colours.css' ? link.replace(path, 'studio.css') : '',
  );
  return [
    ['studio.css', sheets.join('\n')],
    ['index.html', html],
    ['questions.html', html.replace('/page/page.js', '/page/questions.js')],
  ];
}

/** The licenses of the bundled libraries require that their text is distributed with their code. */
export function licensesOf(files) {
  const PACKAGE = /(?<=node_modules\/)(?:@[^/]+\/)?[^/]+/;
  const packages = new Set(files.flatMap((file) => PACKAGE.exec(file.replaceAll(sep, '/')) ?? []));
  const textOf = (name) => {
    const directory = join(ROOT, 'node_modules', name);
    const file = readdirSync(directory).find((each) => each.toUpperCase().startsWith('LICENSE'));
    if (file !== undefined) return readFileSync(join(directory, file), 'utf8');
    const { author, license } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));
    return `By ${author}, under the license ${license}: https://spdx.org/licenses/${license}.html\n`;
  };
  return [...packages]
    .sort()
    .map((name) => `${name}\n\n${textOf(name)}\n`)
    .join('');
}
