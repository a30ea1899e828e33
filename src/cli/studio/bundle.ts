/** The studio's pages and their code. They are prebuilt in the package, and bundled on first use in a checkout. */
import { createHash, randomUUID } from 'node:crypto';
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { renameSync } from '../../runtimes/host/rename.ts';
import { CommandFailure } from '../command.ts';
import { withoutTypes } from '../modules/import-module.ts';
import { IS_BUILT, readArchive } from './archive.ts';

const CHECKOUT = fileURLToPath(new URL('../../../', import.meta.url));
const BUNDLER = 'scripts/bundle-studio.js';
/** Every file that can affect the bundle. The lock file represents the npm dependencies. */
const INPUTS = ['src/**/*.{ts,css,html}', 'examples/questions/*.ts', BUNDLER, 'package-lock.json'];
/** Cache file for the latest bundle, because bundling takes seconds. */
const CACHE = join(CHECKOUT, '.tmp/studio-bundle.json');
/** The development dependencies that the studio needs in a checkout. */
const PACKAGES = ['preact', '@preact/signals', '@preact/signals-core', 'htm', 'marked', 'rollup'];

type Bundle = ReadonlyMap<string, string>;

let bundle: Promise<Bundle> | undefined;

/** Returns the text of each file, by its address on the site. */
export function studioBundle(): Promise<Bundle> {
  bundle ??= IS_BUILT ? Promise.resolve(new Map(readArchive().bundle)) : bundleSources();
  return bundle;
}

/** Throws if the page would fail to load, as in a checkout after `npm ci --omit=dev`. */
export function requirePagePackages(): void {
  for (const name of IS_BUILT ? [] : PACKAGES) {
    try {
      import.meta.resolve(name);
    } catch {
      throw new CommandFailure(`the studio needs the package '${name}', which is not installed: run 'npm install'`);
    }
  }
}

async function bundleSources(): Promise<Bundle> {
  const digest = digestOfInputs();
  const cached = readCache(digest);
  if (cached !== null) return cached;
  const { bundleStudio } = await import(pathToFileURL(join(CHECKOUT, BUNDLER)).href);
  const files: Bundle = await bundleStudio(join(CHECKOUT, 'src'), withoutTypes);
  writeCache(digest, files);
  return files;
}

function digestOfInputs(): string {
  const digest = createHash('sha1');
  for (const file of globSync(INPUTS, { cwd: CHECKOUT }).sort())
    if (!file.endsWith('.test.ts')) digest.update(`${file}\0`).update(readFileSync(join(CHECKOUT, file)));
  return digest.digest('hex');
}

function readCache(digest: string): Bundle | null {
  try {
    const cached = JSON.parse(readFileSync(CACHE, 'utf8'));
    return cached.digest === digest ? new Map(cached.files) : null;
  } catch {
    return null;
  }
}

/** Writes the cache atomically with a rename, because another studio process may be reading it. */
function writeCache(digest: string, files: Bundle): void {
  const incomplete = `${CACHE}.${randomUUID()}`;
  try {
    mkdirSync(dirname(CACHE), { recursive: true });
    writeFileSync(incomplete, JSON.stringify({ digest, files: [...files] }));
    renameSync(incomplete, CACHE);
  } catch {
    // The cache is optional: a read-only checkout rebundles at each start.
  }
}
