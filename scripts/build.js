/**
 * Builds the package's code into `dist/`, or into the directory given as the argument. This file is plain JavaScript
 * for Node 20, because an install from git runs it on whatever Node the machine has.
 *   1. Compile each module to one file, so that threads, processes and the catalogue are found as they are in `src/`.
 *   2. Remove the declarations that no entry point reaches, and the modules that held only types.
 *   3. Bundle the studio's page with its UI libraries, which are development dependencies.
 *   4. Archive the TypeScript of the protocols, which the studio displays.
 *   5. For a fast start, save the CLI's overview, bundle its client commands, and merge the modules of the store.
 *   6. Compact the white space.
 */
import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { build } from 'esbuild';
import { bundleCli } from './bundle-cli.js';
import { compactCode } from './compact-code.js';
import { mergeModules } from './merge-modules.js';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
const PAGE = join(ROOT, 'src/studio/page');
/** The two pages and their workers. */
const PAGE_ENTRIES = ['page.ts', 'questions.ts', 'work.ts', 'answer.ts'];
/** Matches the comments that instruct a user's bundler. */
const BUNDLER_DIRECTIVE = /\/\* *(?:webpack[A-Z]|turbopack[A-Z]|@vite-ignore)/;

const output = resolve(process.argv[2] ?? join(ROOT, 'dist'));
if (process.argv[2] === undefined) rmSync(output, { recursive: true, force: true });
compile();
await bundlePage();
removePrivateDeclarations();
removeEmptyModules();
await addSources();
addOverview();
await bundleCli(realpathSync(output));
await mergeModules(realpathSync(output));
for (const file of [...builtFiles('.js'), ...builtFiles('.cjs')])
  writeFileSync(file, compactCode(readFileSync(file, 'utf8')));

function tsc(flags) {
  const compiler = join(ROOT, 'node_modules/typescript/bin/tsc');
  return execFileSync(process.execPath, [compiler, ...flags], { cwd: ROOT, encoding: 'utf8' });
}

/** Declarations keep their comments, for editors. JavaScript loses them in a second pass, unless it has a directive. */
function compile() {
  const flags = ['--project', 'tsconfig.build.json', '--noCheck', '--outDir', output];
  tsc(flags);
  const commented = builtFiles('.js').map((file) => ({ file, code: readFileSync(file, 'utf8') }));
  tsc([...flags, '--removeComments', '--declaration', 'false', '--isolatedDeclarations', 'false']);
  for (const { file, code } of commented) if (BUNDLER_DIRECTIVE.test(code)) writeFileSync(file, code);
}

function builtFiles(extension) {
  const files = readdirSync(output, { recursive: true }).filter((file) => file.endsWith(extension));
  return files.map((file) => realpathSync(join(output, file)));
}

function removePrivateDeclarations() {
  const { exports } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const protocols = readdirSync(join(output, 'protocols'));
  const entries = Object.values(exports)
    .flatMap((target) => target.default?.replace(/^\.\/dist\/(.*)\.js$/, '$1.d.ts') ?? [])
    .flatMap((path) => (path.includes('*') ? protocols.map((name) => path.replace('*', name)) : path))
    .map((path) => join(realpathSync(output), path))
    .filter((file) => existsSync(file));
  const listed = tsc(['--ignoreConfig', '--listFilesOnly', '--module', 'nodenext', ...entries]);
  const reached = new Set(listed.split(/\r?\n/).map((file) => resolve(ROOT, file)));
  for (const file of builtFiles('.d.ts')) if (!reached.has(file)) rmSync(file);
}

/** An empty module stays if another names it: `import { type A } from './a.ts'` still loads the module. */
function removeEmptyModules() {
  const empty = [];
  const named = new Set();
  for (const file of builtFiles('.js')) {
    const code = readFileSync(file, 'utf8');
    if (code.trim() === 'export {};') empty.push(file);
    for (const [path] of code.matchAll(/(?<=['"])\.\.?\/[^'"\n]*\.js(?=['"])/g)) named.add(join(dirname(file), path));
  }
  for (const file of empty) if (!named.has(file)) rmSync(file);
}

async function addSources() {
  const { ARCHIVE, archiveSources } = await import(pathToFileURL(join(output, 'cli/studio/packaged-sources.js')).href);
  writeFileSync(join(output, ARCHIVE), archiveSources(join(ROOT, 'src')));
}

/** The overview is the first page of the golden file, which a test keeps equal to what the sources print. */
function addOverview() {
  const [overview] = readFileSync(join(ROOT, 'src/cli/golden/help.txt'), 'utf8').split(/^-{80}$/m);
  writeFileSync(join(output, 'cli/overview.txt'), overview);
}

async function bundlePage() {
  const directory = join(output, 'studio/page');
  const { metafile } = await build({
    absWorkingDir: ROOT,
    entryPoints: PAGE_ENTRIES.map((file) => join(PAGE, file)),
    outdir: directory,
    bundle: true,
    splitting: true,
    format: 'esm',
    target: 'es2024',
    minify: true,
    metafile: true,
    plugins: [importLibraryModules()],
  });
  for (const file of readdirSync(PAGE))
    if (/\.(?:html|css)$/.test(file)) cpSync(join(PAGE, file), join(directory, file));
  appendFileSync(join(directory, 'page.js'), licenseComments(Object.keys(metafile.inputs)));
}

/**
 * Keeps the kernel, the runtimes and the protocols out of the bundle. The page imports the files that Node runs, so the
 * package has one copy of them, and a user's protocol extends the same `Process` class that the page knows.
 */
function importLibraryModules() {
  return {
    name: 'import-library-modules',
    setup(bundler) {
      bundler.onResolve({ filter: /^\..*\.ts$/ }, ({ path, resolveDir }) => {
        const file = resolve(resolveDir, path);
        if (file.startsWith(PAGE + sep)) return null;
        return { external: true, path: relative(PAGE, file).replaceAll(sep, '/').replace(/ts$/, 'js') };
      });
    },
  };
}

/** The licenses of the bundled libraries require that their text is distributed with their code. */
function licenseComments(inputs) {
  const packages = new Set(inputs.flatMap((file) => /(?<=node_modules\/)(?:@[^/]+\/)?[^/]+/.exec(file) ?? []));
  return [...packages]
    .map((name) => `/*! ${name}\n\n${readFileSync(join(ROOT, 'node_modules', name, 'LICENSE'), 'utf8')}*/\n`)
    .join('');
}
