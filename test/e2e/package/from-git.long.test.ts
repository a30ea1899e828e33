/** Installs the package from a git URL, as docs/guide/install.md says. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { before, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { TOOLCHAINS, USUAL } from './toolchains.ts';
import {
  assertExampleRuns,
  blockWith,
  COMPILING,
  missingFiles,
  pathsInTarball,
  REUSING_BUILD,
  shell,
  Workspace,
} from './workspace.ts';

const workspace = new Workspace();
/** The paths in the tarball of `npm pack`. An installation from git must have all of them. */
let packed: readonly string[] = [];

before(async () => {
  packed = await pathsInTarball((await workspace.followReadme(USUAL)).tarball);
});

for (const toolchain of TOOLCHAINS) {
  const { name, path, skip } = toolchain;

  test(`an installation from git, with the manual's setting, survives 'npm ci' on ${name}`, { skip }, async () => {
    const cwd = await workspace.emptyProject();
    await writeFile(join(cwd, '.npmrc'), await blockWith('allow-git', 'docs/guide/install.md'));
    const command = await blockWith('git+file', 'docs/guide/install.md');
    const install = command.trim().replace('file:///path/to/checkout', `${pathToFileURL(await workspace.checkout())}`);
    await shell(install, cwd, path, toolchain === USUAL ? COMPILING : REUSING_BUILD);
    await shell('npm ci --omit=dev', cwd, path, REUSING_BUILD);
    assert.deepEqual(missingFiles(cwd, packed), []);
    await assertExampleRuns(cwd, process.execPath);
  });
}
