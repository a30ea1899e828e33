import { execFileSync } from 'node:child_process';
import { mkdtemp, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { pathToFileURL } from 'node:url';
import type { connect, op } from '../../src/store/client/index.ts';

/** The released commits. docs/operations/upgrades.md lists their versions and formats. */
export type Commit = 'd0d8ec7' | 'd408555' | 'bb9b3f3' | '39c9ff22';

/** The command line and the client library of a release. */
export interface Release {
  readonly checkout: string;
  readonly main: string;
  readonly connect: typeof connect;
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
  const directory = await mkdtemp(join(tmpdir(), 'coterie-release-'));
  t.after(() => rm(directory, { recursive: true }));
  extract(commit, name, directory);
  return directory;
}

/** Unpacks the source of a release. It runs with this checkout's dependencies. */
export async function unpackRelease(t: TestContext, commit: Commit): Promise<Release> {
  const directory = await unpack(t, commit, 'source');
  await symlink(join(import.meta.dirname, '../../node_modules'), join(directory, 'node_modules'));
  return releaseIn(directory);
}

export async function releaseIn(checkout: string): Promise<Release> {
  const client = await import(pathToFileURL(join(checkout, 'src/store/client/index.ts')).href);
  return { checkout, main: join(checkout, 'src/cli/main.ts'), connect: client.connect, op: client.op };
}
