import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync, globSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { pathToFileURL } from 'node:url';
import { fillCompileCache } from '../../scripts/test/compile-cache.ts';
import type { connect, op, open } from '../../src/exports/coterie.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

/** Below the project's root, where imports of dependencies resolve. */
const UNPACKED = join(import.meta.dirname, '../../.tmp/releases');
/** Entry modules of a release's members and clients. */
const RELEASE_MODULES =
  'src/{cli/{main,run,start,processes/readiness,commands/{,run/}serve},store/server/{index,start,etcd},store/client/index,exports/coterie}.ts';

/** The released commits. docs/internals/formats.md lists their versions and formats. */
export type Commit =
  | 'd0d8ec7'
  | 'd408555'
  | 'bb9b3f3'
  | '39c9ff22'
  | '136f8113'
  | '67963e5b'
  | '5aeba2db'
  | 'efeaf377'
  | '72b55418'
  | 'fbe3511c'
  | '822f9756';

/** The command line and the client library of a release. */
export interface Release {
  readonly checkout: string;
  readonly main: string;
  readonly connect: typeof connect;
  readonly open: typeof open;
  readonly op: typeof op;
}

export function archiveOf(commit: string, name: string): string {
  return join(import.meta.dirname, commit, `${name}.tgz`);
}

export function extract(commit: Commit, name: string, directory: string): void {
  execFileSync('tar', ['-xzf', archiveOf(commit, name), '-C', directory]);
}

/** Extracts an archive into a directory that is removed when the test ends. */
export async function unpack(t: TestContext, commit: Commit, name: string): Promise<string> {
  const directory = temporaryDirectory(t);
  extract(commit, name, directory);
  return directory;
}

/**
 * Returns a release that runs with this checkout's dependencies. All tests share one copy of its source, which they must
 * not change: the compile cache is keyed by path, and without it each process of the release takes seconds to start.
 * Only the releases that some test runs have a `source.tgz`.
 */
export async function unpackRelease(commit: Commit): Promise<Release> {
  const digest = hash('sha1', await readFile(archiveOf(commit, 'source'))).slice(0, 8);
  const checkout = join(UNPACKED, `${commit}-${digest}`);
  if (!existsSync(checkout)) {
    await mkdir(UNPACKED, { recursive: true });
    const incomplete = await mkdtemp(`${checkout}-`);
    extract(commit, 'source', incomplete);
    await rename(incomplete, checkout).catch(async (error) => {
      await rm(incomplete, { recursive: true });
      if (!existsSync(checkout)) throw error; // if it exists, another test file extracted it first
    });
  }
  fillCompileCache(globSync(RELEASE_MODULES, { cwd: checkout }).map((file) => join(checkout, file)));
  return releaseIn(checkout);
}

export async function releaseIn(checkout: string): Promise<Release> {
  const { exports } = JSON.parse(await readFile(join(checkout, 'package.json'), 'utf8'));
  const client = await import(pathToFileURL(join(checkout, exports['.']['coterie-source'])).href);
  return {
    checkout,
    main: join(checkout, 'src/cli/main.ts'),
    connect: client.connect,
    open: client.open,
    op: client.op,
  };
}
