// `npm run docs`: builds the manual with VitePress, and the course site inside it.
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { invocationOf } from '../src/runtimes/host/shell/batch-files.ts';
import { writePages } from './pages.js';

const SITE = import.meta.dirname;
const OUT = join(SITE, 'dist');
const USAGE = `Usage: npm run docs -- [--base /PATH/] [--serve]
Builds the manual in website/dist.
  --base   The path under which the site is served (default: /)
  --serve  Then serve it on 127.0.0.1`;

const { base, serve } = readFlags();
if (!isInstalled()) run('npm', ['ci', '--prefix', SITE, '--ignore-scripts', '--no-fund', '--no-audit']);
await buildManual();
cpSync(join(SITE, 'node_modules/@mermaid-js/tiny/dist/mermaid.tiny.js'), join(OUT, 'mermaid.js'));
run(process.execPath, [join(SITE, '../src/cli/main.ts'), 'studio', '--out', join(OUT, 'course')]);
linkCourseToManual();
console.log(`The manual is in ${OUT}. Any file server can serve it at ${base}, and so can --serve.`);

if (serve) {
  // VitePress's own server would listen on every interface.
  const { preview } = await import('vite');
  const server = await preview({ root: SITE, base, appType: 'mpa', preview: { host: '127.0.0.1' } });
  console.log(`Open ${server.resolvedUrls.local[0]}`);
}

function readFlags() {
  try {
    const { values } = parseArgs({
      options: { base: { type: 'string', default: '/' }, serve: { type: 'boolean' }, help: { type: 'boolean' } },
    });
    if (values.help) {
      console.log(USAGE);
      process.exit(0);
    }
    const base = `/${values.base}/`.replaceAll(/\/+/g, '/');
    if (!/^(?:\/[\w~-][\w.~-]*)*\/$/.test(base)) {
      throw new Error(`--base must be a path such as /manual/ (got "${values.base}")`);
    }
    return { base, serve: values.serve };
  } catch (error) {
    console.error(`${error.message}\n${USAGE}`);
    process.exit(2);
  }
}

function isInstalled() {
  const list = 'node_modules/.package-lock.json';
  if (!existsSync(join(SITE, list))) return false;
  const packagesIn = (path) => JSON.parse(readFileSync(join(SITE, path), 'utf8')).packages;
  const installed = packagesIn(list);
  return Object.entries(packagesIn('package-lock.json')).every(
    ([path, { version, optional }]) => path === '' || optional || installed[path]?.version === version,
  );
}

async function buildManual() {
  // Inside this package, because each compiled page imports Vue.
  const pages = mkdtempSync(join(SITE, '.pages-'));
  try {
    writePages(pages);
    cpSync(join(SITE, '.vitepress'), join(pages, '.vitepress'), { recursive: true });
    const { build } = await import('vitepress');
    await build(pages, { base, outDir: OUT });
  } finally {
    rmSync(pages, { recursive: true });
  }
}

/**
 * A course site that is published alone has no manual, so its links are added here. A handout's header is plain HTML.
 * The other pages draw their headers, with a `ManualLink` if the document names a manual.
 */
function linkCourseToManual() {
  for (const file of globSync('course/**/*.html', { cwd: OUT })) {
    const html = readFileSync(join(OUT, file), 'utf8')
      .replace('</title>', `</title>\n<link rel="help" href="${base}">`)
      .replace('</header>', `<a class="manual" href="${base}">Coterie manual</a>\n</header>`);
    writeFileSync(join(OUT, file), html);
  }
}

function run(program, words) {
  const invocation = invocationOf([program, ...words]);
  const { status, error } = spawnSync(invocation.file, invocation.words, {
    stdio: ['ignore', 'ignore', 'inherit'],
    windowsVerbatimArguments: invocation.isBatchFile,
  });
  if (error) throw error;
  if (status !== 0) process.exit(status ?? 1);
}
