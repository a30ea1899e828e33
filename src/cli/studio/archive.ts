/**
 * The files of the studio that `scripts/build.js` prepares for the package. They are one compressed archive, in which
 * the bundled code takes little space, because it repeats the sources.
 */
import { readFileSync } from 'node:fs';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';

/** The text of each file, by its URL path on the studio's site. */
type Files = readonly (readonly [address: string, text: string])[];

export interface Archive {
  /** The TypeScript of the package's own protocols. */
  readonly sources: Files;
  /** The pages and their bundled code. */
  readonly bundle: Files;
}

/** The archive's name in the built code. */
export const ARCHIVE = 'studio.json.br';
/** Whether this is the built package. A checkout has no archive, and prepares the same files from its sources. */
export const IS_BUILT: boolean = !import.meta.url.endsWith('.ts');

let archive: Archive | undefined;

export function readArchive(): Archive {
  archive ??= JSON.parse(
    brotliDecompressSync(readFileSync(new URL(`../../${ARCHIVE}`, import.meta.url))).toString(),
  ) as Archive;
  return archive;
}

export function packArchive(contents: Archive): Uint8Array {
  const params = {
    [constants.BROTLI_PARAM_QUALITY]: 10,
    [constants.BROTLI_PARAM_LGWIN]: constants.BROTLI_MAX_WINDOW_BITS,
  };
  return brotliCompressSync(JSON.stringify(contents), { params });
}
