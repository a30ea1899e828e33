/**
 * The TypeScript source of the package's own protocols, which the studio displays. A checkout has the files. The built
 * code has neither types nor comments, so `scripts/build.js` adds one compressed archive of these files.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';

/** The catalogue, and the processes in a run of the store. */
const FOLDERS = ['protocols', 'replication', 'compat/protocols', 'store/sharding', 'store/verification/scenarios'];
/** A second dot marks test code, as in `paxos.test.ts`. */
const MODULE = /^[^.]+\.ts$/;
const CODE = fileURLToPath(new URL('../../', import.meta.url));
/** The archive's name in the built code. */
export const ARCHIVE = 'sources.json.br';

let sources: ReadonlyMap<string, string> | undefined;

/** Returns the text of each file, by the address of its module on the studio's site, such as `src/protocols/a/b.js`. */
export function packagedSources(): ReadonlyMap<string, string> {
  sources ??= new Map(
    import.meta.url.endsWith('.ts')
      ? readSources(CODE)
      : JSON.parse(brotliDecompressSync(readFileSync(join(CODE, ARCHIVE))).toString()),
  );
  return sources;
}

/** Returns the contents of the archive. `directory` is the `src` folder of a checkout. */
export function archiveSources(directory: string): Uint8Array {
  const params = { [constants.BROTLI_PARAM_QUALITY]: 10 };
  return brotliCompressSync(JSON.stringify(readSources(directory)), { params });
}

function readSources(directory: string): (readonly [address: string, text: string])[] {
  return FOLDERS.flatMap((folder) =>
    readdirSync(join(directory, folder), { recursive: true, encoding: 'utf8' })
      .map((name) => `${folder}/${name.replaceAll('\\', '/')}`)
      .filter((path) => MODULE.test(path))
      .sort()
      .map((path) => [`src/${path.replace(/ts$/, 'js')}`, readFileSync(join(directory, path), 'utf8')] as const),
  );
}
