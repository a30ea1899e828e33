/** Shared setup of the installation tests: a copy of the checkout, its clones, and a user's projects and shell. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { cp, mkdtemp, readdir, readFile, writeFile } from 'node:fs/promises';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { REUSE_BUILD } from '../../support/built.ts';
import { blocksOf } from '../../support/page.ts';
import { ROOT } from '../../support/paths.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { readmeExample } from '../examples/readme-example.ts';
import type { Toolchain } from './toolchains.ts';

export const VERSION: string = JSON.parse(await readFile(join(ROOT, 'package.json'), 'utf8')).version;
const NOT_COPIED = /^(?:\.git|\.tmp|\.data|dist|\.?coterie-data|node_modules)$/;

/** Installation has to build, even where development dependencies are omitted. */
export const COMPILING: NodeJS.ProcessEnv = { NODE_ENV: 'production' };
/** Like `COMPILING`, but reuses the compiler's output from the tests' shared build. */
export const REUSING_BUILD: NodeJS.ProcessEnv = { ...COMPILING, ...REUSE_BUILD };

export interface Installation {
  /** A project that has followed the README. */
  readonly project: string;
  /** The clone that was packed. */
  readonly clone: string;
  readonly tarball: string;
}

/** A temporary directory with a committed copy of the working tree. It exists while the calling file's tests run. */
export class Workspace {
  readonly directory: string = temporaryDirectory();
  readonly #installations = new Map<Toolchain, Installation>();
  #checkout: Promise<string> | null = null;

  /** Returns the path of the copy, which is created on the first call. */
  checkout(): Promise<string> {
    this.#checkout ??= this.#copyCheckout();
    return this.#checkout;
  }

  async freshClone(): Promise<string> {
    const clone = await mkdtemp(join(this.directory, 'clone-'));
    await shell(`git clone -q '${await this.checkout()}' '${clone}'`, this.directory);
    return clone;
  }

  async emptyProject(): Promise<string> {
    const created = await mkdtemp(join(this.directory, 'a project '));
    await writeFile(join(created, 'package.json'), '{}');
    return created;
  }

  /** Runs the README's commands for a project, with a fresh clone, once for each toolchain. */
  async followReadme(toolchain: Toolchain, variables: NodeJS.ProcessEnv = REUSING_BUILD): Promise<Installation> {
    const earlier = this.#installations.get(toolchain);
    if (earlier !== undefined) return earlier;
    const [project, clone] = [await this.emptyProject(), await this.freshClone()];
    const commands = (await blockWith('npm pack', 'README.md')).replaceAll('/path/to/checkout', clone);
    await shell(`set -e\n${commands}`, project, toolchain.path, variables);
    const installation = { project, clone, tarball: join(project, `coterie-${VERSION}.tgz`) };
    this.#installations.set(toolchain, installation);
    return installation;
  }

  async #copyCheckout(): Promise<string> {
    const checkout = join(this.directory, 'checkout');
    for (const name of (await readdir(ROOT)).filter((each) => !NOT_COPIED.test(each))) {
      // Another test builds and deletes the site meanwhile.
      const filter = (path: string): boolean => !/(?:node_modules|website\/(?:dist|\.pages-[^/]*))$/.test(path);
      await cp(join(ROOT, name), join(checkout, name), { recursive: true, filter });
    }
    const commit = 'git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -qm test';
    await shell(`git init -q && git add . && ${commit}`, checkout);
    return checkout;
  }
}

/** Returns a user's environment: without what `npm test` has set, and with `first` before the machine's own PATH. */
export function environment(first: readonly string[] = []): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(
    ([name]) =>
      !/^(?:NODE_OPTIONS|NODE_TEST_CONTEXT|npm_(?:package|lifecycle|command|config_local_prefix).*)$/.test(name),
  );
  const path = (process.env['PATH'] ?? '').split(delimiter).filter((each) => !each.includes('node_modules'));
  const PATH = [...first, ...path].join(delimiter);
  return { ...Object.fromEntries(inherited), PATH, npm_config_prefer_offline: 'true' };
}

export async function shell(line: string, cwd: string, path?: readonly string[], variables = {}): Promise<string> {
  const env = { ...environment(path), ...variables };
  return (await promisify(execFile)('sh', ['-c', line], { cwd, env, maxBuffer: 1e7 })).stdout;
}

/** Returns the first code block of a page that contains `text`. */
export async function blockWith(text: string, page: string): Promise<string> {
  const block = blocksOf(await readFile(join(ROOT, page), 'utf8')).find((each) => each.text.includes(text));
  return block?.text ?? assert.fail(`${page} must have a code block with "${text}"`);
}

export async function assertExampleRuns(cwd: string, node: string): Promise<void> {
  const { program, shown, file, inProject } = await readmeExample();
  await writeFile(join(cwd, file), program);
  assert.equal(await shell(`${inProject} 2>&1`, cwd, [dirname(node)]), shown);
}

export async function pathsInTarball(tarball: string): Promise<string[]> {
  return (await shell(`tar -tzf '${tarball}'`, dirname(tarball))).match(/(?<=^package\/).+/gm) ?? [];
}

/** Returns the `packed` paths that are missing from the package installed in `project`. */
export function missingFiles(project: string, packed: readonly string[]): string[] {
  return packed.filter((path) => !existsSync(join(project, 'node_modules/coterie', path)));
}
