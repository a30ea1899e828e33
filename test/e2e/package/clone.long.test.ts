/** Runs the npm scripts of a fresh clone, other than `npm start`, which the toolchain suite covers. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { TOOLCHAINS } from './toolchains.ts';
import { shell, Workspace } from './workspace.ts';

const workspace = new Workspace();

for (const toolchain of TOOLCHAINS) {
  const { name, path, skip } = toolchain;

  describe(`on ${name}`, { skip }, () => {
    test("'npm test' works in the clone that was packed", async () => {
      const { clone } = await workspace.followReadme(toolchain);
      // The second file reads the output of `npm pack --json`, which has another form in npm 12.
      const files = 'src/kernel/version.test.ts test/manual/shipped-pages.test.ts';
      assert.match(await shell(`npm test -- ${files}`, clone, path), /\bpass [1-9]/);
    });

    test('a fresh clone runs the studio, and builds nothing', async () => {
      const clone = await workspace.freshClone();
      await shell('npm run -s coterie -- studio --out site', clone, path);
      assert.ok(existsSync(join(clone, 'site/src/kernel/library.bundle.js')));
      assert.equal(existsSync(join(clone, 'dist')), false);
      assert.equal(existsSync(join(clone, 'node_modules/typescript')), false);
    });
  });
}
