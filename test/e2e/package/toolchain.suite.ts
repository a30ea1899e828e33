import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { readmeExample } from '../examples/readme-example.ts';
import type { Toolchain } from './toolchains.ts';
import { assertExampleRuns, shell, VERSION, type Workspace } from './workspace.ts';

/** Shared tests for every toolchain: the README's installation from a tarball, and its commands in a clone. */
export function toolchainSuite(workspace: Workspace, toolchain: Toolchain): void {
  const { name, npmMajor, path, skip } = toolchain;

  describe(`on ${name}`, { skip }, () => {
    if (npmMajor !== null) {
      test(`the npm on the PATH is npm ${npmMajor}`, async () => {
        assert.match(await shell('npm --version', workspace.directory, path), new RegExp(`^${npmMajor}\\.`));
      });
    }

    test("the README's installation survives 'npm ci' in a copy of the project", async () => {
      const original = (await workspace.followReadme(toolchain)).project;
      const copy = await workspace.emptyProject();
      await shell(`cp package.json package-lock.json coterie-${VERSION}.tgz '${copy}'`, original);
      assert.doesNotMatch(await readFile(join(copy, 'package-lock.json'), 'utf8'), /"file:(?!coterie-)/);
      await shell('npm ci', copy, path);
      await assertExampleRuns(copy, process.execPath);
    });

    test("a fresh clone runs the README's example and 'npm start', stays clean, and builds nothing", async () => {
      const clone = await workspace.freshClone();
      const { program, shown, file, inCheckout } = await readmeExample();
      await writeFile(join(clone, file), program);
      assert.equal(await shell(inCheckout, clone, path), shown);
      assert.equal(await shell('git status --porcelain', clone), '');
      assert.match(await shell('npm start -- --help', clone, path), /--client/);
      assert.equal(existsSync(join(clone, 'dist')), false);
      assert.equal(existsSync(join(clone, 'node_modules/typescript')), false);
    });
  });
}
